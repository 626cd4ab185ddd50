//! `ctl model`: providers, their models, and aliases.

mod add;
mod alias;
mod cloud;
mod command;
mod provider;
mod report;

pub(crate) use command::{Command, EXAMPLE, run};
