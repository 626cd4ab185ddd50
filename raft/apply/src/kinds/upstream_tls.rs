//! Validates and describes the TLS settings of an upstream. The API parses certificates and keys before it proposes them.

use only1mcp_domain::audit::event_digest;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Transport, Upstream, UpstreamTls};

use crate::json::Object;
use crate::validate::{Check, distinct, document, ensure, filled, list};

pub(super) fn describe(tls: &UpstreamTls) -> Object {
    let digest = |pem: &str| (!pem.is_empty()).then(|| event_digest(pem.as_bytes()).to_string());
    Object::new()
        .optional("certificate_authority", digest(&tls.certificate_authority))
        .some_texts("pins", &tls.pins)
        .optional("client_certificate", digest(&tls.client_certificate))
}

pub(super) fn check(upstream: &Upstream, tls: &UpstreamTls) -> Check {
    let is_https = matches!(upstream.transport, Transport::Http { .. })
        && upstream.urls().all(|url| url.starts_with("https://"));
    ensure(is_https, "tls", "applies only to an upstream whose URLs are https")?;
    document("tls.certificate_authority", &tls.certificate_authority)?;
    document("tls.client_certificate", &tls.client_certificate)?;
    document("tls.client_key", &tls.client_key)?;
    list("tls.pins", tls.pins.len())?;
    tls.pins.iter().try_for_each(|pin| filled("tls.pins", pin, limits::NAME_BYTES_MAX))?;
    distinct("tls.pins", &tls.pins)?;
    ensure(
        tls.pins.is_empty() || tls.certificate_authority.is_empty(),
        "tls.pins",
        "replace the check by a CA: give either pins or certificate_authority",
    )?;
    let is_pair = tls.client_certificate.is_empty() == tls.client_key.is_empty();
    ensure(is_pair || upstream.secrets.is_some(), "tls.client_key", "and client_certificate need each other")
}
