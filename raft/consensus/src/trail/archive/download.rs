//! Downloads archived files into a bounded cache on this node's disk. A file is verified in full before it is read.

use std::ops::RangeInclusive;

use only1mcp_cluster::idle;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_storage::{FileKind, SegmentCopy, Segments, StorageError, StoredFile};
use tokio::time::{Duration, Instant};

use super::object::{ObjectError, Objects};
use crate::handle::{Handle, WeakHandle};
use crate::trail::{ArchiveProblem, Location, Trail, TrailError};

/// How long downloads fail at once after one got no response, so that readers do not queue for the same timeout.
const UNREACHABLE_PAUSE: Duration = Duration::from_secs(2);
/// The number of files that the cache keeps whatever their size, because one read can need several.
const CACHED_FILES_MIN: usize = 4;
/// The most downloads for one read. A proof needs the most: the segments of three blocks of 16,384 events.
const DOWNLOADS_PER_READ_MAX: usize = 3 * 16_384;

/// Serves the requests of readers that cannot wait. Runs until Raft stops.
pub(in crate::trail) async fn run(weak: WeakHandle) {
    let Some(requested) = weak.upgrade().map(|handle| handle.trail().archive.requested.clone()) else {
        return;
    };
    loop {
        let Some(handle) = weak.upgrade() else { return };
        let request = handle.trail().archive.requests().pop_front();
        match request {
            // A failure is logged, and the reader asks again.
            Some((first, address)) => drop(handle.download(first, address).await),
            None => {
                drop(handle);
                idle(requested.notified()).await;
            }
        }
    }
}

impl Handle {
    /// Runs `read`, and downloads the archived files that it needs.
    pub(crate) async fn with_archive<T>(
        &self,
        mut read: impl FnMut() -> Result<T, TrailError>,
    ) -> Result<T, TrailError> {
        for _ in 0..DOWNLOADS_PER_READ_MAX {
            match read() {
                Err(TrailError::Archived { first, address, .. }) => self.download(first, address).await?,
                result => return result,
            }
        }
        read()
    }

    /// Removes the local copies of archived files, so that the next read shows whether the archive still has them. Then
    /// reads the cost files of these events, which a walk of the chain does not.
    pub async fn recheck_archive(&self, events: RangeInclusive<u64>) -> Result<(), TrailError> {
        let trail = self.trail();
        {
            let _cache = trail.archive.cache.lock().await;
            trail.trim_cache(0, 0)?;
        }
        for place in 0..trail.counts().0 {
            if let Some((file, _)) = trail.file_at(place, FileKind::Costs)
                && file.archived
                && file.first.0 <= *events.end()
                && *events.start() <= file.last.0
            {
                self.download(file.first, file.address).await?;
            }
        }
        Ok(())
    }

    /// Downloads a file of the segment that begins with `first`, unless it is on this node or no longer current.
    pub(crate) async fn download(&self, first: AuditIndex, address: Digest) -> Result<(), TrailError> {
        let trail = self.trail();
        let missing = || trail.locate(first, &address).filter(|(_, location)| !location.is_readable());
        if missing().is_none() {
            return Ok(());
        }
        let mut unreachable_at = trail.archive.cache.lock().await;
        let Some((file, _)) = missing() else { return Ok(()) };
        if unreachable_at.is_some_and(|at| at.elapsed() < UNREACHABLE_PAUSE) {
            return Err(TrailError::archive(&file, ArchiveProblem::Unreachable));
        }
        if let Err(ObjectError { problem, cause }) = self.download_file(file).await? {
            let error = TrailError::archive(&file, problem);
            if problem == ArchiveProblem::Unreachable {
                *unreachable_at = Some(Instant::now());
            }
            // A file that this node merely lacks need not be in the archive.
            if file.archived {
                self.count_archive_failure();
                tracing::warn!(code = error.code(), object = %address, cause, "cannot download an archived file");
            }
            return Err(error);
        }
        *unreachable_at = None;
        trail.mark_present(first, &address);
        if trail.locate(first, &address).is_none() {
            // Retention has replaced it meanwhile.
            trail.files().remove(&address, SegmentCopy::Whole)?;
        }
        let bytes_max = trail.archive.options.as_ref().map_or(0, |options| options.cache_bytes);
        Ok(trail.trim_cache(CACHED_FILES_MIN, bytes_max)?)
    }

    /// The outer error is one of this node's disk.
    async fn download_file(&self, file: StoredFile) -> Result<Result<(), ObjectError>, StorageError> {
        let content = match async { Objects::open(self, file.last)?.get(file.address).await }.await {
            Ok(content) => content,
            Err(error) => return Ok(Err(error)),
        };
        let files = self.trail().shared_files();
        match self.background().run(move || store_verified(&*files, &file, &content)).await {
            Err(error @ (StorageError::Corrupt { .. } | StorageError::Version { .. })) => {
                Ok(Err(ObjectError::new(ArchiveProblem::Damaged, error)))
            }
            stored => stored.map(Ok),
        }
    }
}

fn store_verified(files: &dyn Segments, file: &StoredFile, content: &[u8]) -> Result<(), StorageError> {
    files.remove(&file.address, SegmentCopy::Part)?;
    files.append(&file.address, 0, content)?;
    if let Err(error) = file.check(files, SegmentCopy::Part) {
        files.remove(&file.address, SegmentCopy::Part)?;
        return Err(error);
    }
    files.finish(&file.address)
}

impl Trail {
    /// Removes the oldest cached files until at most `files_min` or `bytes_max` remain. The cache must be locked.
    pub(super) fn trim_cache(&self, files_min: usize, bytes_max: u64) -> Result<(), StorageError> {
        loop {
            let mut catalog = self.write();
            let bytes: u64 = catalog.cached.iter().map(|(_, bytes)| bytes).sum();
            if catalog.cached.len() <= files_min || bytes <= bytes_max {
                return Ok(());
            }
            let Some((address, _)) = catalog.cached.pop_front() else { return Ok(()) };
            drop(catalog);
            self.files().remove(&address, SegmentCopy::Whole)?;
        }
    }

    /// Removes the local copy of a file if it is archived. The cache must be locked.
    pub(super) fn evict(&self, file: &StoredFile) -> Result<(), StorageError> {
        if !matches!(self.locate(file.first, &file.address), Some((_, Location::Cached))) {
            return Ok(());
        }
        self.write().cached.retain(|(address, _)| *address != file.address);
        self.files().remove(&file.address, SegmentCopy::Whole)
    }
}
