//! Connects to other nodes, which are identified by the name in their certificate, not by their address.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::SingleCertAndKey;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use tokio::net::TcpStream;
use tokio::time::{Duration, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::TlsError;
use super::certificate_store::CertificateStore;
use super::expired::{CertificateOwner, expired_certificate_owner};
use super::files::{TlsFiles, provider};
use crate::pki::CertIdentity;

/// The node that must answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ExpectedPeer {
    /// The node with this name.
    Node(String),
    /// Any node certified by this cluster's authority. Used for joining, when only an address is known.
    AnyNode,
}

/// Connects to peer ports with this node's own certificate.
#[derive(Clone, Debug)]
pub struct NodeConnector {
    cert_store: Arc<CertificateStore>,
    connect_ms_max: u64,
}

impl NodeConnector {
    pub fn new(cert_store: Arc<CertificateStore>, connect_ms_max: u64) -> Self {
        Self { cert_store, connect_ms_max }
    }

    /// Connects to `address` (host and port) over HTTP/2, and verifies that the expected node answers.
    /// Errors: `Handshake` if it is another node, or not certified by a trusted authority. No data was sent to it then.
    pub async fn connect(
        &self,
        address: &str,
        expect: &ExpectedPeer,
    ) -> Result<TlsStream<TcpStream>, TlsError> {
        let config = self.config(expect)?;
        // rustls requires a name, but `NodeVerifier` does not use it.
        let name = ServerName::try_from("node.only1mcp.internal").map_err(|_| TlsError::NoRoots)?;
        let connecting = async {
            let stream = TcpStream::connect(address)
                .await
                .map_err(|source| TlsError::Connect { address: address.to_owned(), source })?;
            stream
                .set_nodelay(true)
                .map_err(|source| TlsError::Connect { address: address.to_owned(), source })?;
            TlsConnector::from(Arc::new(config))
                .connect(name, stream)
                .await
                .map_err(|source| self.handshake_error(address, source))
        };
        timeout(Duration::from_millis(self.connect_ms_max), connecting).await.map_err(|_| {
            TlsError::ConnectTimeout { address: address.to_owned(), deadline_ms: self.connect_ms_max }
        })?
    }

    fn handshake_error(&self, address: &str, source: std::io::Error) -> TlsError {
        let address = address.to_owned();
        match expired_certificate_owner(&source) {
            Some(CertificateOwner::Peer) => {
                self.cert_store.expired_peers().record(&address);
                TlsError::Expired { address }
            }
            Some(CertificateOwner::Own) => TlsError::OwnExpired { address },
            None => TlsError::Handshake { address, source },
        }
    }

    fn config(&self, expect: &ExpectedPeer) -> Result<ClientConfig, TlsError> {
        let material = self.cert_store.current();
        let verifier = NodeVerifier {
            roots: material.roots.clone().ok_or(TlsError::NoRoots)?,
            expect: expect.clone(),
            algorithms: provider().signature_verification_algorithms,
        };
        let mut config = ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(Arc::clone(&material.certified))));
        config.resumption = Resumption::disabled();
        config.enable_sni = false;
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(config)
    }
}

/// Verifies the certificate's chain as usual, and the node's name instead of the host name.
#[derive(Debug)]
struct NodeVerifier {
    roots: Arc<RootCertStore>,
    expect: ExpectedPeer,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for NodeVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let parsed = ParsedCertificate::try_from(end_entity)?;
        verify_server_cert_signed_by_trust_anchor(
            &parsed,
            &self.roots,
            intermediates,
            now,
            self.algorithms.all,
        )?;
        let wrong_name = rustls::Error::InvalidCertificate(CertificateError::NotValidForName);
        match (CertIdentity::of_der(end_entity), &self.expect) {
            (Ok(CertIdentity::Node { .. }), ExpectedPeer::AnyNode) => Ok(ServerCertVerified::assertion()),
            (Ok(CertIdentity::Node { name }), ExpectedPeer::Node(expected)) if name == *expected => {
                Ok(ServerCertVerified::assertion())
            }
            _ => Err(wrong_name),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Returns the configuration of a client such as `ctl`. It verifies the server's host name and its certificate against
/// the roots in `ca`, and presents the certificate in `identity` if the server asks for one.
/// Errors: as `CertificateStore::load`.
pub fn client_config(
    ca: &std::path::Path,
    identity: Option<(&std::path::Path, &std::path::Path)>,
    alpn: &[&str],
) -> Result<ClientConfig, TlsError> {
    let bytes = super::files::read(ca)?;
    let roots = super::files::roots(ca, &bytes)?;
    let builder = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots);
    let mut config = match identity {
        None => builder.with_no_client_auth(),
        Some((certificate, key)) => {
            let files = TlsFiles { certificate: certificate.to_path_buf(), key: key.to_path_buf(), ca: None };
            let material = files.parse(&files.read()?, 0)?;
            builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(material.certified)))
        }
    };
    config.alpn_protocols = alpn.iter().map(|name| name.as_bytes().to_vec()).collect();
    Ok(config)
}
