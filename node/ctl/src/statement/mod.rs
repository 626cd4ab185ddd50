//! `ctl statement`, and the offline check of a statement.

mod command;
mod configure;
mod receive;
pub(crate) mod verify;

pub(crate) use command::{Command, print_template, run};
