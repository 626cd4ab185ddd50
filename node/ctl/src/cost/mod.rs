//! `ctl cost`.

mod command;
mod export;
mod export_file;
mod money;
mod period;
mod record_line;
mod report;

pub(crate) use command::{Command, run};
