//! The pool of upstream connections: which session uses which connection, and the messages that upstreams send on
//! their own initiative. Start at `connections.rs`.

mod answers;
mod caller_headers;
mod connections;
mod listing;
mod peer_health;
mod recovery;
mod relay;
mod shared_listing;
mod trial;
mod unsolicited;
mod warm;

pub use caller_headers::forwardable;
pub use connections::UpstreamPool;
pub use peer_health::HEALTH;
pub use relay::{
    Outgoing, answered_number, expose_error, expose_questions, expose_result, notification_out,
    reject_server_request, request_out, server_request_number,
};
