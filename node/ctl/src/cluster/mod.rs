//! `ctl cluster`.

mod capacity;
mod checks;
mod command;
mod doctor;
mod findings;
mod member_checks;
mod probe;
mod replace;

pub(crate) use command::{Command, run};
