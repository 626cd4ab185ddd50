//! The TLS settings of an upstream.

use only1mcp_domain::model::UpstreamTls;

use crate::model;

pub(super) fn write(tls: &UpstreamTls) -> Box<model::UpstreamTls> {
    let UpstreamTls { certificate_authority, pins, client_certificate, client_key } = tls.clone();
    let client_key = Some(client_key).filter(|key| !key.is_empty());
    Box::new(model::UpstreamTls { certificate_authority, pins, client_certificate, client_key })
}

pub(super) fn read(wire: model::UpstreamTls) -> Box<UpstreamTls> {
    let model::UpstreamTls { certificate_authority, pins, client_certificate, client_key } = wire;
    let client_key = client_key.unwrap_or_default();
    Box::new(UpstreamTls { certificate_authority, pins, client_certificate, client_key })
}

/// Whether both accept the same servers.
pub(super) fn same_trust(new: Option<&model::UpstreamTls>, stored: Option<&UpstreamTls>) -> bool {
    let new = new.map(|tls| (tls.certificate_authority.as_str(), tls.pins.as_slice()));
    let stored = stored.map(|tls| (tls.certificate_authority.as_str(), tls.pins.as_slice()));
    new.unwrap_or_default() == stored.unwrap_or_default()
}
