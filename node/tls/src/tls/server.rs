//! The server side of TLS on a listening port.

use std::fmt;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use rustls::ServerConfig;
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};

use super::TlsError;
use super::certificate_store::CertificateStore;
use super::domains::{ByName, Domains};
use super::files::{Material, provider};

/// Whether clients of a port must present a certificate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClientCertificate {
    /// The port does not ask for a certificate.
    None,
    /// The port asks for a certificate. It accepts clients without one, but not those with an invalid one.
    Optional,
    /// The port refuses clients without a valid certificate.
    Required,
}

/// The server side of TLS on one port.
pub struct ServerTls {
    cert_store: Arc<CertificateStore>,
    domains: Arc<Domains>,
    clients: ClientCertificate,
    alpn: Vec<Vec<u8>>,
    /// The configuration for the contents that were last loaded.
    built: ArcSwapOption<Built>,
}

struct Built {
    generation: u64,
    config: Arc<ServerConfig>,
}

impl ServerTls {
    /// Creates the configuration of a port for the protocols `alpn` (ALPN names, best first).
    /// Errors: `NoRoots` if client certificates must be checked but no CA file is set.
    pub fn new(
        cert_store: Arc<CertificateStore>,
        clients: ClientCertificate,
        alpn: &[&str],
    ) -> Result<Arc<Self>, TlsError> {
        let alpn = alpn.iter().map(|name| name.as_bytes().to_vec()).collect();
        let port = Self { cert_store, domains: Arc::default(), clients, alpn, built: ArcSwapOption::empty() };
        port.config()?;
        Ok(Arc::new(port))
    }

    /// Returns the certificates for other names. There are none at first.
    pub fn domains(&self) -> &Arc<Domains> {
        &self.domains
    }

    pub(super) fn cert_store(&self) -> &CertificateStore {
        &self.cert_store
    }

    /// Returns the configuration for the next connection.
    pub fn config(&self) -> Result<Arc<ServerConfig>, TlsError> {
        let material = self.cert_store.current();
        if let Some(built) = self.built.load().as_ref()
            && built.generation == material.generation
        {
            return Ok(Arc::clone(&built.config));
        }
        let config = Arc::new(self.build(&material)?);
        let built = Built { generation: material.generation, config: Arc::clone(&config) };
        self.built.store(Some(Arc::new(built)));
        Ok(config)
    }

    fn build(&self, material: &Material) -> Result<ServerConfig, TlsError> {
        let builder =
            ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions()?;
        let builder = match self.clients {
            ClientCertificate::None => builder.with_no_client_auth(),
            ClientCertificate::Optional | ClientCertificate::Required => {
                let roots = material.roots.clone().ok_or(TlsError::NoRoots)?;
                let mut verifier = WebPkiClientVerifier::builder_with_provider(roots, provider());
                if self.clients == ClientCertificate::Optional {
                    verifier = verifier.allow_unauthenticated();
                }
                builder.with_client_cert_verifier(verifier.build()?)
            }
        };
        let resolver = ByName(self.domains.clone(), Arc::clone(&material.certified));
        let mut config = builder.with_cert_resolver(Arc::new(resolver));
        config.alpn_protocols.clone_from(&self.alpn);
        if self.clients != ClientCertificate::None {
            // Resumed sessions do not check the client's certificate again, so there are none.
            config.session_storage = Arc::new(NoServerSessionStorage {});
            config.send_tls13_tickets = 0;
        }
        Ok(config)
    }
}

impl fmt::Debug for ServerTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ServerTls")
            .field("keeper", &self.cert_store)
            .field("clients", &self.clients)
            .finish_non_exhaustive()
    }
}
