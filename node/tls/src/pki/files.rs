//! Keys and certificates on disk. Only the owner can read keys, and existing files are not overwritten by accident.
//! Each file is replaced as a whole, so that a node never reads half of one.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use only1mcp_storage::atomic_file::{self, AtomicFile, Temporary};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use zeroize::Zeroizing;

use super::authority::{Authority, Issued, key_matches_root};
use super::error::PkiError;

/// The trusted roots: one, or more during a rotation.
pub const CA_BUNDLE_FILE: &str = "ca.pem";
/// The key of the issuing root.
pub const CA_KEY_FILE: &str = "ca-key.pem";
/// The key of the root that issues after `pki rotate switch`.
pub const NEXT_KEY_FILE: &str = "ca-next-key.pem";

const PEM_BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const PEM_END: &str = "-----END CERTIFICATE-----";

/// One trusted root in the bundle.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Root {
    pub pem: String,
    pub der: CertificateDer<'static>,
}

/// What to do if a file already exists.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Overwrite {
    Refuse,
    Replace,
}

impl Overwrite {
    pub fn forced(force: bool) -> Self {
        if force { Overwrite::Replace } else { Overwrite::Refuse }
    }
}

/// The paths of a certificate and its key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CertificateFiles {
    pub certificate: PathBuf,
    pub key: PathBuf,
}

/// The directory of an authority, and by default also of the certificates that it issued.
#[derive(Clone, Debug)]
pub struct PkiDirectory {
    dir: PathBuf,
}

impl PkiDirectory {
    pub fn new(dir: impl Into<PathBuf>) -> Self {
        Self { dir: dir.into() }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Writes a new authority to this directory.
    /// Errors: `Exists` if a file exists and must not be replaced. Nothing is written then.
    pub fn save_authority(&self, root: &Issued, overwrite: Overwrite) -> Result<(), PkiError> {
        let (bundle, key) = (self.path(CA_BUNDLE_FILE), self.path(CA_KEY_FILE));
        refuse_existing(&[&bundle, &key], overwrite)?;
        make_directory(&self.dir)?;
        write_private(&key, &root.key_pem)?;
        write_public(&bundle, &root.certificate_pem)
    }

    /// Writes an issued certificate and its key to `dir`, as `NAME.pem` and `NAME-key.pem`.
    /// Errors: `Exists` if a file exists and must not be replaced. Nothing is written then.
    pub fn save_issued(
        dir: &Path,
        name: &str,
        issued: &Issued,
        overwrite: Overwrite,
    ) -> Result<CertificateFiles, PkiError> {
        let files = CertificateFiles {
            certificate: dir.join(format!("{name}.pem")),
            key: dir.join(format!("{name}-key.pem")),
        };
        refuse_existing(&[&files.certificate, &files.key], overwrite)?;
        make_directory(dir)?;
        write_private(&files.key, &issued.key_pem)?;
        write_public(&files.certificate, &issued.certificate_pem)?;
        Ok(files)
    }

    /// Returns the authority that currently issues certificates.
    pub fn authority(&self) -> Result<Authority, PkiError> {
        let key_pem = read_text(&self.path(CA_KEY_FILE))?;
        let root = self.issuing_root()?;
        Authority::from_root(&root.der, &key_pem)
    }

    /// Returns the root to which the key in `ca-key.pem` belongs.
    pub fn issuing_root(&self) -> Result<Root, PkiError> {
        self.root_for_key(CA_KEY_FILE)
    }

    /// Returns the root to which the key in `key_file` belongs.
    /// Errors: `KeyWithoutRoot`.
    pub fn root_for_key(&self, key_file: &str) -> Result<Root, PkiError> {
        let (bundle, key) = (self.path(CA_BUNDLE_FILE), self.path(key_file));
        let key_pem = read_text(&key)?;
        for root in self.roots()? {
            if key_matches_root(&root.der, &key_pem)? {
                return Ok(root);
            }
        }
        Err(PkiError::KeyWithoutRoot { bundle, key })
    }

    /// Returns all roots in the bundle.
    pub fn roots(&self) -> Result<Vec<Root>, PkiError> {
        let path = self.path(CA_BUNDLE_FILE);
        let text = read_text(&path)?;
        let bad = |detail: String| PkiError::BadFile { path: path.clone(), detail };
        let mut roots = Vec::new();
        for piece in text.split_inclusive(PEM_END) {
            let Some(from) = piece.find(PEM_BEGIN) else { continue };
            let pem = format!("{}\n", piece.get(from..).unwrap_or_default());
            let der =
                CertificateDer::from_pem_slice(pem.as_bytes()).map_err(|error| bad(error.to_string()))?;
            roots.push(Root { pem, der });
        }
        if roots.is_empty() {
            return Err(bad("holds no certificate".to_owned()));
        }
        Ok(roots)
    }
}

/// Returns the certificates of a PEM file, in their order.
/// Errors: `BadFile` if it contains none.
pub fn certificates_in(path: &Path) -> Result<Vec<CertificateDer<'static>>, PkiError> {
    let text = read_text(path)?;
    let bad = |detail: String| PkiError::BadFile { path: path.to_path_buf(), detail };
    let found: Vec<_> = CertificateDer::pem_slice_iter(text.as_bytes())
        .collect::<Result<_, _>>()
        .map_err(|error| bad(error.to_string()))?;
    if found.is_empty() {
        return Err(bad("holds no certificate".to_owned()));
    }
    Ok(found)
}

fn read_text(path: &Path) -> Result<Zeroizing<String>, PkiError> {
    Ok(only1mcp_text::read_pem(path)?)
}

pub fn refuse_existing(paths: &[&Path], overwrite: Overwrite) -> Result<(), PkiError> {
    match paths.iter().find(|path| path.exists()) {
        Some(path) if overwrite == Overwrite::Refuse => Err(PkiError::Exists { path: path.to_path_buf() }),
        _ => Ok(()),
    }
}

/// Writes a file that only its owner may read.
pub fn write_private(path: &Path, text: &str) -> Result<(), PkiError> {
    replace(path, text, 0o600).map_err(|source| PkiError::Write { path: path.to_path_buf(), source })
}

/// Writes a file that anyone may read.
pub fn write_public(path: &Path, text: &str) -> Result<(), PkiError> {
    replace(path, text, 0o644).map_err(|source| PkiError::Write { path: path.to_path_buf(), source })
}

/// Renames a file, which must exist.
pub fn rename(from: &Path, to: &Path) -> Result<(), PkiError> {
    atomic_file::rename(from, to).map_err(|source| PkiError::Write { path: to.to_path_buf(), source })
}

fn make_directory(dir: &Path) -> Result<(), PkiError> {
    fs::create_dir_all(dir).map_err(|source| PkiError::Write { path: dir.to_path_buf(), source })
}

fn replace(path: &Path, text: &str, mode: u32) -> io::Result<()> {
    let temporary = Temporary::Fixed(path.with_added_extension("new"));
    AtomicFile::with_mode(path, mode).replace(temporary, text.as_bytes())
}
