//! What the handlers of a request pass each other: who sent it, the call that it makes, and its reply.

mod call;
mod client;
mod round;
mod running;
mod sender;

pub(crate) use call::GatewayCall;
pub(crate) use client::{Client, WaitMode};
pub(crate) use round::Round;
pub(crate) use running::Running;
pub(crate) use sender::{Reply, Sender};
