//! Clients of 2026-07-28, which have no sessions. Upstreams may need them, so requests with the same key, address, project and
//! capabilities share an *implied* session, which has a home like any other. Behind `request.rs` a call goes the usual way.

mod listen;
mod parked;
mod request;
mod result;
mod round;
mod state;

pub(crate) use parked::{ParkedCalls, spent_state};
pub(crate) use result::{Steps, status_of};
pub(crate) use state::SessionlessHandler;
