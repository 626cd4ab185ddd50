//! Report schedules: their status and manual runs (`service.rs`), their defaults (`defaults.rs`), and the reports that a
//! node produces for them with the permissions of their principal (`reports.rs`).

mod authority;
pub(crate) mod defaults;
mod price_import;
mod queries;
mod reports;
pub(crate) mod service;
mod tables;

pub use reports::ScheduledReports;
