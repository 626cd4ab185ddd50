//! The intrusion watches. Each turns audit events into signals, and explains a signal in one sentence. They do no I/O, so
//! the live alert and a replay run the same code. Start at `watch.rs`.

mod baselines;
mod networks;
mod refusals;
mod response;
mod signal;
mod single_event;
mod volume;
mod watch;

pub(super) use response::{Responder, would_revoke};
pub(super) use signal::Signal;
pub(super) use watch::{IntrusionWatch, Recall};
