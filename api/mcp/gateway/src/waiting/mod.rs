//! Calls that need a person's approval. The cluster keeps the approval and the arguments, so nothing is held for a call while
//! it waits, and any node can go on with it. Start at `park.rs`. `awaited_task.rs` uses the same tasks without an approval.

mod awaited_task;
mod client;
mod messages;
mod park;
mod question;
mod results;
mod rounds;
mod task;
mod task_run;
mod wait;

pub(crate) use awaited_task::TaskCall;
pub(crate) use client::Client;
use only1mcp_pipeline::ports::{ApprovalError, PendingApproval, Verdict};
pub(crate) use park::{park_without_waiting, with_approval};
pub(crate) use question::{Questions, own_question};
pub(crate) use results::{RESULTS, Results};
pub(crate) use rounds::Round;
pub(crate) use task::ParkedTask;
pub(crate) use wait::Waiters;
