//! Reads, runs, fences, unwinds, recovers and records. This crate owns tokio, deadlines, retries and the state store;
//! every decision is a pure function of `tune-core`. It knows nothing of HCL, of a terminal or of any provider.
//!
//! Read in this order: [`engine`] (what can be asked), [`report`] (what comes back), [`store`] (what is remembered).
//! A run is `run/mod.rs`: stages one after another (`run/course.rs`). A quiet stage is a wave, its hosts side by side,
//! and for each host send, look where an answer is missing, undo what failed in part, bring the ledger up to date. A
//! turn takes members (`run/turn.rs`): facts and gates before it, its waves, its activations, a look at what runs, the
//! gates, and where it fails the way back.
//!
//! What it leaves beside the configuration, in `.tune/`, is listed in `docs/reference/files.md`. On hosts it writes nothing
//! itself: it asks a connection to, with every batch.

pub mod clock;
pub mod conduct;
pub mod engine;
mod envelope;
pub mod error;
pub mod file;
pub mod folder_name;
mod forget;
pub mod keyring;
mod ledgers;
pub mod limits;
pub mod look;
pub mod outage;
mod read;
pub mod reason;
pub mod rebuild;
pub mod recording;
mod relocate;
pub mod report;
mod retry;
mod run;
pub mod saved_plan;
mod settle;
pub mod stop;
pub mod store;
mod together;
pub mod vault;
pub mod watch;

pub use clock::{Clock, SystemClock};
pub use conduct::Conduct;
pub use engine::Engine;
pub use error::{EXPLANATIONS, EngineError};
pub use folder_name::folder_name;
pub use keyring::Keyring;
pub use limits::Limits;
pub use look::{Checked, Looked};
pub use reason::{Failure, Reason, Warning};
pub use recording::{Recorder, Recording, Replay};
pub use report::{MemberOutcome, MemberReport, Report, ResourceOutcome, Settled};
pub use saved_plan::{SavedPlan, SavedPlanError};
pub use stop::{Stop, Urgency};
pub use store::{Committed, Key, LocalStore, StateFolder, Store, StoreError, local};
pub use vault::Vault;
pub use watch::{Phase, RunEvent, Silent, Watch};
