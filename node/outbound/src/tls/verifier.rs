//! Decides whether a server's certificate is trusted: by pins, by being trusted itself, or by a chain to a root.

use std::sync::{Arc, LazyLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, OtherError, RootCertStore, SignatureScheme};
use x509_parser::parse_x509_certificate;

use crate::{Cause, Pin};

pub(super) static PROVIDER: LazyLock<Arc<CryptoProvider>> =
    LazyLock::new(|| rustls::crypto::aws_lc_rs::default_provider().into());

#[derive(Debug)]
pub(crate) struct Roots {
    pub(crate) certificates: Vec<CertificateDer<'static>>,
    store: RootCertStore,
}

impl Roots {
    pub(crate) fn new(certificates: Vec<CertificateDer<'static>>) -> Self {
        let mut store = RootCertStore::empty();
        // A bundle may hold certificates that rustls does not accept.
        store.add_parsable_certificates(certificates.iter().cloned());
        Self { certificates, store }
    }

    /// The system's roots, or those of `SSL_CERT_FILE` and `SSL_CERT_DIR`. They are read once.
    pub(crate) fn system() -> &'static Self {
        static SYSTEM: LazyLock<Roots> = LazyLock::new(|| {
            let native = rustls_native_certs::load_native_certs();
            for error in native.errors {
                tracing::warn!(%error, "some of the system's certificates cannot be read");
            }
            if native.certs.is_empty() {
                tracing::warn!("the system has no trusted certificate authorities");
            }
            Roots::new(native.certs)
        });
        &SYSTEM
    }
}

impl PartialEq for Roots {
    fn eq(&self, other: &Self) -> bool {
        self.certificates == other.certificates
    }
}

#[derive(PartialEq, Debug)]
pub(super) struct Verifier {
    /// In addition to the system's.
    pub(super) roots: Vec<Arc<Roots>>,
    /// The operator's and the record's. Each list that is not empty must match.
    pub(super) pins: [Vec<Pin>; 2],
}

impl Verifier {
    fn verify_issuer(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let all = || self.roots.iter().map(|roots| &**roots).chain([Roots::system()]);
        let fields = || {
            parse_x509_certificate(leaf).map(|(_, fields)| fields).map_err(|_| CertificateError::BadEncoding)
        };
        // `openssl req -x509` marks a certificate as a CA, which path validation refuses for a server.
        if all().any(|roots| roots.certificates.contains(leaf)) {
            let validity = fields()?.tbs_certificate.validity;
            return match i64::try_from(now.as_secs()).unwrap_or(i64::MAX) {
                now if now < validity.not_before.timestamp() => Err(CertificateError::NotValidYet.into()),
                now if now > validity.not_after.timestamp() => Err(CertificateError::Expired.into()),
                _ => Ok(()),
            };
        }
        let (parsed, algorithms) =
            (ParsedCertificate::try_from(leaf)?, PROVIDER.signature_verification_algorithms.all);
        let mut error = CertificateError::UnknownIssuer.into();
        for roots in all() {
            match verify_server_cert_signed_by_trust_anchor(
                &parsed,
                &roots.store,
                intermediates,
                now,
                algorithms,
            ) {
                Ok(()) => return Ok(()),
                Err(Error::InvalidCertificate(CertificateError::UnknownIssuer)) => {}
                Err(other) => error = other,
            }
        }
        Err(if fields()?.is_ca() { refused(Cause::SelfSigned) } else { error })
    }
}

fn refused(cause: Cause) -> Error {
    CertificateError::Other(OtherError(Arc::new(cause))).into()
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.pins.iter().all(Vec::is_empty) {
            self.verify_issuer(leaf, intermediates, now)?;
            verify_server_name(&ParsedCertificate::try_from(leaf)?, name)?;
        } else {
            let seen = Pin::of(leaf);
            if !self.pins.iter().all(|pins| pins.is_empty() || pins.contains(&seen)) {
                return Err(refused(Cause::PinMismatch(seen)));
            }
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, leaf, signature, &PROVIDER.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, leaf, signature, &PROVIDER.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        PROVIDER.signature_verification_algorithms.supported_schemes()
    }
}
