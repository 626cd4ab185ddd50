//! Parses CAs, pins and client certificates. No error quotes its input, which may be a misplaced key.

use std::fmt;
use std::path::Path;
use std::str::FromStr;
use std::sync::Arc;

use aws_lc_rs::digest::{SHA256, digest};
use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use x509_parser::parse_x509_certificate;

use crate::SettingsError;
use crate::reload::{read, without_byte_order_mark};

#[derive(Clone, Default, Debug)]
pub struct TlsOptions {
    /// Trusted in addition to the system's and the operator's.
    pub authorities: Vec<CertificateDer<'static>>,
    /// If there are any, the server must present one of these certificates, and no CA is consulted.
    pub pins: Vec<Pin>,
    pub identity: Option<ClientIdentity>,
}

impl TlsOptions {
    pub fn trusting(authorities: &[CertificateDer<'static>]) -> Self {
        Self { authorities: authorities.to_vec(), ..Self::default() }
    }

    /// Parses the fields of a record, where an empty text means none. Errors: they begin with the field.
    pub fn from_record(
        authority: &str,
        pins: &[String],
        certificate: &str,
        key: &str,
    ) -> Result<Self, SettingsError> {
        let authorities = (!authority.is_empty()).then(|| parse_certificates(authority.as_bytes()));
        let identity = (!certificate.is_empty() || !key.is_empty())
            .then(|| ClientIdentity::from_pem(certificate.as_bytes(), key.as_bytes()));
        Ok(Self {
            authorities: authorities
                .transpose()
                .map_err(|error| error.at("certificate_authority"))?
                .unwrap_or_default(),
            pins: Pin::parse_all(pins)?,
            identity: identity.transpose().map_err(|error| error.at("client_certificate"))?,
        })
    }
}

/// Returns at least one certificate.
pub fn parse_certificates(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, SettingsError> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(without_byte_order_mark(pem)).collect();
    let all = all.ok().filter(|all| all.iter().any(|one| parse_x509_certificate(one).is_ok()));
    Ok(all.ok_or("holds no certificate in PEM, or a damaged one")?)
}

pub fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, SettingsError> {
    parse_certificates(&read(path)?).map_err(|error| error.at(path.display()))
}

/// A client certificate with its private key.
#[derive(Clone)]
pub struct ClientIdentity(pub(super) Arc<CertifiedKey>);

impl ClientIdentity {
    pub fn from_pem(certificates: &[u8], key: &[u8]) -> Result<Self, SettingsError> {
        let mut chain = Vec::new();
        for certificate in parse_certificates(certificates)? {
            if !chain.contains(&certificate) {
                chain.push(certificate);
            }
        }
        let key = PrivateKeyDer::from_pem_slice(without_byte_order_mark(key))
            .map_err(|_| "needs its private key, in PEM and without a passphrase")?;
        let key = any_supported_type(&key)
            .map_err(|_| "its key must be RSA with at least 2048 bits, ECDSA or Ed25519")?;
        // rustls's own comparison refuses the version 1 certificates that `openssl x509 -req` issues.
        let leaf = chain.first().and_then(|leaf| parse_x509_certificate(leaf).ok());
        if leaf.map(|(_, leaf)| leaf.tbs_certificate.subject_pki.raw) != key.public_key().as_deref() {
            return Err("the key does not belong to the first certificate".into());
        }
        Ok(Self(Arc::new(CertifiedKey::new(chain, key))))
    }
}

impl PartialEq for ClientIdentity {
    fn eq(&self, other: &Self) -> bool {
        self.0.cert == other.0.cert
    }
}

impl fmt::Debug for ClientIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientIdentity").finish_non_exhaustive()
    }
}

/// The SHA-256 fingerprint of a certificate, in lower-case hexadecimal.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Pin(String);

impl Pin {
    pub fn of(certificate: &CertificateDer<'_>) -> Self {
        Self(base16ct::lower::encode_string(digest(&SHA256, certificate).as_ref()))
    }

    pub(crate) fn parse_all(texts: &[String]) -> Result<Vec<Self>, SettingsError> {
        texts.iter().map(|text| Self::from_str(text).map_err(|error| error.at("pins"))).collect()
    }
}

impl FromStr for Pin {
    type Err = SettingsError;

    fn from_str(text: &str) -> Result<Self, SettingsError> {
        let text = text.trim().to_ascii_lowercase().replace([':', ' '], "");
        let digits = text.trim_start_matches("sha256").trim_start_matches("fingerprint=");
        if digits.len() != 64 || !digits.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(
                "give the 64 hexadecimal digits that `openssl x509 -noout -fingerprint -sha256` prints"
                    .into(),
            );
        }
        Ok(Self(digits.to_owned()))
    }
}

impl fmt::Display for Pin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sha256:{}", self.0)
    }
}
