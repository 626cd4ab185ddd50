//! `ctl budget`.

mod accounts;
mod command;
mod recall;

pub(crate) use command::{Command, run};
