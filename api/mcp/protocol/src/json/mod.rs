//! Raw JSON, parsed only as deeply as policy needs. Everything else is kept as the bytes that were received.

mod depth;
mod error;
mod line;
mod members;
mod message;
mod object;
mod outline;
mod send_state;
mod surrogates;
mod withheld;

pub use depth::too_deep;
pub use error::{RpcError, code};
pub use line::Line;
pub use message::{
    BadMessage, CANCELLED, Kind, Message, RequestId, notification, object_response, request, request_line,
    response, tool_text,
};
pub use object::{RawObject, number, raw, string, string_of};
pub use send_state::SendState;
pub(crate) use surrogates::well_formed;
