//! Errors about keys and certificates. They tell the operator which file to check.

use std::io;
use std::path::PathBuf;

use only1mcp_text::TextError;

use super::identity::CertIdentity;

/// The reason why a key or certificate could not be created, read or replaced.
#[derive(Debug, thiserror::Error)]
pub enum PkiError {
    #[error("cannot read {}: {source}", path.display())]
    Read { path: PathBuf, source: io::Error },
    #[error(transparent)]
    Text(#[from] TextError),
    #[error(
        "the configuration says `name: {name}`, but {} is the certificate of {holder}: correct the name, or make a \
         certificate for it with `only1mcp pki node {name}`", certificate.display()
    )]
    OtherName { name: String, certificate: PathBuf, holder: CertIdentity },
    #[error(
        "peers will refuse the certificate {} under the authorities in {}: {why}. Configure the `ca.pem` of the directory \
         in which it was made, or make a new one there with `only1mcp pki node`", certificate.display(), ca.display()
    )]
    OtherAuthority { certificate: PathBuf, ca: PathBuf, why: String },
    #[error("cannot write {}: {source}", path.display())]
    Write { path: PathBuf, source: io::Error },
    #[error("{} already exists; --force replaces it, and its users then need the new one", path.display())]
    Exists { path: PathBuf },
    #[error("{}: {detail}", path.display())]
    BadFile { path: PathBuf, detail: String },
    #[error("cannot create the certificate: {source}")]
    Make { source: rcgen::Error },
    #[error("this is not a certificate: {detail}")]
    NotACertificate { detail: String },
    #[error("{name:?} is not a valid node name: {allowed}")]
    BadNodeName { name: String, allowed: &'static str },
    #[error("a validity of {days} days is not between 1 and {days_max}")]
    BadValidity { days: u32, days_max: u32 },
    #[error("no root in {} belongs to the key in {}", bundle.display(), key.display())]
    KeyWithoutRoot { bundle: PathBuf, key: PathBuf },
    #[error("a rotation was already started: {} exists; continue with `pki rotate switch`", path.display())]
    RotationStarted { path: PathBuf },
    #[error("no rotation was started: {} is missing; begin with `pki rotate start`", path.display())]
    RotationNotStarted { path: PathBuf },
    #[error("there is only one root, so none can be removed")]
    NothingToDrop,
    #[error("issued by a root that would be removed: {}; reissue them, or use --force", files.join(", "))]
    StillInUse { files: Vec<String> },
}

impl From<rcgen::Error> for PkiError {
    fn from(source: rcgen::Error) -> Self {
        PkiError::Make { source }
    }
}
