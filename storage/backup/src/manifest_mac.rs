//! The seal of a manifest, which proves who wrote it. The manifest's hash only detects rot: anybody who can write to
//! the place could raise the time in an old manifest, compute a new hash, and pass an old state off as the newest. So
//! in an encrypted place the hash is sealed with the place's keys and bound to the manifest's name.

use std::sync::Arc;

use only1mcp_domain::hex;
use only1mcp_domain::ids::Digest;
use only1mcp_storage::Encryptor;

/// The code of a manifest without a seal in an encrypted place.
pub const UNSEALED: &str = "MANIFEST_UNSEALED";

/// The state of a manifest's seal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ManifestMac {
    /// The seal was made with the place's keys for this manifest.
    Sound,
    /// There is a seal, but no keys were given to check it.
    Unchecked,
    /// The place is encrypted, but the manifest has no seal. An old version wrote it, or someone without the keys.
    Missing,
    /// The place is not encrypted.
    Plain,
}

impl ManifestMac {
    /// Returns the name that `list` and `verify` show.
    pub fn name(self) -> &'static str {
        match self {
            Self::Sound => "sealed",
            Self::Unchecked => "unchecked",
            Self::Missing => UNSEALED,
            Self::Plain => "plaintext",
        }
    }
}

/// The reason why a seal is refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ManifestMacError {
    #[error(
        "it was changed since it was written, or it was sealed with another key ring than that of the place \
         (MANIFEST_FORGED)"
    )]
    Forged,
    #[error("it was sealed, but the place has no key ring any more (KEY_RING_MISSING)")]
    NoRing,
}

/// The keys that seal the manifests of a place.
pub(crate) enum Seals {
    Keys(Arc<Encryptor>),
    /// The place is encrypted, but was opened without its keys.
    Unopened,
    None,
}

impl Seals {
    /// Seals the hash of the manifest at the path `file`; `None` if the place is not encrypted.
    pub(crate) fn make(&self, file: &str, sha3: &Digest) -> anyhow::Result<Option<String>> {
        let Self::Keys(keys) = self else { return Ok(None) };
        Ok(Some(hex::encode(&keys.encrypt_file(file, &sha3.0)?)))
    }

    pub(crate) fn check(
        &self,
        file: &str,
        sha3: &Digest,
        seal: Option<&str>,
    ) -> Result<ManifestMac, ManifestMacError> {
        match (self, seal) {
            (Self::None, None) => Ok(ManifestMac::Plain),
            (Self::None, Some(_)) => Err(ManifestMacError::NoRing),
            (Self::Keys(_) | Self::Unopened, None) => Ok(ManifestMac::Missing),
            (Self::Unopened, Some(_)) => Ok(ManifestMac::Unchecked),
            (Self::Keys(keys), Some(seal)) => {
                let opened = hex::decode(seal).and_then(|sealed| keys.open_file(file, &sealed).ok());
                if opened.is_some_and(|opened| opened == sha3.0) {
                    Ok(ManifestMac::Sound)
                } else {
                    Err(ManifestMacError::Forged)
                }
            }
        }
    }
}
