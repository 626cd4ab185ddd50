//! Large files in a bucket. Everything that is written or read passes through the spool, a directory for temporary
//! files.

use std::collections::VecDeque;
use std::sync::Arc;

use futures_util::StreamExt as _;
use object_store::{ObjectStoreExt as _, WriteMultipart};
use only1mcp_domain::ids::Digest;
use only1mcp_storage::{FileSegments, SegmentCopy, Segments, StorageError};
use parking_lot::Mutex;

use crate::bucket::BucketState;
use crate::place::Part;
use crate::warning::warn;

/// The size of a part of an upload. S3 refuses parts under 5 MiB, except for the last one, and allows ten thousand
/// parts.
const UPLOAD_BYTES: usize = 16 << 20;
const UPLOADS: usize = 4;
const READ_BYTES: usize = 1 << 20;
/// The most bytes of fetched files that are kept in the spool for the next read.
const KEPT_BYTES: u64 = 1 << 30;

/// Objects of a bucket as files. Unfinished files are in the spool.
pub(crate) struct Objects {
    pub(crate) shared: Arc<BucketState>,
    pub(crate) part: Part,
    pub(crate) spool: FileSegments,
    /// The complete files in the spool, the oldest first.
    pub(crate) kept: Mutex<VecDeque<(Digest, u64)>>,
}

fn failed(operation: &'static str, name: &str, error: object_store::Error) -> StorageError {
    StorageError::io(operation, name, std::io::Error::other(error))
}

impl Objects {
    fn name(&self, address: &Digest) -> String {
        format!("{}/{address}", self.part.name())
    }

    fn fetch(&self, address: &Digest) -> Result<(), StorageError> {
        if self.spool.size(address, SegmentCopy::Whole)?.is_some() {
            return Ok(());
        }
        let name = self.name(address);
        self.spool.remove(address, SegmentCopy::Part)?;
        let found =
            self.shared.ask(&name, |store, path| async move { Ok(store.get(&path).await?.into_stream()) });
        let absent =
            || StorageError::Refused { operation: "read object", detail: format!("{name} is not there") };
        let mut pieces = found.map_err(|error| failed("get", &name, error))?.ok_or_else(absent)?;
        let mut at: u64 = 0;
        loop {
            let (piece, rest) = self
                .shared
                .worker
                .wait(async move { Ok((pieces.next().await.transpose()?, pieces)) })
                .map_err(|error| failed("get", &name, error))?;
            pieces = rest;
            let Some(piece) = piece else { break };
            self.spool.append(address, at, &piece)?;
            at = at.saturating_add(u64::try_from(piece.len()).unwrap_or(u64::MAX));
        }
        self.spool.finish(address)?;
        self.keep(*address, at)
    }

    fn keep(&self, address: Digest, bytes: u64) -> Result<(), StorageError> {
        let mut kept = self.kept.lock();
        let mut all = kept.iter().fold(bytes, |all, (_, bytes)| all.saturating_add(*bytes));
        while all > KEPT_BYTES
            && let Some((oldest, bytes)) = kept.pop_front()
        {
            self.spool.remove(&oldest, SegmentCopy::Whole)?;
            all = all.saturating_sub(bytes);
        }
        kept.push_back((address, bytes));
        Ok(())
    }

    fn upload(&self, address: &Digest) -> Result<(), StorageError> {
        let name = self.name(address);
        let put_failed = |error| failed("put", &name, error);
        let begun = self.shared.ask(&name, |store, path| async move { store.put_multipart(&path).await });
        let none =
            || StorageError::Refused { operation: "put", detail: "there is no such bucket".to_owned() };
        let mut upload =
            WriteMultipart::new_with_chunk_size(begun.map_err(put_failed)?.ok_or_else(none)?, UPLOAD_BYTES);
        let worker = &self.shared.worker;
        let mut at: u64 = 0;
        loop {
            let piece = match self.spool.read(address, SegmentCopy::Whole, at, READ_BYTES) {
                Ok(piece) if piece.is_empty() => break,
                Ok(piece) => piece,
                Err(error) => {
                    self.abort(&name, upload);
                    return Err(error);
                }
            };
            at = at.saturating_add(u64::try_from(piece.len()).unwrap_or(u64::MAX));
            let (waited, back) = worker
                .wait(async move {
                    let waited = upload.wait_for_capacity(UPLOADS).await;
                    if waited.is_ok() {
                        upload.write(&piece);
                    }
                    Ok((waited, upload))
                })
                .map_err(put_failed)?;
            upload = back;
            if let Err(error) = waited {
                self.abort(&name, upload);
                return Err(put_failed(error));
            }
        }
        // `finish` aborts the upload itself if a part is lost or the store refuses the object.
        worker.wait(upload.finish()).map_err(put_failed)?;
        Ok(())
    }

    /// Deletes the parts of an upload, which would cost money and not appear in any list.
    fn abort(&self, name: &str, upload: WriteMultipart) {
        if let Err(error) = self.shared.worker.wait(upload.abort()) {
            warn(&format!("parts of {name} may be left in {}: {error}", self.shared.location()));
        }
    }
}

impl Segments for Objects {
    fn parts(&self) -> Result<Vec<Digest>, StorageError> {
        self.spool.parts()
    }

    fn size(&self, address: &Digest, copy: SegmentCopy) -> Result<Option<u64>, StorageError> {
        if copy == SegmentCopy::Part {
            return self.spool.size(address, copy);
        }
        let name = self.name(address);
        let found = self.shared.ask(&name, |store, path| async move { store.head(&path).await });
        Ok(found.map_err(|error| failed("head", &name, error))?.map(|object| object.size))
    }

    fn read(
        &self,
        address: &Digest,
        copy: SegmentCopy,
        offset: u64,
        length: usize,
    ) -> Result<Vec<u8>, StorageError> {
        if copy == SegmentCopy::Whole {
            self.fetch(address)?;
        }
        self.spool.read(address, copy, offset, length)
    }

    fn append(&self, address: &Digest, offset: u64, bytes: &[u8]) -> Result<(), StorageError> {
        self.spool.append(address, offset, bytes)
    }

    fn finish(&self, address: &Digest) -> Result<(), StorageError> {
        self.spool.finish(address)?;
        self.upload(address)?;
        self.spool.remove(address, SegmentCopy::Whole)
    }

    fn remove(&self, address: &Digest, copy: SegmentCopy) -> Result<(), StorageError> {
        self.spool.remove(address, copy)?;
        if copy == SegmentCopy::Whole {
            let name = self.name(address);
            let deleted = self.shared.ask(&name, |store, path| async move { store.delete(&path).await });
            deleted.map_err(|error| failed("delete", &name, error))?;
        }
        Ok(())
    }

    fn addresses(&self) -> Result<Vec<Digest>, StorageError> {
        let names = self.shared.list(self.part).map_err(|error| failed("list", self.part.name(), error))?;
        Ok(names.iter().filter_map(|name| Digest::parse_hex(name)).collect())
    }
}
