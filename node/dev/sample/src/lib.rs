//! The sample company of `only1mcp dev --sample-data`: its people, tools, prices, budgets and dashboards, and the calls of its last
//! 90 days. Everything is generated from a fixed seed and the current time.
//!
//! This crate only describes the history. It does no I/O and reads no clock. Start at `history.rs`.

mod approvals;
mod budgets;
mod calls;
mod dashboards;
mod declared_data;
pub mod defaults;
mod evidence;
mod frameworks;
mod history;
mod intrusion;
mod people;
mod processing;
pub mod review;
mod timeline;
mod tools;

pub use approvals::SampleApproval;
pub use budgets::correction;
pub use calls::{EarlyRefusal, SampleCall};
pub use evidence::evidence_of_day;
pub use history::History;
pub use timeline::Step;
pub use tools::TOOLS;

pub const TENANT: &str = "sample";
pub const PEOPLE: usize = 200;
/// The number of whole days before today.
pub const DAYS: u64 = 90;

/// The `created_by` of records.
const CREATOR: &str = "system/root";
