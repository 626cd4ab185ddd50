//! A simulated company that uses the product for years, on an accelerated clock.
//!
//! Its node (`only1mcp_node::accelerated`) is real: enforcement, consensus, `apply`, encrypted stores, personal keys and retention. Only the clock and
//! the connections between nodes are replaced, and calls enter at the enforcer, not over HTTP. No fault is injected;
//! `only1mcp-chaos` does that.
//!
//! Start at `company.rs`, which runs one working day. `soak.rs` runs years of them, and `growth.rs` judges the sizes.
//! `fill.rs` writes a data directory for benchmarks.

mod archive;
mod backup;
mod calls;
mod clock;
mod cluster;
mod company;
mod fill;
mod growth;
pub mod history;
mod records;
mod refusals;
mod replacement;
mod report;
mod site;
mod soak;
mod staff;

pub use company::Workload;
pub use fill::{Filled, RARE_PERSON, fill};
pub use growth::{Growth, Size};
pub use records::TENANT;
pub use refusals::Refusal;
pub use report::Report;
pub use site::Site;
pub use soak::{Options, soak};
