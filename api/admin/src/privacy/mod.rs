//! The Privacy service: authorizes and reads what `only1mcp-privacy` turns into exports and reports.

mod export;
pub(crate) mod handlers;
mod output;
pub(crate) mod reports;
