//! `ctl flow`: tool labels, and the exposures of keys and logins.

mod command;
mod exposure;
mod label;

pub(crate) use command::{Command, EXAMPLE, LABELS, SOURCES, run};
pub(crate) use exposure::{call_records, print_calls};
