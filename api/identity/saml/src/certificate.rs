//! An X.509 certificate as a container for a public key. Its issuer is never checked.

use jiff::Timestamp;
use saml_rs::binding::base64_encode;
use x509_parser::public_key::PublicKey;

use crate::namespaces::DSIG;

const MODULUS_BYTES_MIN: usize = 2048 / 8;
/// P-256, P-384 and P-521. Source: RFC 5480, section 2.1.1.1.
const CURVES: [&str; 3] = ["1.2.840.10045.3.1.7", "1.3.132.0.34", "1.3.132.0.35"];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Certificate {
    pub der: Vec<u8>,
    /// The content of `subjectPublicKey`.
    pub public_key: Vec<u8>,
    pub from: Timestamp,
    pub until: Timestamp,
}

impl Certificate {
    /// Returns `None` unless the key is RSA with 2048 bits or more, or on a supported curve.
    pub fn parse(der: &[u8]) -> Option<Self> {
        let (_, parsed) = x509_parser::parse_x509_certificate(der).ok()?;
        let info = parsed.public_key();
        let is_strong = match info.parsed().ok()? {
            PublicKey::RSA(key) => key.modulus.len() >= MODULUS_BYTES_MIN,
            PublicKey::EC(_) => {
                CURVES.contains(&info.algorithm.parameters.as_ref()?.as_oid().ok()?.to_id_string().as_str())
            }
            _ => false,
        };
        let from = Timestamp::from_second(parsed.validity().not_before.timestamp()).ok()?;
        // The date that stands for "never" is a day later than the last `Timestamp`.
        let until = Timestamp::from_second(parsed.validity().not_after.timestamp()).unwrap_or(Timestamp::MAX);
        is_strong.then(|| Self {
            der: der.to_vec(),
            public_key: info.subject_public_key.data.to_vec(),
            from,
            until,
        })
    }

    /// The key in the signature library's form, if the library can load it.
    pub fn verification_key(&self) -> Option<bergshamra::Key> {
        saml_rs::crypto::keys::load_certificate(&base64_encode(&self.der)).ok()
    }

    /// The certificate as a `KeyInfo` element.
    pub fn key_info(&self) -> String {
        format!(
            r#"<KeyInfo xmlns="{DSIG}"><X509Data><X509Certificate>{}</X509Certificate></X509Data></KeyInfo>"#,
            base64_encode(&self.der)
        )
    }
}
