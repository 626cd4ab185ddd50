//! Reads and writes objects: files that are compressed, and encrypted under a key that all members have.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::state::Cluster;
use only1mcp_storage::Key32;
use only1mcp_storage::archive::{Archive, ArchiveError};
use only1mcp_storage::object::{pack, unpack};
use sha3::{Digest as _, Sha3_256};

use crate::handle::Handle;
use crate::trail::ArchiveProblem;

/// Separates the archive's key from other keys that are derived from the same secret.
const KEY_LABEL: &[u8] = b"only1mcp archive key 1";

/// Returns the key for the files of the segment that ends with the event `last`. Keys survive a restore, so a restored
/// cluster can read the archive.
pub fn archive_key(cluster: &Cluster, last: AuditIndex) -> Key32 {
    if let Some(rotated) = cluster.rotated_archive_key(last) {
        return Key32::take(&mut rotated.clone().0);
    }
    let mut key =
        Sha3_256::new().chain_update(KEY_LABEL).chain_update(cluster.key_hash_key.0).finalize().into();
    Key32::take(&mut key)
}

/// A failed request, with the cause for the node's log.
#[derive(Debug, thiserror::Error)]
#[error("{cause}")]
pub(super) struct ObjectError {
    pub problem: ArchiveProblem,
    pub cause: String,
}

impl ObjectError {
    pub fn new(problem: ArchiveProblem, cause: impl ToString) -> Self {
        Self { problem, cause: cause.to_string() }
    }
}

impl From<ArchiveError> for ObjectError {
    fn from(error: ArchiveError) -> Self {
        match error {
            ArchiveError::ColdStorage => Self::new(ArchiveProblem::ColdStorage, error),
            ArchiveError::Failed(cause) => unreachable(cause),
        }
    }
}

fn unreachable(cause: String) -> ObjectError {
    ObjectError { problem: ArchiveProblem::Unreachable, cause }
}

pub(super) struct Objects<'a> {
    handle: &'a Handle,
    store: Arc<dyn Archive>,
    key: Arc<Key32>,
}

impl<'a> Objects<'a> {
    /// Opens the objects of the segment that ends with the event `last`.
    pub fn open(handle: &'a Handle, last: AuditIndex) -> Result<Self, ObjectError> {
        let store = handle.trail().archive.options.as_ref().map(|options| Arc::clone(&options.store));
        let store = store
            .ok_or_else(|| ObjectError::new(ArchiveProblem::NotConfigured, "no archive is configured"))?;
        let state = handle.state();
        // A snapshot's segments can be known before its state, which may have a newer key.
        if state.chain.index < last {
            return Err(ObjectError::new(ArchiveProblem::Unreachable, "this node is still catching up"));
        }
        let cluster =
            state.cluster.as_ref().ok_or_else(|| unreachable("the cluster is not formed yet".into()))?;
        Ok(Self { handle, store, key: Arc::new(archive_key(cluster, last)) })
    }

    /// Returns the content of a file.
    pub async fn get(&self, address: Digest) -> Result<Vec<u8>, ObjectError> {
        let object = self.store.get(address).await?;
        let object =
            object.ok_or_else(|| ObjectError::new(ArchiveProblem::Missing, "the object does not exist"))?;
        let key = Arc::clone(&self.key);
        let content = self.handle.background().run(move || unpack(&key, &address, &object)).await;
        content.map_err(|error| ObjectError::new(ArchiveProblem::Damaged, error))
    }

    /// Makes sure that the archive returns `content` for `address`. It uploads only if no other member has.
    // INVARIANT: P6 (the local copy goes only after this)
    pub async fn ensure(&self, address: Digest, content: Vec<u8>) -> Result<(), ObjectError> {
        match self.get(address).await {
            Ok(found) if found == content => return Ok(()),
            Err(error) if error.problem == ArchiveProblem::Unreachable => return Err(error),
            Ok(_) | Err(_) => {}
        }
        let key = Arc::clone(&self.key);
        let (object, content) =
            self.handle.background().run(move || (pack(&key, &address, &content), content)).await;
        let object = object.map_err(|error| ObjectError::new(ArchiveProblem::Damaged, error))?;
        self.store.put(address, object.into()).await?;
        if self.get(address).await? == content {
            return Ok(());
        }
        Err(ObjectError::new(ArchiveProblem::Damaged, "the archive does not return what was uploaded"))
    }

    pub async fn delete(&self, address: Digest) -> Result<(), ObjectError> {
        Ok(self.store.delete(address).await?)
    }
}

impl Handle {
    pub(super) fn count_archive_failure(&self) {
        self.trail().archive.failures.fetch_add(1, Ordering::Relaxed);
    }
}
