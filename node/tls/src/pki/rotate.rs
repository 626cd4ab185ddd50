//! Replaces the root while the cluster runs, in three steps. It is safe to stop after each of them.
//!
//! `start` creates the new root and adds it to the bundle. The operator gives the bundle to every node, which then
//! trusts both roots. `switch` makes the new root issue. The operator reissues each certificate, and nodes reload them.
//! `finish` removes the old root.

use std::fs;
use std::path::Path;

use super::authority::{Authority, Validity};
use super::error::PkiError;
use super::files::{
    CA_BUNDLE_FILE, CA_KEY_FILE, NEXT_KEY_FILE, Overwrite, PkiDirectory, Root, certificates_in,
    refuse_existing, rename, write_private, write_public,
};

impl PkiDirectory {
    /// Creates the new root and adds it to the trusted ones.
    /// Errors: `RotationStarted` if a rotation has already begun.
    pub fn rotate_start(&self, validity: Validity) -> Result<(), PkiError> {
        let next_key = self.path(NEXT_KEY_FILE);
        if refuse_existing(&[&next_key], Overwrite::Refuse).is_err() {
            return Err(PkiError::RotationStarted { path: next_key });
        }
        // Checks that the key belongs to the bundle before anything is written.
        self.issuing_root()?;
        let mut roots = self.roots()?;
        let next = Authority::create(validity)?;
        // The key is written first. A root without its key could never issue, but a key without its root does no harm.
        write_private(&next_key, &next.key_pem)?;
        let text: String = roots.drain(..).map(|root| root.pem).chain([next.certificate_pem]).collect();
        write_public(&self.path(CA_BUNDLE_FILE), &text)
    }

    /// Makes the new root issue. Both roots stay trusted.
    /// Errors: `RotationNotStarted`, or `KeyWithoutRoot` if the bundle does not contain the new root.
    pub fn rotate_switch(&self) -> Result<(), PkiError> {
        let next_key = self.path(NEXT_KEY_FILE);
        if !next_key.exists() {
            return Err(PkiError::RotationNotStarted { path: next_key });
        }
        self.root_for_key(NEXT_KEY_FILE)?;
        // The old key is replaced, because it must not issue anymore certificates.
        rename(&next_key, &self.path(CA_KEY_FILE))
    }

    /// Removes all roots but the issuing one from the trusted ones.
    /// Errors: `NothingToDrop`, or `RotationStarted` before the switch. `StillInUse` if a certificate in this directory
    /// was issued by another root, unless `force` is set.
    pub fn rotate_finish(&self, force: bool) -> Result<(), PkiError> {
        let next_key = self.path(NEXT_KEY_FILE);
        if next_key.exists() {
            return Err(PkiError::RotationStarted { path: next_key });
        }
        let issuing = self.issuing_root()?;
        if self.roots()?.len() == 1 {
            return Err(PkiError::NothingToDrop);
        }
        let files = self.certificates_of_other_roots(&issuing)?;
        if !files.is_empty() && !force {
            return Err(PkiError::StillInUse { files });
        }
        write_public(&self.path(CA_BUNDLE_FILE), &issuing.pem)
    }

    /// Returns the names of the certificate files in this directory that another root issued.
    fn certificates_of_other_roots(&self, issuing: &Root) -> Result<Vec<String>, PkiError> {
        let subject = distinguished_names(&issuing.der)?.subject;
        let listed = fs::read_dir(self.dir())
            .map_err(|source| PkiError::Read { path: self.dir().to_path_buf(), source })?;
        let mut others = Vec::new();
        for entry in listed.flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if name == CA_BUNDLE_FILE || !is_certificate_file(&entry.path(), &name) {
                continue;
            }
            if let Some(leaf) = certificates_in(&entry.path())?.first()
                && distinguished_names(leaf)?.issuer != subject
            {
                others.push(name);
            }
        }
        others.sort();
        Ok(others)
    }
}

fn is_certificate_file(path: &Path, name: &str) -> bool {
    path.extension().is_some_and(|extension| extension == "pem") && !name.ends_with("-key.pem")
}

struct Names {
    subject: Vec<u8>,
    issuer: Vec<u8>,
}

fn distinguished_names(der: &[u8]) -> Result<Names, PkiError> {
    use x509_parser::prelude::FromDer as _;
    let (_, certificate) = x509_parser::certificate::X509Certificate::from_der(der)
        .map_err(|error| PkiError::NotACertificate { detail: error.to_string() })?;
    let tbs = &certificate.tbs_certificate;
    Ok(Names { subject: tbs.subject.as_raw().to_vec(), issuer: tbs.issuer.as_raw().to_vec() })
}
