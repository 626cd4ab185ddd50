//! Calls: requests that use a tool, a prompt or a resource, and so need an admission.

mod admit;
mod answer;
mod conclude;
mod failover;
mod host;
mod idle_timeout;
mod interim;
mod receipt;
mod rejection;
mod run;
mod running;
mod target;

pub(crate) use admit::Admitter;
pub(crate) use host::PipelineHost;
pub(crate) use idle_timeout::IdleTimeout;
pub(crate) use run::{Answered, Attempt, GatewayCall, answer, attempt, run, upstream_failure};
pub(crate) use running::Running;
pub(crate) use target::{PURPOSE, TAGS, Target, WRAPPED};
