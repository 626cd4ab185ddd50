//! `ctl cluster`.

mod capacity;
mod command;
mod doctor;
mod findings;
mod probe;
mod replace;

pub(crate) use command::{Command, run};
