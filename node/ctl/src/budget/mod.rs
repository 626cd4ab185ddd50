//! `ctl budget`.

mod accounts;
mod command;
mod earlier;
mod forecast;
mod mine;
mod overrides;
mod recall;

pub(crate) use command::{Command, run};
