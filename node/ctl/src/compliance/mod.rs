//! `ctl compliance`: evidence for auditors. `command.rs` lists the subcommands, and each feature has a module.

mod command;
mod data_access;
mod incident;
mod pack;
mod evidence;
mod status;
mod report;

pub(crate) use command::{Command, run};
