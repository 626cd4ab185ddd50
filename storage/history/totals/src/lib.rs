//! Cost reports, and the exact totals that make them independent of the number of records.
//!
//! Totals are derived data that each node computes for itself. They cover consecutive records of one tenant and one UTC
//! day or hour, and records never change. A report adds up the totals within its period, and reads records only
//! for the rest (`walk.rs`). Whatever is missing or unreadable is computed again from the records.
//!
//! This crate does no I/O and reads no clock: records and stored totals come from a [`Source`]. Start at `report.rs`.
//! `builder.rs` computes totals, `part.rs` is their stored form, and `ahead.rs` builds them before a report needs them.
//! `breakdown.rs` and `joint.rs` serve reports by several dimensions, `accounts.rs` forecasts, and `billing.rs` statements.
//! `page.rs` lists the records behind a report, and `cache.rs` lets a report continue an earlier one.

mod accounts;
mod ahead;
mod billing;
mod breakdown;
mod builder;
mod cache;
mod contribution;
mod correction_days;
mod dimension;
mod groups;
mod history;
mod joint;
mod key;
mod page;
mod part;
mod posting;
mod report;
mod rows;
mod shares;
mod span;
mod sums;
mod walk;

pub use accounts::account_key;
pub use ahead::TotalsCursor;
pub use billing::{Billed, CallGroup, CallTraits};
pub use breakdown::{Breakdown, Condition, key_values};
pub use cache::ReportCache;
pub use correction_days::rest_of_days;
pub use dimension::{Attribute, Dimension, principal_key, request_type, session_key};
pub use groups::{Groups, Listing};
pub use history::{Bounds, CostHistory, Scan, Source};
pub use key::{FileOwners, FileSet, Lifetime, TOTALS_FORMAT, TotalsKey, has_totals_format, is_obsolete};
pub use page::{LocatedScan, Locator, RecordPage, Selection};
pub use posting::Posting;
pub use report::{Query, Report};
pub use shares::{BasisSums, Share};
pub use span::{first_position, round_down};
pub use sums::{Sums, TotalsError, has_price};
