//! The indexes of this node's segments, as a kind of derived data. They are built from local segments, downloaded for
//! archived ones, and removed when their segment is rewritten.

use std::collections::BTreeSet;
use std::future::pending;
use std::sync::Arc;

use only1mcp_cluster::derived::{Answer, Built, FileKey, Files, Kind, KindInfo, Plan, Value};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_index::IndexBuilder;
use only1mcp_storage::blob::{BlobKind, write_blob};
use only1mcp_storage::{PayloadReader, SegmentCopy, SegmentName, Segments, StorageError};
use tokio::task::yield_now;

use super::archive::download_index;
use super::catalog::Location;
use super::index::{IndexError, IndexState, index_address, read_index, read_index_of, span_of};
use super::manifest::Trail;
use crate::handle::WeakHandle;

const EVENTS_PER_STEP: u64 = 512;
const NAMES_PER_STEP: usize = 1_024;

/// Runs until the node stops.
pub async fn run(weak: WeakHandle) {
    let Some((scheduler, indexes)) =
        weak.upgrade().map(|handle| (handle.derived().clone(), handle.indexes()))
    else {
        return;
    };
    scheduler.keep(AuditIndexes { weak, indexes }).await;
}

struct AuditIndexes {
    weak: WeakHandle,
    indexes: Arc<IndexState>,
}

impl Kind for AuditIndexes {
    /// The first event of a segment.
    type Unit = AuditIndex;
    type Version = Option<(AuditIndex, u64, u64)>;
    /// The archive needs a segment's index before it takes the segment.
    const INFO: KindInfo = KindInfo {
        name: "audit_indexes",
        code: "AUDIT_INDEX_FAILED",
        value: Value::Essential,
        position: |_| Some(0),
    };

    fn files(&self) -> &dyn Files {
        self
    }

    fn version(&self) -> Self::Version {
        let trail = self.weak.upgrade()?.trail();
        let changes = *trail.watch_lacking().borrow();
        Some((trail.closed().index, changes, self.indexes.backlog().reports))
    }

    /// Outdated indexes have to go, because they reveal something of the payloads that retention has dropped.
    async fn plan(&self, stored: &BTreeSet<FileKey>) -> Result<Plan<AuditIndex>, String> {
        let (trail, mut plan) = (self.trail().await, Plan::default());
        let files = trail.files();
        let mut parts = BTreeSet::from_iter(files.parts().map_err(|error| error.to_string())?);
        let mut unused: BTreeSet<Digest> = stored.iter().map(|key| BlobKind::Index.address(key)).collect();
        let mut seen = 0;
        loop {
            yield_now().await;
            let names = trail.names(seen, NAMES_PER_STEP);
            if names.is_empty() {
                break;
            }
            seen += names.len();
            for name in &names {
                let address = index_address(name);
                parts.remove(&address);
                if unused.remove(&address) {
                    plan.done += 1;
                } else if self.is_obtainable(&trail, name) {
                    self.indexes.enqueue(name);
                } else if matches!(location(&trail, name), Some(Location::Lacking)) {
                    plan.awaited += 1;
                }
            }
        }
        for address in parts.iter().filter(|address| key_of(address).is_some()) {
            // A failure must not keep new segments from being indexed.
            if let Err(error) = files.remove(address, SegmentCopy::Part) {
                tracing::warn!(code = Self::INFO.code, %error, "cannot remove an unfinished index");
            }
        }
        for address in unused {
            // A node that is rebuilding its rows does not know its later segments yet.
            let is_ahead = read_index(files, &address).is_ok_and(|(index, _)| {
                trail
                    .name_at(AuditIndex(index.span().from))
                    .is_none_or(|name| index_address(&name) == address)
            });
            plan.obsolete.extend(key_of(&address).filter(|_| !is_ahead));
            yield_now().await;
        }
        self.indexes.backlog().seen = seen;
        plan.missing = self.indexes.backlog().queued.iter().map(|first| (first.0, *first)).collect();
        Ok(plan)
    }

    async fn build(&self, first: &AuditIndex) -> Result<Built, String> {
        let trail = self.trail().await;
        if let Some(name) = trail.name_at(*first) {
            self.repair(&trail, name).await.map_err(|error| error.to_string())?;
        }
        self.indexes.backlog().queued.remove(first);
        Ok(Built::Done)
    }
}

impl AuditIndexes {
    /// Never returns once the node has stopped, which ends this task.
    async fn trail(&self) -> Arc<Trail> {
        let trail = self
            .weak
            .upgrade()
            .filter(|handle| handle.stopped_because().is_none())
            .map(|handle| handle.trail());
        match trail {
            Some(trail) => trail,
            None => pending().await,
        }
    }

    fn is_obtainable(&self, trail: &Trail, name: &SegmentName) -> bool {
        match location(trail, name) {
            Some(Location::Local | Location::Cached) => true,
            Some(Location::Archived) => !self.indexes.backlog().not_archived.contains(&name.address),
            Some(Location::Lacking) | None => false,
        }
    }

    /// Builds or downloads the index of a segment, unless it has a usable one.
    async fn repair(&self, trail: &Trail, name: SegmentName) -> Result<(), StorageError> {
        let (files, address) = (trail.files(), index_address(&name));
        match read_index_of(files, &name) {
            Ok(_) => return Ok(()),
            Err(IndexError::Storage(StorageError::Corrupt { .. })) => {
                files.remove(&address, SegmentCopy::Whole)?
            }
            Err(IndexError::Missing | IndexError::Storage(_) | IndexError::Format(_)) => {}
        }
        let is_local = || trail.local_segment(name.first).is_some_and(|local| local.name == name);
        if is_local() {
            let built = encoded_index(trail, &name).await;
            // The segment may have been rewritten or removed meanwhile. A new plan follows either.
            return if is_local() { write_blob(files, &address, &built?) } else { Ok(()) };
        }
        if let Some(handle) =
            self.weak.upgrade().filter(|_| location(trail, &name) == Some(Location::Archived))
        {
            download_index(&handle, &name).await?;
            if read_index_of(files, &name).is_err() {
                self.indexes.backlog().not_archived.insert(name.address);
            }
        }
        Ok(())
    }

    fn with_files<T: 'static>(
        &self,
        work: impl FnOnce(&dyn Segments) -> Result<T, StorageError> + Send + 'static,
    ) -> Answer<'_, T> {
        Box::pin(async move {
            let trail = self.trail().await;
            work(trail.files()).map_err(|error| error.to_string())
        })
    }
}

impl Files for AuditIndexes {
    fn keys(&self) -> Answer<'_, Vec<FileKey>> {
        self.with_files(|files| Ok(files.addresses()?.iter().filter_map(key_of).collect()))
    }

    fn sizes(&self, keys: Vec<FileKey>) -> Answer<'_, Vec<u64>> {
        self.with_files(move |files| {
            let sizes = keys.iter().map(|key| files.stored_bytes(&BlobKind::Index.address(key)));
            sizes.map(|size| size.map(Option::unwrap_or_default)).collect()
        })
    }

    fn is_intact(&self, key: FileKey) -> Answer<'_, bool> {
        self.with_files(move |files| Ok(read_index(files, &BlobKind::Index.address(&key)).is_ok()))
    }

    fn remove(&self, key: FileKey) -> Answer<'_, ()> {
        self.indexes.cache().clear();
        self.with_files(move |files| files.remove(&BlobKind::Index.address(&key), SegmentCopy::Whole))
    }
}

fn key_of(address: &Digest) -> Option<FileKey> {
    BlobKind::of(address).filter(|(kind, _)| *kind == BlobKind::Index).map(|(_, key)| key)
}

fn location(trail: &Trail, name: &SegmentName) -> Option<Location> {
    trail.locate(name.first, &name.address).map(|(_, location)| location)
}

/// Returns the index that was built when the segment was closed. Otherwise reads the file of exactly this name, so that
/// the index cannot mix two versions of the segment.
async fn encoded_index(trail: &Trail, name: &SegmentName) -> Result<Vec<u8>, StorageError> {
    let built = trail.unstored_index.lock().take_if(|(of, _)| of == name);
    if let Some((_, index)) = built {
        return Ok(index);
    }
    let (mut builder, mut reader) =
        (IndexBuilder::new(span_of(name)), PayloadReader::open(trail.files(), name)?);
    while let Some((index, payload)) = reader.next_payload()? {
        builder.add(payload);
        if index.0.is_multiple_of(EVENTS_PER_STEP) {
            yield_now().await;
        }
    }
    Ok(builder.finish().encode())
}
