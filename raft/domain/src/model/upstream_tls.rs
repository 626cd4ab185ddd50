//! The TLS settings of one upstream. They need feature level 31.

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
