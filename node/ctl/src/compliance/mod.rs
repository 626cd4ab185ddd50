//! `ctl compliance`: evidence for auditors. `command.rs` lists the subcommands, and each feature has a module.

mod command;
mod data_access;
mod evidence;
mod incident;
mod pack;
mod privacy;
mod report;
mod review;
mod status;

pub(crate) use command::{Command, run};
