//! `ctl cost`.

mod attribution;
mod command;
mod comparison;
mod dimension;
mod export;
mod export_file;
mod forecast;
mod money;
pub(crate) mod period;
mod reconcile;
mod report;

pub(crate) use command::{Command, run};
