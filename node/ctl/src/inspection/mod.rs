//! `ctl inspection`: inspection rules and their findings.

mod command;
mod exemptions;
mod findings;
mod rules;
mod trial;

pub(crate) use command::{Command, EXAMPLE, run};
