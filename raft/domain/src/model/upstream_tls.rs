//! The TLS settings of one upstream.

use crate::model::Upstream;
use crate::records::{sum, texts};

#[derive(Clone, PartialEq, Eq, Default)]
pub struct UpstreamTls {
    /// CAs to trust in addition to the node's (PEM).
    pub certificate_authority: String,
    /// SHA-256 fingerprints. If there are any, the server must present one of these certificates.
    pub pins: Vec<String>,
    /// The certificate chain that the gateway presents (PEM).
    pub client_certificate: String,
    /// Its private key (PEM), a secret.
    pub client_key: String,
}

impl std::fmt::Debug for UpstreamTls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("UpstreamTls").field("pins", &self.pins).finish_non_exhaustive()
    }
}

impl UpstreamTls {
    pub fn size_bytes(&self) -> usize {
        let UpstreamTls { certificate_authority, pins, client_certificate, client_key } = self;
        sum([texts([certificate_authority, client_certificate, client_key]), texts(pins)])
    }
}

pub fn client_key(upstream: &Upstream) -> &str {
    upstream.handling.tls.as_ref().map_or("", |tls| &tls.client_key)
}
