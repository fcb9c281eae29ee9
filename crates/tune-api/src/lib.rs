//! What kinds that live in an API share, as `tune-remote` has it for kinds on hosts.
//!
//! A provider implements [`Objects`]: what an object of its API is, and how one is read and written. [`Api`] makes a connection
//! of that: what is sent goes in the order of its epochs, a fence waits until nothing sent earlier can take effect, each object
//! carries its own ledger, a write is guarded, read back, and put back where it went wrong. [`ApiProvider`] is what a program
//! registers.
//!
//! [`http`] and [`tls`] know no object, so a client that a library brings, or a program that is run, does as well as the one here.
//!
//! A provider neither sleeps nor retries, and begins nothing in the background. What an API does in its own time, such as a task,
//! it looks at with [`Looks`]; what is still to be done after an activation was ordered, it returns as its [`Rest`].
//!
//! This crate knows no kind, no configuration and no terminal.

mod claims;
mod codes;
mod connection;
mod epochs;
mod failure;
mod follow;
pub mod http;
pub mod ledgers;
mod objects;
mod pause;
mod provider;
mod question;
pub mod tls;
pub mod url;
mod way;
mod write;

pub use codes::EXPLANATIONS;
pub use connection::Api;
pub use failure::{Failure, Meaning};
pub use follow::Rest;
pub use objects::{Found, ItemName, Objects, Sent};
pub use pause::Looks;
pub use provider::{ApiProvider, Apis};
pub use question::Questions;
pub use way::Way;
