//! Cost reports, and the exact totals that make them independent of the number of records.
//!
//! Totals are derived data that each node computes for itself. They cover one tenant and one UTC day or hour that has
//! ended in log time, so they never change. A report adds up the totals of whole days and hours, and reads records only
//! for the rest of its period. Whatever is missing or unreadable is computed again from the records.
//!
//! This crate does no I/O and reads no clock: records and stored totals come from a [`Source`]. Start at `report.rs`.
//! `builder.rs` computes totals, `part.rs` is their stored form, and `ahead.rs` builds them before a report needs them.

mod ahead;
mod builder;
mod dimension;
mod groups;
mod history;
mod key;
mod part;
mod report;
mod span;
mod sums;

pub use ahead::Lane;
pub use dimension::{Attribute, Dimension, request_type};
pub use groups::{Groups, Listing};
pub use history::{Bounds, CostHistory, Scan, Source};
pub use key::{Lifetime, TotalsKey, is_obsolete};
pub use report::{Query, Report};
pub use span::{DAY_MS, HOUR_MS, first_position, round_down};
pub use sums::{Sums, TotalsError};
