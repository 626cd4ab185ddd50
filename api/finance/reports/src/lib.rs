//! The calendars of schedules, and the files and summaries of their reports. `ctl cost export` writes the same formats.
//!
//! This crate opens no files or sockets, reads no clock and checks no permission: `api/admin` supplies the data, and
//! `api/delivery/sinks` decides when a run is due and delivers it. Start at `calendar.rs` and `export.rs`.

mod calendar;
mod cost_report;
mod export;
mod focus;
mod parts;
mod query;
mod record_line;
mod statements;

pub use calendar::{Calendar, Run};
pub use cost_report::{CostReport, caveats, dimensions, export_summary};
pub use export::{ExportFormat, ExportWriter};
pub use focus::FocusVersion;
pub use only1mcp_cluster::Period;
pub use only1mcp_text::period::{PeriodError, ReportingCalendar, TimeRange};
pub use parts::Parts;
pub use query::{QueryFiles, dashboard_report, query_parameters};
pub use statements::statements_report;
