//! Checks a pack without a server: its manifest is in the audit chain, and its files are those of the manifest.

use std::collections::BTreeSet;
use std::io::{self, BufRead, Read as _};

use only1mcp_domain::activity::{PACK_ACTION, PACK_RESOURCE};
use only1mcp_domain::audit::{AuditEvent, EventKind};
use only1mcp_domain::hex;
use only1mcp_proofs::{Bundle, ProofError, Proven, Trust, VerifierKey};
use sha2::{Digest as _, Sha256};

use crate::manifest::{MANIFEST_FILE, Manifest, PACK_FORMAT, PROOF_FILE, sha256};

/// Limits what a forged manifest or proof can cost.
const TEXT_BYTES_MAX: u64 = 16 << 20;

/// The directory of a pack.
pub trait PackFiles {
    fn names(&self) -> BTreeSet<String>;

    /// It is called only with one of the names.
    fn open(&self, name: &str) -> io::Result<Box<dyn BufRead + '_>>;
}

/// A pack whose manifest and proof were read. Nothing in them can be trusted before [`Pack::verify`].
pub struct Pack<'f> {
    pub manifest: Manifest,
    pub(crate) files: &'f dyn PackFiles,
    manifest_sha256: String,
    proof: Bundle,
}

pub(crate) fn edited(detail: impl Into<String>) -> ProofError {
    ProofError::new("PACK_EDITED", detail)
}

pub(crate) fn unreadable(name: &str, error: impl std::fmt::Display) -> ProofError {
    ProofError::new("MALFORMED", format!("cannot read {name}: {error}"))
}

/// Whether the event names a manifest with this hash. `None` if it is not the export of a pack: requests can put any text
/// into other events.
fn signs(event: &AuditEvent, manifest_sha256: &str) -> Option<bool> {
    let is_pack = event.kind == EventKind::AuditLogExport
        && event.action == PACK_ACTION
        && event.resource.kind == PACK_RESOURCE;
    is_pack.then(|| event.resource.id == manifest_sha256)
}

impl<'f> Pack<'f> {
    /// Errors: `NOT_A_PACK`, `MALFORMED`.
    pub fn open(files: &'f dyn PackFiles) -> Result<Self, ProofError> {
        let read = |name: &str| {
            if !files.names().contains(name) {
                return Err(ProofError::new("NOT_A_PACK", format!("the directory has no {name}")));
            }
            let mut text = String::new();
            let read = files.open(name).and_then(|file| file.take(TEXT_BYTES_MAX).read_to_string(&mut text));
            read.map(|_| text).map_err(|error| unreadable(name, error))
        };
        let text = read(MANIFEST_FILE)?;
        let manifest: Manifest =
            serde_json::from_str(&text).map_err(|error| unreadable(MANIFEST_FILE, error))?;
        if manifest.format != PACK_FORMAT {
            return Err(unreadable(
                MANIFEST_FILE,
                format!("the format is {:?}, not {PACK_FORMAT}", manifest.format),
            ));
        }
        let proof = Bundle::parse(&read(PROOF_FILE)?)?;
        Ok(Self { manifest, files, manifest_sha256: sha256(text.as_bytes()), proof })
    }

    /// Returns the checkpoints that an export must agree with before rows are recomputed from it. Then it is of the same
    /// chain, and lacks no event that is older than the pack.
    pub fn checkpoints(&self) -> [String; 2] {
        [self.manifest.checkpoint.clone(), self.proof.checkpoint.clone()]
    }

    /// Checks that a majority of the trusted signers has signed the manifest's event, and that the files are unchanged.
    /// Errors: those of [`Bundle::verify`], then `NOT_A_PACK`, `PACK_EDITED` and `NOT_COVERED`.
    pub fn verify(&self, trust: &impl Trust, witnesses: &[VerifierKey]) -> Result<Proven, ProofError> {
        let proven = self.proof.verify(trust, witnesses, None)?;
        let event = proven.event.as_ref();
        match event.and_then(|event| signs(event, &self.manifest_sha256)) {
            None => {
                return Err(ProofError::new(
                    "NOT_A_PACK",
                    format!("event {} did not export a pack", proven.index),
                ));
            }
            Some(false) => {
                return Err(edited(format!(
                    "{MANIFEST_FILE} is not the one that event {} names",
                    proven.index
                )));
            }
            Some(true) => {}
        }
        if event.is_some_and(|event| event.log_time.0 < self.manifest.created_ms) {
            return Err(edited("the manifest is newer than its own event"));
        }
        if trust.check(&self.manifest.checkpoint)?.checkpoint.tree.size < self.manifest.last_index {
            return Err(ProofError::new(
                "NOT_COVERED",
                "the manifest's checkpoint ends before the last event of the period",
            ));
        }
        self.check_files()?;
        Ok(proven)
    }

    fn check_files(&self) -> Result<(), ProofError> {
        let mut unlisted = self.files.names();
        unlisted.retain(|name| name != MANIFEST_FILE && name != PROOF_FILE);
        for file in &self.manifest.files {
            let name = &file.name;
            if !unlisted.remove(name) {
                return Err(edited(format!("{name} is missing")));
            }
            if self.files.open(name).and_then(hash).map_err(|error| unreadable(name, error))? != file.sha256 {
                return Err(edited(format!(
                    "{name} was changed. Saving it from another program also changes it"
                )));
            }
        }
        unlisted
            .first()
            .map_or(Ok(()), |name| Err(edited(format!("{name} was added: the manifest does not list it"))))
    }
}

fn hash(mut file: impl BufRead) -> io::Result<String> {
    let mut hasher = Sha256::new();
    loop {
        let bytes = file.fill_buf()?;
        let length = bytes.len();
        if length == 0 {
            return Ok(hex::encode(&hasher.finalize()));
        }
        hasher.update(bytes);
        file.consume(length);
    }
}
