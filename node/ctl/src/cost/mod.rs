//! `ctl cost`.

mod attribution;
mod command;
mod comparison;
mod dimension;
mod export;
mod export_file;
mod forecast;
mod money;
mod period;
mod reconcile;
mod record_line;
mod report;

pub(crate) use command::{Command, run};
