//! `ctl upstream`.

pub(crate) mod call;
mod command;
mod health;
mod oauth;
mod registry;
mod sandbox;
pub(crate) mod tls;
mod tools;
mod trial;

pub(crate) use command::{Command, run};
