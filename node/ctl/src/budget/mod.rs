//! `ctl budget`.

mod accounts;
mod command;
mod forecast;
mod recall;

pub(crate) use command::{Command, run};
