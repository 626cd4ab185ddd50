//! The Costs service: what was charged, from the stored cost records.
//!
//! `only1mcp-totals` reads and adds up the records. `source.rs` connects it to the ports, and `derived/` keeps the
//! totals and columns of this node up to date.

pub(crate) mod correct;
pub(crate) mod cost_record;
pub(crate) mod derived;
pub(crate) mod export;
pub(crate) mod forecast;
mod id;
pub(crate) mod list;
mod page_token;
pub(crate) mod period;
pub(crate) mod repair;
pub(crate) mod report;
mod scope;
pub(crate) mod session;
pub(crate) mod source;
pub(crate) mod upkeep;
