//! The table `cost_records`, and the files from which it is read.
//!
//! The records of a UTC day form a chain of *parts*, of which the last grows while the day lasts. A part
//! holds each column separately, and a few *summaries*: its rows added up by the columns that dashboards group by. Parts
//! are stored beside the cost totals, so they are encrypted, follow retention, and are rebuilt when they are missing.
//! They name principals by id only, so erasure does not change them. Start at `scan.rs`.

mod builder;
mod locator;
mod packed;
mod part;
mod row;
mod scan;
mod summary;
mod unit;

pub use builder::build_ahead;
pub use locator::ColumnLocator;
pub use only1mcp_cluster::ChunkedFile;
pub use part::{COLUMNS_FORMAT, ColumnSource, day_keys};
pub use row::{COST_RECORDS, cost_row, record_id, resolve_groups};
pub use scan::CostScan;
pub use summary::{COUNT_COLUMN, MEASURES};
pub use unit::{CostUnit, Damaged};
