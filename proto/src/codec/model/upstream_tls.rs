//! The TLS settings of an upstream.

use only1mcp_domain::model::UpstreamTls;

use crate::codec::messages::messages;
use crate::model;

messages! {
    UpstreamTls <=> model::UpstreamTls { certificate_authority, pins, client_certificate, client_key: unless_empty }
}

/// Whether both accept the same servers.
pub(super) fn same_trust(new: Option<&model::UpstreamTls>, stored: Option<&UpstreamTls>) -> bool {
    let new = new.map(|tls| (tls.certificate_authority.as_str(), tls.pins.as_slice()));
    let stored = stored.map(|tls| (tls.certificate_authority.as_str(), tls.pins.as_slice()));
    new.unwrap_or_default() == stored.unwrap_or_default()
}
