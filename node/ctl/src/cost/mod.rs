//! `ctl cost`.

mod command;
mod export;
mod money;
mod period;
mod reconcile;
mod record_line;
mod report;

pub(crate) use command::{Command, run};
