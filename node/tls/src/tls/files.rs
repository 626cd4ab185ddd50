//! Reads the files of one TLS identity together, and checks that they belong together.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use only1mcp_text::TextError;
use rustls::RootCertStore;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;

use super::TlsError;
use crate::pki::expires_at_ms;

/// The paths of a certificate, its key and the trusted roots.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TlsFiles {
    /// The file with the certificate, followed by any intermediate ones.
    pub certificate: PathBuf,
    pub key: PathBuf,
    /// The file with the roots that must certify other nodes and clients. It may contain several during a rotation.
    /// Without it no certificate can be checked.
    pub ca: Option<PathBuf>,
}

/// The parsed contents of the files.
pub struct Material {
    /// Incremented with every reload.
    pub generation: u64,
    pub certified: Arc<CertifiedKey>,
    pub roots: Option<Arc<RootCertStore>>,
    pub expiry_times: Expiries,
}

/// The times at which the certificates of one set of files expire.
/// Units: milliseconds since the Unix epoch.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Expiries {
    /// The earliest expiry in the chain. `None` if no certificate could be read.
    pub certificate_ms: Option<u64>,
    /// The latest expiry among the roots. During a rotation there are two, and the old one may expire.
    pub ca_ms: Option<u64>,
}

/// The bytes of the files. Changes are detected by comparing them, not by the files' times.
#[derive(PartialEq, Eq)]
pub struct Contents {
    certificate: Vec<u8>,
    key: zeroize::Zeroizing<Vec<u8>>,
    ca: Option<Vec<u8>>,
}

/// Returns the provider of cryptography that all TLS connections use.
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::aws_lc_rs::default_provider())
}

impl TlsFiles {
    /// Reads the files.
    /// Errors: `Read`, or `BadFile` if a file is too large.
    pub fn read(&self) -> Result<Contents, TlsError> {
        Ok(Contents {
            certificate: read(&self.certificate)?,
            key: read(&self.key)?.into(),
            ca: self.ca.as_deref().map(read).transpose()?,
        })
    }

    /// Parses the contents of the files.
    /// Errors: `BadFile`, `KeyMismatch`.
    pub fn parse(&self, contents: &Contents, generation: u64) -> Result<Material, TlsError> {
        let chain = certificates(&self.certificate, &contents.certificate)?;
        let bad_key = |detail: String| TlsError::BadFile { path: self.key.clone(), detail };
        let key = PrivateKeyDer::from_pem_slice(&contents.key).map_err(|error| bad_key(error.to_string()))?;
        let key =
            provider().key_provider.load_private_key(key).map_err(|error| bad_key(error.to_string()))?;
        let certified = CertifiedKey::new(chain, key);
        certified.keys_match().map_err(|_| TlsError::KeyMismatch {
            key: self.key.clone(),
            certificate: self.certificate.clone(),
        })?;
        let end = |der: &CertificateDer<'_>| expires_at_ms(der).ok();
        let mut expiry_times =
            Expiries { certificate_ms: certified.cert.iter().filter_map(end).min(), ca_ms: None };
        let roots = match (&self.ca, &contents.ca) {
            (Some(path), Some(bytes)) => {
                expiry_times.ca_ms = certificates(path, bytes)?.iter().filter_map(end).max();
                Some(Arc::new(roots(path, bytes)?))
            }
            _ => None,
        };
        Ok(Material { generation, certified: Arc::new(certified), roots, expiry_times })
    }
}

/// Reads a PEM file in any text encoding that editors save.
pub(super) fn read(path: impl AsRef<Path>) -> Result<Vec<u8>, TlsError> {
    match only1mcp_text::read_pem(path.as_ref()) {
        Ok(text) => Ok(text.as_bytes().to_vec()),
        Err(TextError::Read { path, error }) => Err(TlsError::Read { path, source: error }),
        Err(TextError::NoText { path, fault }) => Err(TlsError::BadFile { path, detail: fault.to_string() }),
    }
}

fn certificates(path: &Path, bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let bad = |detail: String| TlsError::BadFile { path: path.to_path_buf(), detail };
    let found = CertificateDer::pem_slice_iter(bytes)
        .collect::<Result<Vec<_>, _>>()
        .map_err(|error| bad(error.to_string()))?;
    if found.is_empty() {
        return Err(bad("holds no certificate".to_owned()));
    }
    Ok(found)
}

/// Returns the authorities in a bundle, each of which is a valid root.
/// Errors: `Read`, `BadFile`.
pub fn authorities(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let bytes = read(path)?;
    roots(path, &bytes)?;
    certificates(path, &bytes)
}

/// Returns the roots in a bundle. An invalid root is an error and not skipped, so that a damaged bundle is noticed.
pub fn roots(path: &Path, bytes: &[u8]) -> Result<RootCertStore, TlsError> {
    let mut store = RootCertStore::empty();
    for root in certificates(path, bytes)? {
        store
            .add(root)
            .map_err(|error| TlsError::BadFile { path: path.to_path_buf(), detail: error.to_string() })?;
    }
    Ok(store)
}
