//! `only1mcp doctor`: examines the data directory of a stopped node and reports damage. Without a directory,
//! `only1mcp_ctl` examines the running cluster.

mod command;
mod examine;
mod report;

pub use command::{DoctorArgs, run};
pub use examine::examine;
pub use report::{Finding, Part, Report, Verdict};
