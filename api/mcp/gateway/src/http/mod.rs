//! The server side of MCP's Streamable HTTP transport.

mod access;
mod answer;
mod cors;
mod delegated;
mod forward;
mod frontend;
mod get_delete;
mod handle;
mod headers;
mod home;
mod incoming;
mod initialize;
mod login;
mod no_login;
mod offered_body;
mod origin;
mod post;
mod proxy;
mod proxy_permits;
mod registry;
mod reply;
mod routes;
mod sessionless;
mod slow_json;
mod stream;

pub(crate) use delegated::{DelegatedRequest, Operation};
pub(crate) use forward::handle_forwarded;
pub(crate) use frontend::Frontend;
pub use handle::GatewayHandle;
pub use proxy::DedicatedCluster;
pub(crate) use routes::{answer, named_in, router};
