//! `only1mcp serve`: the lifecycle of one node.
//!
//! `run.rs` orders startup and shutdown, `member.rs` composes the node, and `control.rs` serves the local socket.
//! Everything else is in submodules, each described in its `mod.rs`.

pub(crate) mod backup;
mod check;
pub mod control;
pub mod encryption;
pub mod erasure;
mod http;
mod listed;
mod member;
mod members;
mod next_start;
pub mod ports;
pub mod proofs;
mod run;
pub mod signals;
mod watch;

pub use check::check;
pub(crate) use check::check_start;
pub(crate) use encryption::progress::ReencryptionStatus;
pub(crate) use members::first_entry::{check as check_first_entry, check_certificate};
pub(crate) use members::form::socket_entry;
pub use members::form::{first_identity, form, registration};
pub use members::identity::Identity;
pub use members::timing_change::restart;
pub use run::{Next, run};
pub use watch::retention;
