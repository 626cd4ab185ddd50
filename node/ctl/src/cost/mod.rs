//! `ctl cost`.

mod command;
mod export;
mod money;
mod period;
mod report;

pub(crate) use command::{Command, run};
