//! `ctl import`: turns the MCP servers in another product's file into a file of records. It talks to no server.

mod command;
mod secrets_file;

pub(crate) use command::{ImportArgs, run};
