//! A node's rows, files and archive, which recognize the steps of migration, compression and upload by what is written.

use std::future::ready;
use std::sync::Arc;

use bytes::Bytes;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::row::Table;
use only1mcp_proto::snapshot::Segment;
use only1mcp_storage::archive::{Archive, ArchiveError, ArchiveResponse};
use only1mcp_storage::blob::BlobKind;
use only1mcp_storage::{
    EncryptedEngine, Engine, MemEngine, MemSegments, Row, Rows, SegmentCopy, Segments, StorageError,
};
use prost::Message as _;

use super::SimHost;
use crate::shared::locked;
use crate::storage_steps::StorageStep;

/// The keys of the rows that name segments, and the first bytes of a compressed file. Both formats are frozen.
const SEGMENT_KEYS: [&[u8]; 2] = [b"\0s", b"\0t"];
const COMPRESSED: &[u8] = b"o1mcpzst";

/// Whether a whole copy exists in the old, uncompressed format. `files` is below compression.
pub fn is_uncompressed(files: &MemSegments, address: &Digest) -> bool {
    files.read(address, SegmentCopy::Whole, 0, COMPRESSED.len()).is_ok_and(|start| start != COMPRESSED)
}

pub struct WatchedRows {
    pub host: Arc<SimHost>,
    pub inner: EncryptedEngine<MemEngine>,
}

impl WatchedRows {
    /// Whether a closed segment still has its cost records in rows.
    fn is_migrating(&self) -> bool {
        let [from, to] = SEGMENT_KEYS;
        let newest = self.inner.scan_back(from, to, 1).unwrap_or_default().pop();
        newest
            .and_then(|(_, row)| Segment::decode(row.as_slice()).ok())
            .is_some_and(|row| row.costs.is_none())
    }

    /// Returns the stored and the new entry of a segment that `rows` changes.
    fn changed_segment(&self, rows: &Rows) -> Option<(Segment, Segment)> {
        let (key, new) = rows.iter().find(|(key, _)| key.starts_with(SEGMENT_KEYS[0]))?;
        let old = self.inner.get(key).ok()??;
        Segment::decode(old.as_slice()).ok().zip(Segment::decode(new.as_deref()?).ok())
    }
}

/// Returns the address of the file that the change records as archived.
fn newly_archived(old: &Segment, new: &Segment) -> Option<Digest> {
    let costs = |segment: &Segment| segment.costs.clone().filter(|costs| costs.archived);
    let address = match (costs(old), costs(new)) {
        _ if new.archived && !old.archived => new.address.clone(),
        (None, Some(costs)) => costs.address,
        _ => return None,
    };
    address.as_ref().try_into().ok().map(Digest)
}

impl Engine for WatchedRows {
    fn write(&self, rows: Rows, durable: bool) -> Result<(), StorageError> {
        if !self.host.watches_steps() {
            return self.inner.write(rows, durable);
        }
        let mut step = None;
        if let Some((old, new)) = self.changed_segment(&rows) {
            if let Some(address) = newly_archived(&old, &new) {
                self.host.reach(StorageStep::UploadVerified);
                locked(&self.host.crash_points).archived = Some(address);
                step = Some(StorageStep::UploadRecorded);
            } else if old.costs.is_none() && new.costs.is_some_and(|costs| costs.bytes > 0) {
                step = Some(StorageStep::CostFileRecorded);
            }
        } else if rows.iter().any(|(key, row)| row.is_none() && key.first() == Some(&Table::Costs.number())) {
            step = Some(StorageStep::CostRowsDeleted);
        }
        self.inner.write(rows, durable)?;
        step.into_iter().for_each(|step| self.host.reach(step));
        Ok(())
    }

    fn sync(&self) -> Result<(), StorageError> {
        self.inner.sync()
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StorageError> {
        self.inner.get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Row>, StorageError> {
        self.inner.scan(from, to, limit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Row>, StorageError> {
        self.inner.scan_back(from, to, limit)
    }

    fn replace_with(
        &self,
        rows: Box<dyn Iterator<Item = Result<Row, StorageError>> + Send + '_>,
    ) -> Result<(), StorageError> {
        self.inner.replace_with(rows)
    }

    fn is_complete(&self) -> Result<bool, StorageError> {
        self.inner.is_complete()
    }

    fn is_closed(&self) -> bool {
        self.inner.is_closed()
    }

    fn size_bytes(&self) -> u64 {
        self.inner.size_bytes()
    }
}

/// The files as they are on the disk, below compression and encryption.
pub struct WatchedFiles {
    pub rows: Arc<WatchedRows>,
    pub inner: MemSegments,
}

impl WatchedFiles {
    /// Returns the steps at which the part of `address` is begun, written and synced, if it belongs to a watched job.
    fn steps_of(&self, address: &Digest) -> Option<[StorageStep; 3]> {
        use StorageStep::*;
        if !self.rows.host.watches_steps() {
            return None;
        }
        let part = self.inner.read(address, SegmentCopy::Part, 0, COMPRESSED.len()).ok()?;
        if part == COMPRESSED && is_uncompressed(&self.inner, address) {
            return Some([CompressionBegun, CompressionWritten, CompressionSynced]);
        }
        let is_moved =
            matches!(BlobKind::of(address), Some((BlobKind::Costs, _))) && self.rows.is_migrating();
        is_moved.then_some([CostFileBegun, CostFileWritten, CostFileSynced])
    }
}

impl Segments for WatchedFiles {
    fn size(&self, address: &Digest, copy: SegmentCopy) -> Result<Option<u64>, StorageError> {
        self.inner.size(address, copy)
    }

    fn read(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, StorageError> {
        self.inner.read(address, copy, offset, length)
    }

    fn append(&self, address: &Digest, offset: u64, bytes: &[u8]) -> Result<(), StorageError> {
        self.inner.append(address, offset, bytes)?;
        if let Some([begun, ..]) = self.steps_of(address) {
            self.rows.host.reach(begun);
        }
        Ok(())
    }

    fn finish(&self, address: &Digest) -> Result<(), StorageError> {
        let Some([_, written, synced]) = self.steps_of(address) else { return self.inner.finish(address) };
        self.rows.host.reach(written);
        self.inner.finish(address)?;
        self.rows.host.reach(synced);
        Ok(())
    }

    fn remove(&self, address: &Digest, copy: SegmentCopy) -> Result<(), StorageError> {
        self.inner.remove(address, copy)?;
        let host = &self.rows.host;
        let is_archived = |archived: &mut Digest| copy == SegmentCopy::Whole && archived == address;
        let archived = locked(&host.crash_points).archived.take_if(is_archived);
        if archived.is_some() && host.watches_steps() {
            host.reach(StorageStep::LocalCopyRemoved);
        }
        Ok(())
    }

    fn addresses(&self) -> Result<Vec<Digest>, StorageError> {
        self.inner.addresses()
    }

    fn parts(&self) -> Result<Vec<Digest>, StorageError> {
        self.inner.parts()
    }
}

/// One node's access to the world's archive.
pub struct WatchedArchive(pub Arc<SimHost>);

impl WatchedArchive {
    fn request<'a, T: Send + 'a>(
        &'a self,
        send: impl FnOnce(&'a dyn Archive) -> ArchiveResponse<'a, T>,
    ) -> ArchiveResponse<'a, T> {
        if self.0.has_crashed() {
            return Box::pin(ready(Err(ArchiveError::Failed("the node has crashed".to_owned()))));
        }
        send(&*self.0.shared.archive)
    }
}

impl Archive for WatchedArchive {
    fn get(&self, address: Digest) -> ArchiveResponse<'_, Option<Bytes>> {
        self.request(|archive| archive.get(address))
    }

    fn put(&self, address: Digest, object: Bytes) -> ArchiveResponse<'_, ()> {
        Box::pin(async move {
            self.request(|archive| archive.put(address, object)).await?;
            if self.0.watches_steps() {
                let is_index = matches!(BlobKind::of(&address), Some((BlobKind::Index, _)));
                self.0.reach(if is_index { StorageStep::IndexUploaded } else { StorageStep::FileUploaded });
            }
            Ok(())
        })
    }

    fn delete(&self, address: Digest) -> ArchiveResponse<'_, ()> {
        self.request(|archive| archive.delete(address))
    }
}
