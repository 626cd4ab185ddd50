//! The pool of upstream connections: which session uses which connection, and the messages that upstreams send on
//! their own initiative. Start at `connections.rs`.

mod backoff;
mod caller_headers;
mod connections;
mod leases;
mod listing;
mod peer_health;
mod recovery;
mod relay;
mod rotation;
mod shared_listing;
mod slot;
mod trial;
mod unsolicited;
mod warm;

pub(crate) use caller_headers::forwardable;
pub(crate) use connections::UpstreamPool;
pub(crate) use leases::Leases;
pub(crate) use peer_health::HEALTH;
pub(crate) use relay::{
    Outgoing, answered_number, expose_error, expose_questions, expose_result, notification_out,
    reject_server_request, request_out, server_request_number,
};
pub(crate) use slot::{ActiveCall, Slot};
