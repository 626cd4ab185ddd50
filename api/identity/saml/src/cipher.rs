//! The supported algorithms of XML Encryption 1.1, sections 5.2 and 5.5.

use aws_lc_rs::cipher::{self, DecryptingKey, DecryptionContext, UnboundCipherKey};
use aws_lc_rs::rsa::{self, OaepAlgorithm};
use aws_lc_rs::{aead, iv};
use bergshamra::core::algorithm::{SHA1, SHA256, SHA384, SHA512};

use crate::error::{SamlError, refused};
use crate::xml::{Node, only};

const OAEP_MGF1P: &str = "http://www.w3.org/2001/04/xmlenc#rsa-oaep-mgf1p";
const OAEP: &str = "http://www.w3.org/2009/xmlenc11#rsa-oaep";
const MGF1: &str = "http://www.w3.org/2009/xmlenc11#mgf1";
const BLOCK_BYTES: usize = 16;
/// In order of preference.
static CIPHERS: [(&str, Cipher); 6] = [
    ("http://www.w3.org/2009/xmlenc11#aes256-gcm", Cipher::Gcm(&aead::AES_256_GCM)),
    ("http://www.w3.org/2009/xmlenc11#aes192-gcm", Cipher::Gcm(&aead::AES_192_GCM)),
    ("http://www.w3.org/2009/xmlenc11#aes128-gcm", Cipher::Gcm(&aead::AES_128_GCM)),
    ("http://www.w3.org/2001/04/xmlenc#aes256-cbc", Cipher::Cbc(&cipher::AES_256)),
    ("http://www.w3.org/2001/04/xmlenc#aes192-cbc", Cipher::Cbc(&cipher::AES_192)),
    ("http://www.w3.org/2001/04/xmlenc#aes128-cbc", Cipher::Cbc(&cipher::AES_128)),
];

#[derive(Clone, Copy)]
pub(crate) enum Cipher {
    Gcm(&'static aead::Algorithm),
    Cbc(&'static cipher::Algorithm),
}

/// What the service's metadata lists.
pub(crate) fn advertised_algorithms() -> impl Iterator<Item = &'static str> {
    CIPHERS.iter().map(|(uri, _)| *uri).chain([OAEP_MGF1P, OAEP])
}

impl Cipher {
    pub fn of(encrypted_data: &Node) -> Result<Self, SamlError> {
        let named = algorithm(encrypted_data, &["EncryptionMethod"]);
        let found = CIPHERS.iter().find(|(uri, _)| named == Some(uri)).map(|(_, cipher)| *cipher);
        found.ok_or_else(|| {
            refused("the encryption algorithm is not supported; at the provider, choose AES-GCM or AES-CBC")
        })
    }

    /// Shape: `data` is the initialization vector, then the ciphertext.
    pub fn decrypt(self, key: &[u8], data: &[u8]) -> Option<Vec<u8>> {
        match self {
            Self::Gcm(algorithm) => {
                let (nonce, ciphertext) = data.split_first_chunk::<{ aead::NONCE_LEN }>()?;
                let key = aead::LessSafeKey::new(aead::UnboundKey::new(algorithm, key).ok()?);
                let (nonce, mut buffer) = (aead::Nonce::assume_unique_for_key(*nonce), ciphertext.to_vec());
                Some(key.open_in_place(nonce, aead::Aad::empty(), &mut buffer).ok()?.to_vec())
            }
            Self::Cbc(algorithm) => {
                let (vector, ciphertext) = data.split_first_chunk::<BLOCK_BYTES>()?;
                let key = DecryptingKey::cbc(UnboundCipherKey::new(algorithm, key).ok()?).ok()?;
                let mut buffer = ciphertext.to_vec();
                key.decrypt(&mut buffer, DecryptionContext::Iv128(iv::FixedLength::from(*vector))).ok()?;
                // Unlike in PKCS#7, only the last byte of the padding is defined.
                let padding = Some(usize::from(*buffer.last()?)).filter(|n| (1..=BLOCK_BYTES).contains(n))?;
                buffer.truncate(buffer.len().checked_sub(padding)?);
                Some(buffer)
            }
        }
    }
}

/// The RSA-OAEP variant of an `EncryptedKey`. PKCS#1 v1.5 is refused because it is a padding oracle for the RSA key.
pub(crate) fn key_transport(encrypted_key: &Node) -> Result<&'static OaepAlgorithm, SamlError> {
    let mask = match algorithm(encrypted_key, &["EncryptionMethod"]) {
        Some(OAEP_MGF1P) => Some("sha1"),
        Some(OAEP) => algorithm(encrypted_key, &["EncryptionMethod", "MGF"])
            .map_or(Some("sha1"), |uri| uri.strip_prefix(MGF1)),
        _ => {
            return Err(refused(
                "the key transport is RSA PKCS#1 v1.5 or another unsupported algorithm; at the provider, \
                 choose RSA-OAEP",
            ));
        }
    };
    // aws-lc uses one hash function for both purposes.
    match (algorithm(encrypted_key, &["EncryptionMethod", "DigestMethod"]).unwrap_or(SHA1), mask) {
        (SHA1, Some("sha1")) => Ok(&rsa::OAEP_SHA1_MGF1SHA1),
        (SHA256, Some("sha256")) => Ok(&rsa::OAEP_SHA256_MGF1SHA256),
        (SHA384 | "http://www.w3.org/2001/04/xmlenc#sha384", Some("sha384")) => {
            Ok(&rsa::OAEP_SHA384_MGF1SHA384)
        }
        (SHA512, Some("sha512")) => Ok(&rsa::OAEP_SHA512_MGF1SHA512),
        _ => Err(refused(
            "these RSA-OAEP parameters are not supported; at the provider, choose the same hash function for the \
             digest and for the mask generation function",
        )),
    }
}

fn algorithm<'n>(node: &'n Node, path: &[&str]) -> Option<&'n str> {
    only(node, path)?.attr("Algorithm")
}
