//! Content that reaches a caller in another request than its call: tasks, resumed streams, parked calls and results kept
//! for approvals. It carries its origin, and is released to its reader at the time of reading. Start at `release.rs`.

mod release;

pub(crate) use only1mcp_pipeline::{Checks, Origin, Origins};
pub(crate) use release::Deliveries;
