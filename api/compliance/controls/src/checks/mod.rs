//! The built-in checks. Each is a function from a [`Subject`] to a [`Verdict`].
//!
//! A finding is shown to the tenant and is stored in its trail. It must not name nodes, or records of another tenant.

pub(crate) mod access;
pub(crate) mod configuration;
pub(crate) mod storage;
pub(crate) mod trail;
mod verdict;

pub(crate) use verdict::{DAY_MS, MINUTE_MS, Subject, Verdict, names};
