//! `only1mcp doctor`: examines the data directory of a stopped node and reports damage. Without a directory,
//! `only1mcp_ctl` examines the running cluster. `bundle.rs` writes support bundles.

mod bundle;
mod bundle_log;
mod command;
mod examine;
mod log_damage;
mod report;

pub use bundle::{BundleArgs, write_bundle};
pub(crate) use command::Output;
pub use command::{DoctorArgs, run};
pub use examine::examine;
pub use report::{Finding, Part, Report, Verdict};
