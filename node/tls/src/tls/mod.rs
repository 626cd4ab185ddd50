//! TLS for every port of a node: certificates from files, which are reloaded when they change, and the proven identity
//! of the other side.
//!
//! `CertificateStore` holds the current certificates. `ServerTls` configures a port with them, `accept` turns a listener into a
//! stream of authenticated connections, and `serve_http` serves those. `NodeConnector` connects to other nodes by name.

mod accept;
mod certificate_store;
mod connect;
mod connection;
mod domains;
mod error;
mod expired;
mod files;
mod http;
mod screen;
mod server;

pub use accept::{AcceptLimits, Admit, Incoming, accept, accept_screened};
pub use certificate_store::{CertificateStore, RELOAD_EVERY_MS};
pub use connect::{ExpectedPeer, NodeConnector, client_config};
pub use connection::{ConnectionInfo, Io};
pub use domains::Domains;
pub use error::TlsError;
pub use expired::ExpiredPeers;
pub use files::{Expiries, TlsFiles, authorities, provider};
pub use http::{Disconnect, Handler, HttpLimits, serve_http};
pub use screen::{Screen, Screened, Screening};
pub use server::{ClientCertificate, ServerTls};

#[cfg(test)]
mod tests;
