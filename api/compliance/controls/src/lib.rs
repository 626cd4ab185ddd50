//! Compliance controls: the built-in checks, their mapping to standards, and the periods in which a check was not met.
//!
//! This crate does no I/O and reads no clock. It gets the replicated state, and what each node reports about itself. Start
//! at `evaluate.rs`; `checks/` has the claims and their exceptions, and `mapping.rs` the standards.

mod check;
mod checks;
mod coverage;
mod evaluate;
mod history;
mod mapping;
mod nodes;
#[cfg(test)]
mod reference;
mod status;

pub use check::Check;
pub use checks::{Definition, Exception};
pub use coverage::Coverage;
pub use evaluate::{check_report, evaluate, is_monitored, standards_of};
pub use history::{History, Lapse, Timeline};
pub use mapping::{Control, NOTICE, STANDARDS, Standard, standard};
pub use nodes::{Directory, NodeFacts, Nodes};
pub use status::{ControlStatus, control_statuses};
