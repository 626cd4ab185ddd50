//! Raw JSON, parsed only as deeply as policy needs. Everything else is kept as the bytes that were received.

mod depth;
mod error;
#[cfg(test)]
mod fuzz_tests;
mod line;
mod members;
mod message;
mod object;
mod outline;
mod send_state;
mod surrogates;

pub(crate) use depth::too_deep;
pub(crate) use error::{RpcError, code};
pub(crate) use line::Line;
pub(crate) use message::{
    BadMessage, CANCELLED, Kind, Message, RequestId, notification, object_response, request, request_line,
    response, tool_text,
};
pub(crate) use object::{RawObject, number, raw, string, string_of};
pub(crate) use send_state::SendState;
pub(crate) use surrogates::well_formed;
