//! `ctl cost`.

mod attribution;
mod command;
mod dimension;
mod export;
mod export_file;
mod forecast;
mod money;
mod reconcile;
mod report;

pub(crate) use command::{Command, run};
use only1mcp_client::comparison;
pub(crate) use only1mcp_client::period;
