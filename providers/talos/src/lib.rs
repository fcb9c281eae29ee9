//! Nodes of Talos Linux: the connection `talos`, the kind `talos_patch`, and the sources `talos_node` and `talos_etcd`.
//!
//! A node is reached by the user's own `talosctl`. What is managed are leaves of its machine configuration ([`leaf`], [`leaves`]),
//! each under one name, wherever a release has it ([`place`]). A change is made in the whole configuration ([`config`]) and sent as
//! that, so what Talos makes of a patch does not matter. `tune-api` does the rest: ledger, undo, trying again.

mod codes;
pub mod config;
mod connection;
mod effect;
mod etcd;
mod failure;
mod form;
mod kind;
pub mod leaf;
pub mod leaves;
mod machine;
mod node;
pub mod parameter;
pub mod place;
pub mod schema;
mod secret;
mod send;
mod sources;
mod status;
mod talosctl;
#[cfg(test)]
mod tests;
pub mod yaml;

pub use connection::connection;
pub use kind::kind;
pub use sources::sources;
