//! `ctl approval` and `ctl break-glass`.

pub(crate) mod ask;
mod command;
mod show;
mod wait;

pub(crate) use command::{Command, run};
