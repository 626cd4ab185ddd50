//! Stores derived files as blobs beside the audit segments.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::future::BoxFuture;
use only1mcp_admin::ports::{TotalsKey, TotalsPort};
use only1mcp_cluster::ChunkedFile;
use only1mcp_cluster::derived::{Files, Scheduler};
use only1mcp_domain::ids::Digest;
use only1mcp_node_protocols::encryption::unused_keys::blocking;
use only1mcp_storage::blob::{BlobKind, read_blob, write_blob};
use only1mcp_storage::chunked_blob::{ChunkedBlob, write_chunked_blob};
use only1mcp_storage::{SegmentCopy, Segments, StorageError};
use parking_lot::{Mutex, MutexGuard};

const WRITE_LOCKS: usize = 32;

pub struct TotalsBlobs {
    store: Arc<Store>,
    scheduler: Scheduler,
}

struct Store {
    files: Arc<dyn Segments>,
    /// A key has one of these. It is held on the blocking thread, which continues a write even if its request is
    /// cancelled.
    writing: [Mutex<()>; WRITE_LOCKS],
    /// Whether a crash or a failed write may have left a part behind.
    may_have_parts: AtomicBool,
}

fn address(key: &TotalsKey) -> Digest {
    BlobKind::Totals.address(key)
}

fn keys_among(addresses: &[Digest]) -> Vec<TotalsKey> {
    let blobs = addresses.iter().filter_map(BlobKind::of);
    blobs.filter(|(kind, _)| *kind == BlobKind::Totals).map(|(_, key)| key).collect()
}

impl Store {
    fn lock(&self, key: &TotalsKey) -> Result<MutexGuard<'_, ()>, StorageError> {
        let number = key.iter().copied().map(usize::from).sum::<usize>() % WRITE_LOCKS;
        Ok(self.writing.get(number).ok_or(StorageError::Closed)?.lock())
    }

    /// A part would outlive the retention of its source, and keep its data key in use.
    fn remove_parts(&self) -> Result<(), StorageError> {
        keys_among(&self.files.parts()?).iter().try_for_each(|key| {
            let _writing = self.lock(key)?;
            self.files.remove(&address(key), SegmentCopy::Part)
        })
    }

    fn suspect_parts(&self) {
        self.may_have_parts.store(true, Ordering::Release);
    }
}

impl TotalsBlobs {
    pub fn new(files: Arc<dyn Segments>, scheduler: Scheduler) -> Self {
        let store = Store { files, writing: Default::default(), may_have_parts: AtomicBool::new(true) };
        Self { store: Arc::new(store), scheduler }
    }

    fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Store) -> Result<T, StorageError> + Send + 'static,
    ) -> BoxFuture<'_, Result<T, String>> {
        let store = self.store.clone();
        Box::pin(async move { blocking(move || work(&store)).await.map_err(|error| error.to_string()) })
    }

    /// Runs `write` if the disk budget has room for `bytes`.
    fn write_with(
        &self,
        key: TotalsKey,
        bytes: usize,
        write: impl FnOnce(&dyn Segments, &Digest) -> Result<(), StorageError> + Send + 'static,
    ) -> BoxFuture<'_, Result<(), String>> {
        if let Err(no_room) = self.scheduler.admit(&key, bytes as u64) {
            return Box::pin(std::future::ready(Err(no_room.to_string())));
        }
        self.run(move |store| {
            let _writing = store.lock(&key)?;
            write(&*store.files, &address(&key)).inspect_err(|_| {
                if store.files.remove(&address(&key), SegmentCopy::Part).is_err() {
                    store.suspect_parts();
                }
            })
        })
    }
}

impl Files for TotalsBlobs {
    fn keys(&self) -> BoxFuture<'_, Result<Vec<TotalsKey>, String>> {
        self.run(|store| {
            if store.may_have_parts.swap(false, Ordering::AcqRel) {
                store.remove_parts().inspect_err(|_| store.suspect_parts())?;
            }
            Ok(keys_among(&store.files.addresses()?))
        })
    }

    fn sizes(&self, keys: Vec<TotalsKey>) -> BoxFuture<'_, Result<Vec<u64>, String>> {
        self.run(move |store| {
            keys.iter().map(|key| Ok(store.files.stored_bytes(&address(key))?.unwrap_or(0))).collect()
        })
    }

    fn is_intact(&self, key: TotalsKey) -> BoxFuture<'_, Result<bool, String>> {
        Box::pin(async move { Ok(self.read(key).await.is_ok()) })
    }

    fn remove(&self, key: TotalsKey) -> BoxFuture<'_, Result<(), String>> {
        self.run(move |store| store.files.remove(&address(&key), SegmentCopy::Whole))
    }
}

impl TotalsPort for TotalsBlobs {
    fn read(&self, key: TotalsKey) -> BoxFuture<'_, Result<Option<Vec<u8>>, String>> {
        self.run(move |store| {
            // The totals of the running hour are replaced often, so a read that failed may have met a write.
            let read = || read_blob(&*store.files, &address(&key), SegmentCopy::Whole);
            read().or_else(|_| {
                let _writing = store.lock(&key)?;
                read()
            })
        })
    }

    fn write(&self, key: TotalsKey, payload: Vec<u8>) -> BoxFuture<'_, Result<(), String>> {
        self.write_with(key, payload.len(), move |files, address| write_blob(files, address, &payload))
    }

    fn open(&self, key: TotalsKey) -> Result<Option<Box<dyn ChunkedFile>>, String> {
        match ChunkedBlob::open(&*self.store.files, &address(&key)).map_err(|error| error.to_string())? {
            Some(blob) => Ok(Some(Box::new(OpenBlob(blob)))),
            None => Ok(None),
        }
    }

    fn write_chunks(&self, key: TotalsKey, chunks: Vec<Vec<u8>>) -> BoxFuture<'_, Result<(), String>> {
        let bytes = chunks.iter().map(Vec::len).sum();
        self.write_with(key, bytes, move |files, address| write_chunked_blob(files, address, &chunks))
    }
}

struct OpenBlob(ChunkedBlob);

impl ChunkedFile for OpenBlob {
    fn chunk_count(&self) -> usize {
        self.0.chunk_count()
    }

    fn read(&self, chunk: usize) -> Result<Vec<u8>, String> {
        self.0.read(chunk).map_err(|error| error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_storage::{MemDisk, MemOptions};

    use super::*;

    #[tokio::test]
    async fn derived_files_are_kept_apart_from_other_blobs_and_leave_no_parts() {
        let files: Arc<dyn Segments> = Arc::new(MemDisk::new(MemOptions::default()).segments());
        let other = BlobKind::Costs.address(&[1; 24]);
        write_blob(&*files, &other, b"records").unwrap();
        for address in [other, address(&[3; 24])] {
            files.append(&address, 0, b"before a crash").unwrap();
        }
        let totals = TotalsBlobs::new(files.clone(), Scheduler::default());
        assert_eq!(totals.read([1; 24]).await, Ok(None));
        totals.write([2; 24], b"old".to_vec()).await.unwrap();
        totals.write([2; 24], b"new".to_vec()).await.unwrap();
        assert_eq!(totals.read([2; 24]).await, Ok(Some(b"new".to_vec())));
        assert_eq!(totals.keys().await, Ok(vec![[2; 24]]));
        assert_eq!(files.parts().unwrap(), [other]);
        assert_eq!(totals.sizes(vec![[2; 24], [3; 24]]).await, Ok(vec![7, 0]));
        totals.remove([2; 24]).await.unwrap();
        assert_eq!(totals.keys().await, Ok(Vec::new()));
    }

    #[tokio::test]
    async fn the_scrub_finds_damage_in_a_chunk_that_nobody_reads() {
        let (disk, key) = (MemDisk::new(MemOptions::default()), [2; 24]);
        let totals = TotalsBlobs::new(Arc::new(disk.segments()), Scheduler::default());
        totals.write_chunks(key, vec![b"head".to_vec(), vec![7; 100]]).await.unwrap();
        assert_eq!(totals.is_intact(key).await, Ok(true));
        disk.corrupt_segment(&address(&key), 80);
        assert_eq!(totals.open(key).unwrap().unwrap().read(0), Ok(b"head".to_vec()));
        assert_eq!(totals.is_intact(key).await, Ok(false));
    }
}
