//! Files of recordings as a backup holds them. Their content stays encrypted under the callers' keys.
//!
//! Shape: an id is the key of the file's name, then 8 bytes of the hash of its summary, which changes when recordings
//! expire. An exported file is the key of its name, then a `StoredRecordings`.

use std::sync::Arc;

use bytes::Bytes;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::Digest;
use only1mcp_proto::model::{RecordingFileSummary, StoredRecordings};
use only1mcp_storage::blob::BlobKey;
use only1mcp_storage::{Segments, StorageError};
use prost::Message as _;

use crate::file;
use crate::name::FileName;
use crate::recorder::Recorder;

const KEY_BYTES: usize = size_of::<BlobKey>();

impl Recorder {
    /// Returns the ids of this node's files, after writing the recordings that wait in memory.
    pub async fn export_ids(self: &Arc<Self>) -> Result<Vec<Digest>, StorageError> {
        let list = |this: &Self| {
            this.flush();
            this.store
                .inspect(|catalog| catalog.summaries().map(|(name, summary)| id(name, summary)).collect())
        };
        self.on_disk(list).await
    }

    /// Returns a file, or the one that it has been merged into since it was listed; nothing if it has expired.
    pub async fn export(self: &Arc<Self>, id: Digest) -> Result<Bytes, StorageError> {
        let Some(name) = id.0.get(..KEY_BYTES).and_then(FileName::parse) else { return Ok(Bytes::new()) };
        let read = move |this: &Self| {
            for name in std::iter::successors(Some(name), |name| name.parent()) {
                let recordings = this.store.get(name)?;
                if !recordings.is_empty() {
                    let body = StoredRecordings { recordings }.encode_to_vec();
                    return Ok(Bytes::from([name.key().as_slice(), body.as_slice()].concat()));
                }
            }
            Ok(Bytes::new())
        };
        self.on_disk(read).await
    }
}

/// Writes an exported file into the store of a node that is not running.
pub fn import(files: &dyn Segments, exported: &[u8]) -> Result<(), StorageError> {
    let parts = exported.split_at_checked(KEY_BYTES);
    let parsed = parts.and_then(|(key, body)| FileName::parse(key).zip(StoredRecordings::decode(body).ok()));
    let (name, body) = parsed.ok_or_else(|| StorageError::Corrupt {
        what: "an exported file of recordings".to_owned(),
        detail: "it cannot be decoded".to_owned(),
    })?;
    file::write(files, name, body.recordings).map(drop)
}

fn id(name: FileName, summary: &RecordingFileSummary) -> Digest {
    let mut id = Sha3::digest(summary.encode_to_vec());
    id.0.split_at_mut(KEY_BYTES).0.copy_from_slice(&name.key());
    id
}
