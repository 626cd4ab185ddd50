//! Reads and writes server-sent events, for MCP upstreams and model providers. It does no I/O.
//!
//! [`SseFramer`] splits a stream into [`SseEvent`]s. Unlike the events of libraries, each keeps its bytes, so that it can be
//! forwarded unchanged and without a copy. Source: the HTML standard, "Parsing an event stream".

mod event;
mod framer;

pub use event::{SseEvent, SseFields};
pub use framer::{EventTooLarge, SseFramer};
