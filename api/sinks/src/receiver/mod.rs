//! The kinds of receivers, one file each. `kinds.rs` leads to them, and `link.rs` has what they share.

mod aws;
mod beats;
mod bucket;
mod chat;
mod connect;
mod datadog;
mod elastic;
mod file;
mod jira;
mod kinds;
mod lifecycle;
mod link;
mod otlp;
mod pagerduty;
mod people;
mod postgres;
mod s3;
mod servicenow;
mod splunk;
mod syslog;
mod ticket;
mod trial;
mod webhook;
mod xml;

pub(crate) use kinds::guarantee;
pub(crate) use link::Link;
