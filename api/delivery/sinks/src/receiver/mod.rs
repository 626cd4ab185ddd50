//! Receiver types, one file each. `kinds.rs` dispatches to them; `connector.rs` has the shared code.

mod aws;
mod backlog;
mod beats;
mod bucket;
mod chat;
mod connect;
mod connector;
mod datadog;
mod elastic;
mod file;
mod jira;
mod kinds;
mod lifecycle;
mod mail_sms;
mod otlp;
mod pagerduty;
mod patients;
mod postgres;
mod postgres_costs;
mod reasons;
mod recipients;
mod report;
mod s3;
mod servicenow;
mod splunk;
mod syslog;
mod test_event;
mod ticket;
mod tunnel;
mod webhook;
mod xml;

pub(crate) use connector::Connector;
pub(crate) use kinds::guarantee;
pub(crate) use report::{ReportDelivery, RunContext};
