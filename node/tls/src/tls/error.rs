//! TLS errors in the node's own files or on the other side.

use std::io;
use std::path::PathBuf;

use crate::pki::{CertIdentity, PkiError};

/// The reason why a TLS configuration or a connection could not be created.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error("cannot read {}: {source}", path.display())]
    Read { path: PathBuf, source: io::Error },
    #[error("{}: {detail}", path.display())]
    BadFile { path: PathBuf, detail: String },
    #[error("the key in {} does not belong to the certificate in {}", key.display(), certificate.display())]
    KeyMismatch { key: PathBuf, certificate: PathBuf },
    #[error("client certificates cannot be checked without a CA file")]
    NoRoots,
    #[error("TLS cannot be set up: {0}")]
    Setup(#[from] rustls::Error),
    #[error("the client certificate check cannot be set up: {0}")]
    Verifier(#[from] rustls::client::VerifierBuilderError),
    #[error("cannot reach {address}: {source}")]
    Connect { address: String, source: io::Error },
    #[error("no answer from {address} within {deadline_ms} ms")]
    ConnectTimeout { address: String, deadline_ms: u64 },
    #[error("{address} is not the expected node: {source}")]
    Handshake { address: String, source: io::Error },
    #[error("the certificate of {address} has expired")]
    Expired { address: String },
    #[error("{address} refused this node's certificate: it has expired")]
    OwnExpired { address: String },
    #[error("no TLS handshake within {deadline_ms} ms")]
    HandshakeTimeout { deadline_ms: u64 },
    #[error("the TLS handshake failed: {0}")]
    HandshakeFailed(io::Error),
    #[error("closed before the handshake: {0}")]
    Screened(io::Error),
    #[error("{who} may not use this port")]
    NotAdmitted { who: CertIdentity },
    #[error("a client without a certificate may not use this port")]
    Anonymous,
    #[error(transparent)]
    Certificate(#[from] PkiError),
}
