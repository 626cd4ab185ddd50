//! Calls: requests that use a tool, a prompt or a resource, and so need an admission.

mod conclude;
mod run;
mod running;
mod target;
mod usage;

pub(crate) use run::{Call, run};
pub(crate) use running::Running;
pub(crate) use target::{Method, Target};
