//! `ctl backup`: the arguments and output of `only1mcp_backup`, and a node's admin API as its source.

mod command;
mod node_source;
pub(crate) mod status;

pub(crate) use command::{Command, run};
