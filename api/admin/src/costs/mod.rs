//! The Costs service: what was charged, from the stored cost records.
//!
//! `scan.rs` reads the records, `amount.rs` computes the cost of one, and `groups.rs` adds them up.

mod amount;
pub(crate) mod correct;
mod cost_record;
pub(crate) mod export;
mod groups;
mod id;
mod period;
pub(crate) mod report;
mod scan;
