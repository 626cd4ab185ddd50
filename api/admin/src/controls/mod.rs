//! The Controls service, and the singleton job that records the results of checks. The checks are in `only1mcp-controls`.

pub(crate) mod job;
mod nodes;
pub(crate) mod status;
