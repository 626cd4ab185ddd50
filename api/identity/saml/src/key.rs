//! The service's own RSA key pair. Every private-key operation runs in aws-lc.

use std::fmt;

use aws_lc_rs::encoding::{AsDer, Pkcs8V1Der};
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::{KeyPair, OaepAlgorithm, OaepPrivateDecryptingKey, PrivateDecryptingKey};
use aws_lc_rs::signature::{KeyPair as _, RSA_PKCS1_SHA256};

use crate::certificate::Certificate;
use crate::error::{SamlError, unusable};
use crate::xml;

/// A private key and its certificate, for decrypting assertions and signing requests.
pub struct ServiceKey {
    pub(crate) certificate: Certificate,
    signing: KeyPair,
    decrypting: OaepPrivateDecryptingKey,
}

impl ServiceKey {
    /// Parses PEM text with an unencrypted RSA key of 2048 to 8192 bits (PKCS#8 or PKCS#1) and its certificate, in any
    /// order. Other certificates are ignored.
    pub fn parse(pem: &str) -> Result<Self, SamlError> {
        let pkcs8 = blocks(pem, "PRIVATE KEY").filter_map(|der| KeyPair::from_pkcs8(&der).ok());
        let pkcs1 = blocks(pem, "RSA PRIVATE KEY").filter_map(|der| KeyPair::from_der(&der).ok());
        let invalid =
            || unusable("the service key has no unencrypted RSA private key of 2048 to 8192 bits in PEM");
        let signing = pkcs8.chain(pkcs1).next().ok_or_else(invalid)?;
        let certificate = blocks(pem, "CERTIFICATE")
            .filter_map(|der| Certificate::parse(&der))
            .find(|certificate| certificate.public_key == signing.public_key().as_ref())
            .ok_or_else(|| unusable("the service key has no certificate that matches its private key"))?;
        let decrypting = AsDer::<Pkcs8V1Der<'static>>::as_der(&signing)
            .ok()
            .and_then(|der| PrivateDecryptingKey::from_pkcs8(der.as_ref()).ok())
            .and_then(|key| OaepPrivateDecryptingKey::new(key).ok())
            .ok_or_else(invalid)?;
        Ok(Self { certificate, signing, decrypting })
    }

    /// Returns an RSA-SHA256 signature.
    pub(crate) fn sign(&self, message: &[u8]) -> Result<Vec<u8>, SamlError> {
        let mut signature = vec![0; self.signing.public_modulus_len()];
        self.signing
            .sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), message, &mut signature)
            .map_err(|_| unusable("the service key cannot sign"))?;
        Ok(signature)
    }

    /// Decrypts a content key with RSA-OAEP.
    pub(crate) fn decrypt(
        &self,
        algorithm: &'static OaepAlgorithm,
        ciphertext: &[u8],
        label: &[u8],
    ) -> Option<Vec<u8>> {
        let mut output = vec![0; self.decrypting.min_output_size()];
        let label = Some(label).filter(|label| !label.is_empty());
        self.decrypting.decrypt(algorithm, ciphertext, &mut output, label).ok().map(|key| key.to_vec())
    }
}

impl fmt::Debug for ServiceKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ServiceKey").finish_non_exhaustive()
    }
}

/// The decoded PEM blocks with this label. Indentation and line lengths do not matter.
fn blocks<'p>(pem: &'p str, label: &'p str) -> impl Iterator<Item = Vec<u8>> + 'p {
    pem.split("-----BEGIN ").skip(1).filter_map(move |block| {
        xml::decoded(block.strip_prefix(label)?.strip_prefix("-----")?.split_once("-----END ")?.0)
    })
}
