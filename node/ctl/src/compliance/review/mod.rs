//! `ctl compliance review`: access reviews and their campaigns.

mod command;
mod decide;
mod report;

pub(super) use command::{Command, run};
