//! `only1mcp ctl`: the command-line client of the admin API.
//!
//! `args.rs` defines the commands and dispatches them to one directory per command group. `client/` talks to the
//! server, and `only1::output` prints results. `conventions/` keeps verbs and flags uniform.

mod access;
mod approval;
mod args;
mod audit;
mod backup;
mod budget;
mod client;
mod cluster;
mod compliance;
mod connect;
mod conventions;
mod cost;
mod decide;
mod error;
mod flow;
mod identity;
mod import;
mod inspection;
mod integrations;
mod model;
mod names;
mod parse;
mod partial_file;
mod policy;
mod price;
mod record;
mod recording;
mod records;
mod reports;
mod run;
mod sql;
mod statement;
mod tenant;
mod traffic;
mod upstream;

pub use args::{CtlArgs, run};
pub use audit::verify as audit_verify;
pub use client::session::{Connection, Session};
use only1::output;
pub use only1::variable;
pub use only1mcp_client::Api;
pub use only1mcp_privacy::json::event as event_json;
