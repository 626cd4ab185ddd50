//! `ctl cost`.

mod attribution;
pub(crate) mod basis;
mod command;
mod dimension;
mod export;
mod export_file;
mod forecast;
mod money;
mod reconcile;
mod repair;
mod report;

pub(crate) use command::{Command, run};
use only1mcp_client::comparison;
pub(crate) use only1mcp_client::period;
pub(crate) use repair::note_if_backdated;
