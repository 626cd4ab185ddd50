//! `ctl decide`.

mod command;
mod many;
mod outlook;
mod question;
mod survey;

pub(crate) use command::{Command, run};
