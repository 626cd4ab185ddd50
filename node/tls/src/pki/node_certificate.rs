//! Checks that peers will accept a node's certificate: that it has the node's name and was issued by their authority.

use std::path::Path;
use std::time::Duration;

use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, Error, RootCertStore};
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer as _;

use super::error::PkiError;
use super::files::certificates_in;
use super::identity::CertIdentity;

/// Checks a node's certificate. Its expiry is not checked here.
/// Errors: `OtherName` and `OtherAuthority`. In both cases peers would refuse the node, and it would wait for them
/// forever.
pub fn check_node_certificate(name: &str, certificate: &Path, ca: &Path) -> Result<(), PkiError> {
    let chain = certificates_in(certificate)?;
    let (leaf, intermediates) =
        chain.split_first().ok_or_else(|| PkiError::NotACertificate { detail: "it is empty".to_owned() })?;
    let holder = CertIdentity::of_der(leaf)?;
    if holder != (CertIdentity::Node { name: name.to_owned() }) {
        return Err(PkiError::OtherName {
            name: name.to_owned(),
            certificate: certificate.to_owned(),
            holder,
        });
    }
    let mut roots = RootCertStore::empty();
    for root in certificates_in(ca)? {
        roots
            .add(root)
            .map_err(|error| PkiError::BadFile { path: ca.to_owned(), detail: error.to_string() })?;
    }
    let verified = ParsedCertificate::try_from(leaf).and_then(|parsed| {
        let algorithms = default_provider().signature_verification_algorithms;
        verify_server_cert_signed_by_trust_anchor(
            &parsed,
            &roots,
            intermediates,
            valid_at(leaf)?,
            algorithms.all,
        )
    });
    verified.map_err(|error| PkiError::OtherAuthority {
        certificate: certificate.to_owned(),
        ca: ca.to_owned(),
        why: match error {
            Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
                "it was issued by another authority".to_owned()
            }
            other => other.to_string(),
        },
    })
}

/// Returns a time at which the certificate is valid, so that the check of its issuer does not depend on today's date.
fn valid_at(leaf: &CertificateDer<'_>) -> Result<UnixTime, Error> {
    let from_ms =
        valid_from_ms(leaf).map_err(|_| Error::InvalidCertificate(CertificateError::BadEncoding))?;
    Ok(UnixTime::since_unix_epoch(Duration::from_millis(from_ms.saturating_add(1_000))))
}

/// Returns when the cluster's authority issued the certificate, rounded down to a second.
/// Errors: `NotACertificate`.
pub fn issued_at_ms(der: &[u8]) -> Result<u64, PkiError> {
    Ok(valid_from_ms(der)?.saturating_add(super::authority::BACKDATED_S * 1_000))
}

/// Returns the time from which the certificate is valid.
/// Units: milliseconds since the Unix epoch.
/// Errors: `NotACertificate`.
pub fn valid_from_ms(der: &[u8]) -> Result<u64, PkiError> {
    let (_, parsed) = X509Certificate::from_der(der)
        .map_err(|error| PkiError::NotACertificate { detail: error.to_string() })?;
    let seconds = u64::try_from(parsed.validity().not_before.timestamp()).unwrap_or_default();
    Ok(seconds.saturating_mul(1_000))
}
