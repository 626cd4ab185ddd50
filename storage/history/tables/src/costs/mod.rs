//! The table `cost_records`, and the files from which it is read.
//!
//! A node converts the records of each day, hour and five minutes that have ended into *parts*, when they are first needed. A part
//! holds each column separately, and a few *summaries*: its rows added up by the columns that dashboards group by. Parts
//! are stored beside the cost totals, so they are encrypted, follow retention, and are rebuilt when they are missing.
//! They name principals by id only, so erasure does not change them. Start at `scan.rs`.

mod part;
mod row;
mod scan;
mod summary;

pub use row::{COST_RECORDS, record_id};
pub use scan::CostScan;
pub use summary::{COUNT_COLUMN, MEASURES};
