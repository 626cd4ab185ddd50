//! `ctl cluster`.

mod capacity;
mod clock;
mod command;
mod derived;
mod doctor;
mod findings;
mod member;
mod probe;
mod replace;
mod support;

pub(crate) use command::{Command, run};
