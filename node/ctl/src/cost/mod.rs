//! `ctl cost`.

mod command;
mod export;
mod money;
pub(crate) mod period;
mod report;

pub(crate) use command::{Command, run};
