//! A CA derived from a secret. Nodes that share the secret issue their own certificates, so none need to be
//! distributed.

use std::path::Path;

use aws_lc_rs::hmac;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair};
use only1mcp_domain::ids::Digest;
use only1mcp_domain::time::TimestampMs;
use rcgen::KeyPair;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use zeroize::Zeroizing;

use super::authority::{Authority, Issued, NodeSubject, VALID_DAYS_MAX, Validity};
use super::error::PkiError;
use super::files::{CA_BUNDLE_FILE, Overwrite, PkiDirectory, write_public};
use crate::host::HostEntropy;

/// Any handshake enables offline guessing, so the secret must be long and random.
const SECRET_CHARS_MIN: usize = 32;
/// The old and the new secret, during a rotation.
const SECRETS_MAX: usize = 2;
const CERTIFICATE_DAYS: u32 = 365;
/// The DER prefix and suffix around the 32 bytes of a P-256 key.
/// Source: RFC 5915.
const KEY_DER: [&[u8]; 2] =
    [b"\x30\x31\x02\x01\x01\x04\x20", b"\xa0\x0a\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07"];

/// The CAs derived from a file with one secret per line. The first issues, and all are trusted.
pub struct JoinSecret {
    authority: Authority,
    roots_pem: String,
}

impl JoinSecret {
    pub(super) fn generate() -> String {
        Digest(HostEntropy.bytes()).to_string()
    }

    /// Errors: the file cannot be read, or holds no secret, a short one, or too many.
    pub fn read(path: &Path, now: TimestampMs) -> Result<Self, PkiError> {
        let text = only1mcp_text::read(path)?;
        let bad = |why: &str| PkiError::BadFile {
            path: path.to_owned(),
            detail: format!("{why}: `only1mcp pki secret` makes one"),
        };
        let secrets: Vec<&str> = text.split_whitespace().collect();
        if secrets.len() > SECRETS_MAX || secrets.iter().any(|secret| secret.len() < SECRET_CHARS_MIN) {
            return Err(bad("must hold one or two join secrets of at least 32 characters"));
        }
        let root = |secret| {
            Authority::root_of(
                &key_of(secret).ok_or_else(|| bad("cannot be used to derive a key"))?,
                Validity::new(now, VALID_DAYS_MAX)?.without_start(),
            )
        };
        let roots: Vec<Issued> = secrets.into_iter().map(root).collect::<Result<_, _>>()?;
        let first = roots.first().ok_or_else(|| bad("holds no join secret"))?;
        let der = CertificateDer::from_pem_slice(first.certificate_pem.as_bytes())
            .map_err(|_| bad("cannot be used to derive a root certificate"))?;
        let authority = Authority::from_root(&der, &first.key_pem)?;
        Ok(Self { authority, roots_pem: roots.iter().map(|root| root.certificate_pem.as_str()).collect() })
    }

    /// Writes `ca.pem`, `node.pem` and `node-key.pem`. The authority's key is never written.
    pub fn certify(&self, subject: &NodeSubject, dir: &Path, now: TimestampMs) -> Result<(), PkiError> {
        let issued =
            self.authority.issue_node(subject, Validity::new(now, CERTIFICATE_DAYS)?.without_start())?;
        PkiDirectory::save_issued(dir, "node", &issued, Overwrite::Replace)?;
        write_public(&dir.join(CA_BUNDLE_FILE), &self.roots_pem)
    }
}

fn key_of(secret: &str) -> Option<KeyPair> {
    let scalar = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()), b"only1mcp authority 1");
    let der = Zeroizing::new(KEY_DER.join(scalar.as_ref()));
    let key = EcdsaKeyPair::from_private_key_der(&ECDSA_P256_SHA256_ASN1_SIGNING, &der).ok()?;
    KeyPair::try_from(key.to_pkcs8v1().ok()?.as_ref()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pki::check_node_certificate;

    #[test]
    fn a_certificate_from_a_clock_that_is_ahead_is_valid_today() {
        let directory = tempfile::tempdir().unwrap();
        let (path, ahead) = (|name: &str| directory.path().join(name), TimestampMs(2_500_000_000_000));
        std::fs::write(path("secret"), JoinSecret::generate()).unwrap();
        let subject = NodeSubject { name: "n".to_owned(), dns: Vec::new(), ips: Vec::new() };
        JoinSecret::read(&path("secret"), ahead).unwrap().certify(&subject, &path("pki"), ahead).unwrap();
        for file in ["pki/node.pem", "pki/ca.pem"] {
            let der = CertificateDer::from_pem_slice(&std::fs::read(path(file)).unwrap()).unwrap();
            assert!(crate::pki::valid_from_ms(&der).unwrap() < 1_000_000_000_000, "{file}");
        }
    }

    #[test]
    fn nodes_trust_each_other_if_they_share_a_secret() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| directory.path().join(name);
        let certify = |dir: &str, text: &str| {
            let now = TimestampMs(1_800_000_000_000);
            std::fs::write(path("secret"), text).unwrap();
            let subject = NodeSubject { name: "n".to_owned(), dns: Vec::new(), ips: Vec::new() };
            JoinSecret::read(&path("secret"), now)?.certify(&subject, &path(dir), now)
        };
        let trusts = |a: &str, b: &str| {
            check_node_certificate("n", &path(b).join("node.pem"), &path(a).join("ca.pem")).is_ok()
        };
        let (old, new) = ("x".repeat(SECRET_CHARS_MIN), JoinSecret::generate());
        certify("old", &old).unwrap();
        certify("new", &new).unwrap();
        certify("both", &format!("\u{feff}{old}\r\n{new}\r\n")).unwrap();
        assert!(trusts("old", "both") && trusts("both", "old") && trusts("both", "new"));
        assert!(!trusts("old", "new") && !trusts("new", "both"));
        for bad in ["", &old[1..], &format!("{old} {old} {old}")] {
            assert!(certify("bad", bad).unwrap_err().to_string().contains("pki secret"));
        }
    }
}
