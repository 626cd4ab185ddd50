//! The built-in checks. Each is a [`Definition`]: a claim, and every exception to it that the gateway can see.
//!
//! A finding is shown to the tenant and is stored in its trail. It must not name nodes, or records of another tenant.

pub(crate) mod accounts;
pub(crate) mod alerts;
mod definition;
pub(crate) mod incidents;
pub(crate) mod logins;
pub(crate) mod processing;
pub(crate) mod reviews;
pub(crate) mod second_factors;
pub(crate) mod sinks;
pub(crate) mod storage;
mod subject;
mod text;
pub(crate) mod trail;
pub(crate) mod upstreams;

pub(crate) use definition::{ASK_OPERATOR, SILENT_NODE, Verdict, names, when};
pub use definition::{Definition, Exception};
pub(crate) use subject::Subject;
