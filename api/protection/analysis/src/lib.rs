//! Policy analysis: the lint, the warnings of a configuration write, the replay of recorded calls, and the plans that
//! change the settings of tools.
//!
//! It compares the states that its caller passes in, and takes every decision from the evaluator. It never applies a
//! command, authorizes a request or reads the audit trail. Start at `decided.rs` (decisions with unknown facts) and
//! `node.rs` (what it needs from the node).

mod decided;
pub mod lint;
mod node;
pub mod replay;
mod tenant_records;
pub mod tool_settings;
pub mod warnings;

pub use decided::{Outcome, PartialDecision};
pub use node::{NodePort, view_of};
pub use tenant_records::conditions_of;
