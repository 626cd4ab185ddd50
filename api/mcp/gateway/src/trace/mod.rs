//! Traces: their context passes from clients to upstreams, and a span of each call can go to a collector.

mod context;
mod spans;

pub(crate) use context::{headers, take_headers};
pub(crate) use spans::{begin_span, end_span, export};
