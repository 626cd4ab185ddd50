//! Parses the certificates, key and pins of an upstream before they are stored, which `apply` cannot do.

use only1mcp_domain::model::{Upstream, UpstreamTls};
use only1mcp_domain::secret_reference::is_reference;
use only1mcp_outbound::{TlsOptions, parse_certificates};

use crate::error::AdminError;

pub(super) fn complete(upstream: &mut Upstream) -> Result<(), AdminError> {
    upstream.handling.tls.take_if(|tls| **tls == UpstreamTls::default());
    let Some(tls) = &upstream.handling.tls else { return Ok(()) };
    if [&tls.certificate_authority, &tls.client_certificate].iter().any(|pem| pem.contains("PRIVATE KEY")) {
        return Err(AdminError::invalid(
            "tls",
            "certificates are not secret: put the private key only into client_key",
        ));
    }
    let (certificate, key) = if is_reference(&tls.client_key) {
        parse_certificates(tls.client_certificate.as_bytes())
            .map_err(|error| AdminError::invalid("tls.client_certificate", error))?;
        ("", "")
    } else {
        (tls.client_certificate.as_str(), tls.client_key.as_str())
    };
    let parsed = TlsOptions::from_record(&tls.certificate_authority, &tls.pins, certificate, key);
    parsed.map(drop).map_err(|error| AdminError::invalid("tls", error))
}
