//! `ctl tenant`. For provisioning, start at `provision.rs`.

mod command;
mod hook;
mod isolation;
mod journal;
mod order;
mod place;
mod plan;
mod progress;
mod provision;
mod purge;
mod run;
mod undo;
mod welcome;

pub(crate) use command::{Command, run, seal_mode_name};
