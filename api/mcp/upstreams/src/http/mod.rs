//! Upstreams over HTTP: Streamable HTTP, HTTP+SSE, and APIs with an OpenAPI document. Start at `wire.rs`.

mod bearer;
mod inflate;
mod link;
mod listen;
mod openapi;
mod post;
mod profile;
mod redirect;
mod sent_tokens;
mod session_check;
mod sse_link;
mod wire;

pub(crate) use bearer::Bearer;
pub(crate) use link::HttpLink;
pub(crate) use openapi::ApiLink;
pub(crate) use profile::Profile;
pub(crate) use session_check::Check;
pub(crate) use sse_link::SseLink;
pub(crate) use wire::{Wire, status_error};
