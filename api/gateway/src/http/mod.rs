//! The server side of MCP's Streamable HTTP transport.

mod access;
mod answer;
mod cors;
mod elsewhere;
mod forward;
mod frontend;
mod get_delete;
mod headers;
mod home;
mod incoming;
mod initialize;
mod login;
mod origin;
mod post;
mod registry;
mod routes;
mod sessionless;
mod stream;

pub(crate) use access::Authenticator;
pub use elsewhere::OwnCluster;
pub(crate) use forward::{Forwarder, handle_forwarded};
pub(crate) use frontend::Frontend;
pub(crate) use routes::{answer, named_in, router};
