//! The Traffic service, and the reader of the audit trail from which `only1mcp-traffic` counts its summaries.

pub(crate) mod port;
pub(crate) mod report;
mod scan;
