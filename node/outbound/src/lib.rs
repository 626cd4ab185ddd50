//! Every connection from a node to another system: the proxy, name resolution, TLS, the HTTP client and OAuth token
//! requests.
//!
//! It never carries traffic between nodes, follows no redirect, and retries nothing that a server may have received.
//! Start at `connector.rs`, then `http/client.rs`.

mod child;
mod config;
mod connector;
mod destination;
mod dial;
mod error;
mod http;
pub mod oauth;
mod off_limits;
mod pattern;
mod proxy;
mod reload;
mod settings;
#[cfg(test)]
mod tests;
mod tls;

pub use hyper::body::Incoming;

pub use self::child::TRUST_VARIABLES;
pub use self::config::{HostConfig, OutboundConfig, ProxyConfig};
pub use self::connector::{Connector, Requester};
pub use self::error::{Cause, OutboundError, SettingsError};
pub use self::http::{Attempt, Outbound, RequestBody, host_header, retry_after};
pub use self::off_limits::close_to_tenants;
pub use self::settings::Settings;
pub use self::tls::{ClientIdentity, Pin, TlsOptions, parse_certificates, read_certificates};
