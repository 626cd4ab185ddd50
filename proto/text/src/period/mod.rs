//! The one grammar of periods, such as `last-quarter`, `FY2027` or `2026-11-01..=2026-11-15`, and their descriptions.
//!
//! Start at [`ReportingCalendar::parse`].

mod calendar;
mod describe;
mod error;
mod grammar;
#[cfg(test)]
mod tests;

pub use calendar::{CalendarUnit, ReportingCalendar, TimeRange, zone};
pub use error::PeriodError;
