//! Stores cost totals as blobs beside the audit segments.

use std::sync::{Arc, Mutex, PoisonError};

use futures_util::future::BoxFuture;
use only1mcp_admin::ports::{TotalsKey, TotalsPort};
use only1mcp_node_protocols::encryption::unused_keys::blocking;
use only1mcp_storage::blob::{BlobKind, read_blob, write_blob};
use only1mcp_storage::{SegmentCopy, Segments, StorageError};

pub struct TotalsBlobs {
    files: Arc<dyn Segments>,
    is_disk_low: Box<dyn Fn() -> bool + Send + Sync>,
    /// Held on the blocking thread, which continues a write even if its request is cancelled.
    writing: Arc<Mutex<()>>,
}

impl TotalsBlobs {
    pub fn new(files: Arc<dyn Segments>, is_disk_low: impl Fn() -> bool + Send + Sync + 'static) -> Self {
        Self { files, is_disk_low: Box::new(is_disk_low), writing: Arc::default() }
    }

    fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&dyn Segments) -> Result<T, StorageError> + Send + 'static,
    ) -> BoxFuture<'_, Result<T, String>> {
        let files = self.files.clone();
        Box::pin(async move { blocking(move || work(&*files)).await.map_err(|error| error.to_string()) })
    }
}

impl TotalsPort for TotalsBlobs {
    fn read(&self, key: TotalsKey) -> BoxFuture<'_, Result<Option<Vec<u8>>, String>> {
        self.run(move |files| read_blob(files, &BlobKind::Totals.address(&key), SegmentCopy::Whole))
    }

    fn write(&self, key: TotalsKey, payload: Vec<u8>) -> BoxFuture<'_, Result<(), String>> {
        if (self.is_disk_low)() {
            return Box::pin(async { Err("this node is low on disk space".to_owned()) });
        }
        let writing = self.writing.clone();
        self.run(move |files| {
            let _writing = writing.lock().unwrap_or_else(PoisonError::into_inner);
            write_blob(files, &BlobKind::Totals.address(&key), &payload)
        })
    }

    fn keys(&self) -> BoxFuture<'_, Result<Vec<TotalsKey>, String>> {
        self.run(|files| {
            let blobs = files.addresses()?.into_iter().filter_map(|address| BlobKind::of(&address));
            Ok(blobs.filter(|(kind, _)| *kind == BlobKind::Totals).map(|(_, key)| key).collect())
        })
    }

    fn remove(&self, key: TotalsKey) -> BoxFuture<'_, Result<(), String>> {
        self.run(move |files| files.remove(&BlobKind::Totals.address(&key), SegmentCopy::Whole))
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_storage::{MemDisk, MemOptions};

    use super::*;

    #[tokio::test]
    async fn totals_are_kept_apart_from_other_blobs_and_not_written_to_a_low_disk() {
        let files: Arc<dyn Segments> = Arc::new(MemDisk::new(MemOptions::default()).segments());
        write_blob(&*files, &BlobKind::Costs.address(&[1; 24]), b"records").unwrap();
        let totals = TotalsBlobs::new(files.clone(), || false);
        assert_eq!(totals.read([1; 24]).await, Ok(None));
        totals.write([2; 24], b"old".to_vec()).await.unwrap();
        totals.write([2; 24], b"new".to_vec()).await.unwrap();
        assert!(TotalsBlobs::new(files, || true).write([3; 24], Vec::new()).await.is_err());
        assert_eq!(totals.read([2; 24]).await, Ok(Some(b"new".to_vec())));
        assert_eq!(totals.keys().await, Ok(vec![[2; 24]]));
        totals.remove([2; 24]).await.unwrap();
        assert_eq!(totals.keys().await, Ok(Vec::new()));
    }
}
