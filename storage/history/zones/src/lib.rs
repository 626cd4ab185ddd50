//! The part of `chrono-tz` that Arrow and DataFusion use, implemented on `jiff`.
//!
//! The original compiles in a time zone database of its own, so SQL would disagree with reports and schedules whenever
//! the two differ in age. This crate contains no zone rules. Start reading at `zone.rs`.

mod zone;

pub use zone::{GapInfo, ParseError, Tz, TzOffset};
