//! Upstreams that speak 2026-07-28, which has no sessions. Their link lets them look like earlier ones to the rest of
//! the gateway: it keeps what a session would, and turns results that need input into requests to the client.

mod channel;
mod input;
mod link;
mod listen;
mod task;

pub(crate) use channel::Channel;
pub(crate) use link::ModernLink;
