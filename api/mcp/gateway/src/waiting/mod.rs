//! Calls that need a person's approval. The cluster keeps the approval and the arguments, so nothing is held for a call while
//! it waits, and any node can go on with it. `call/approval.rs` chooses how a client waits.

mod messages;
mod park;
mod parked_task;
mod question;
mod rounds;
mod state;
mod wait;

pub(crate) use messages::{ApprovalMessages, ended};
pub(crate) use park::park_without_waiting;
pub(crate) use parked_task::{KEPT, POLL_MS, TaskStatus, describe_task, key_of};
pub(crate) use question::{Questions, own_question};
pub(crate) use state::WaitingCalls;
pub(crate) use wait::{LOOK_EVERY, WAITING_MAX, WaitOutcome};
