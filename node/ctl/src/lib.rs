//! `only1mcp ctl`: everything the administrative interface offers, on the command line.
//!
//! `args.rs` defines the commands, one file for each service carries them out, `output.rs` prints results, and
//! `session.rs` connects to the server.

mod accounts;
mod alert;
mod approval;
mod approval_ask;
mod approval_show;
mod approval_wait;
mod args;
mod audit;
mod audit_check;
mod audit_prove;
mod audit_retention;
mod audit_story;
pub mod audit_verify;
pub mod backup;
mod budget;
mod call_conditions;
mod cluster;
mod cluster_replace;
mod conditions;
mod connect;
mod cost;
mod cost_export;
mod cost_money;
mod cost_period;
mod cost_report;
mod decide;
mod deny;
mod error;
#[cfg(test)]
#[path = "../../../proto/tests/it/golden_file.rs"]
mod golden_file;
mod grant;
mod import;
mod key;
mod login;
mod long_operation;
mod names;
mod nodes;
mod output;
mod parse;
mod person;
mod policy;
mod price;
mod price_discount;
mod price_import;
pub mod price_map;
mod price_map_model;
#[cfg(test)]
mod price_map_tests;
mod price_metering;
mod price_rate;
mod price_text;
mod principal;
mod provider;
mod quotas;
mod recall;
mod record;
mod records;
mod restriction;
mod role;
mod session;
mod sink;
mod subject;
mod tenant;
mod tenant_isolation;
mod upstream;
mod upstream_oauth;
mod upstream_registry;
mod upstream_tools;
mod upstream_trial;
mod variable;
mod webhook;
mod whoami;
mod write;
mod wrong_port;

pub use args::{CtlArgs, run};
pub use session::{Api, Connection, Session};
pub use variable::variable;
