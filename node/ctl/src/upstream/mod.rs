//! `ctl upstream`.

mod command;
mod oauth;
mod registry;
mod tools;
mod trial;

pub(crate) use command::{Command, run};
