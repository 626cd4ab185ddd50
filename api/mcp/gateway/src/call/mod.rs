//! Calls: requests that use a tool, a prompt or a resource, and so need an admission. Start at `run.rs`.

mod admit;
mod answer;
mod approval;
mod arguments;
mod conclude;
mod created_task;
mod failover;
mod input;
mod interim;
mod receipt;
mod rejection;
mod run;
mod runner;

pub(crate) use admit::Admitter;
pub(crate) use arguments::tool_refusal;
pub(crate) use run::{Answered, answer};
pub(crate) use runner::CallRunner;
