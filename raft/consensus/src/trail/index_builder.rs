//! Maintains the indexes of this node's segments: builds those that are missing or unusable, newest first, and removes
//! those of segments that were rewritten.
//!
//! The files are its only durable state, so after a restart it continues with what is missing. It polls, because
//! segments change rarely and every entry would otherwise wake it.

use std::collections::BTreeSet;
use std::sync::PoisonError;

use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_index::IndexBuilder;
use only1mcp_storage::blob::{BlobKind, write_blob};
use only1mcp_storage::{SegmentCopy, SegmentName, StorageError, read_segment};
use tokio::task::yield_now;
use tokio::time::{Duration, Instant, sleep};

use super::archive::download_index;
use super::catalog::Location;
use super::index::{IndexError, IndexState, index_address, read_index, read_index_of, span_of};
use super::manifest::Trail;
use crate::handle::WeakHandle;

/// Events read at a time.
const EVENTS_PER_STEP: usize = 512;
/// Names of segments compared at a time.
const NAMES_PER_STEP: usize = 1_024;
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The delay after a failure, in which a full disk may get free space.
const FAILURE_PAUSE: Duration = Duration::from_secs(5);
/// The delay before a segment whose index could not be built is tried again.
const RETRY_PAUSE: Duration = Duration::from_secs(60);
/// A sweep lists all files, so the least time between two grows with the number of segments.
const SWEEP_PAUSE_PER_SEGMENT: Duration = Duration::from_micros(500);
/// The delay between two rounds in which all indexes are checked for damage, one per poll.
const SCRUB_PAUSE: Duration = Duration::from_secs(60);

struct Maintenance {
    /// The value of [`Trail::watch_lacking`] at the last sweep.
    swept: Option<u64>,
    sweep_at: Instant,
    /// The position of the segment whose index is checked next.
    scrub_position: usize,
    scrub_at: Instant,
}

/// Runs until Raft stops.
pub async fn run(weak: WeakHandle) {
    let now = Instant::now();
    let mut maintenance =
        Maintenance { swept: None, sweep_at: now, scrub_position: 0, scrub_at: now + SCRUB_PAUSE };
    loop {
        let Some(handle) = weak.upgrade().filter(|handle| handle.stopped_because().is_none()) else { return };
        let (trail, indexes) = (handle.trail(), handle.indexes());
        drop(handle);
        let result = maintenance.step(&weak, &trail, &indexes).await;
        drop(trail);
        match result {
            Ok(true) => yield_now().await,
            Ok(false) => sleep(POLL_INTERVAL).await,
            Err(StorageError::Closed) => return,
            Err(error) => {
                tracing::warn!(
                    code = "AUDIT_INDEX_FAILED",
                    %error,
                    "cannot update the index of an audit segment; retrying"
                );
                sleep(FAILURE_PAUSE).await;
            }
        }
    }
}

impl Maintenance {
    /// Handles one segment. Returns false if none was due.
    async fn step(
        &mut self,
        weak: &WeakHandle,
        trail: &Trail,
        indexes: &IndexState,
    ) -> Result<bool, StorageError> {
        let (now, changes) = (Instant::now(), *trail.watch_lacking().borrow());
        if self.swept != Some(changes) && now >= self.sweep_at {
            let segments = u32::try_from(trail.counts().0).unwrap_or(u32::MAX);
            self.sweep_at = now + POLL_INTERVAL.max(SWEEP_PAUSE_PER_SEGMENT * segments);
            // A sweep that fails must not keep new segments from being indexed.
            match sweep(trail, indexes).await {
                Ok(()) => self.swept = Some(changes),
                Err(error) => {
                    self.sweep_at = now + RETRY_PAUSE;
                    return Err(error);
                }
            }
        }
        let Some(first) = next_due(trail, indexes) else {
            self.scrub(trail, indexes);
            return Ok(false);
        };
        if let Err(error) = repair(weak, trail, first).await {
            // An outage of the archive is not this segment's fault, so it keeps its turn.
            let location = trail.name_at(first).and_then(|name| location(trail, &name));
            if location != Some(Location::Archived) {
                indexes.backlog().queued.insert(first, Instant::now() + RETRY_PAUSE);
            }
            return Err(error);
        }
        indexes.backlog().queued.remove(&first);
        Ok(true)
    }

    /// Checks one index. Damage must be found even if no query reads it, because it keeps old data keys in use.
    fn scrub(&mut self, trail: &Trail, indexes: &IndexState) {
        if Instant::now() < self.scrub_at {
            return;
        }
        let Some(name) = trail.names(self.scrub_position, 1).pop() else {
            (self.scrub_position, self.scrub_at) = (0, Instant::now() + SCRUB_PAUSE);
            return;
        };
        self.scrub_position += 1;
        if read_index_of(trail.files(), &name).is_err() {
            indexes.enqueue(&name);
        }
    }
}

/// Queues the segments that were closed since the last call, and returns the newest one that is due.
fn next_due(trail: &Trail, indexes: &IndexState) -> Option<AuditIndex> {
    let seen = indexes.backlog().seen;
    let new = trail.names(seen, usize::MAX);
    let (mut backlog, now) = (indexes.backlog(), Instant::now());
    backlog.queued.extend(new.iter().map(|name| (name.first, now)));
    backlog.seen += new.len();
    backlog.queued.iter().rfind(|(_, due)| **due <= now).map(|(first, _)| *first)
}

/// Compares the index files with the list of segments. Queues local and archived segments without an index, and removes outdated
/// indexes, which reveal something of the payloads that retention has dropped.
async fn sweep(trail: &Trail, indexes: &IndexState) -> Result<(), StorageError> {
    let files = trail.files();
    let is_index = |address: &Digest| BlobKind::of(address).is_some_and(|(kind, _)| kind == BlobKind::Index);
    // Files are listed first, so that none of them belongs to a segment that is added later.
    let mut parts: BTreeSet<Digest> = files.parts()?.into_iter().filter(is_index).collect();
    yield_now().await;
    let mut unused: BTreeSet<Digest> = files.addresses()?.into_iter().filter(is_index).collect();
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
            if !unused.remove(&address) && location(trail, name).is_some_and(|at| at != Location::Lacking) {
                indexes.backlog().queued.insert(name.first, Instant::now());
            }
        }
    }
    indexes.backlog().seen = seen;
    for address in parts {
        files.remove(&address, SegmentCopy::Part)?;
    }
    for address in unused {
        // A node that is rebuilding its rows does not know its later segments yet.
        let is_ahead = read_index(files, &address).is_ok_and(|(index, _)| {
            trail.name_at(AuditIndex(index.span().from)).is_none_or(|name| index_address(&name) == address)
        });
        if !is_ahead {
            files.remove(&address, SegmentCopy::Whole)?;
            indexes.cache().clear();
        }
        yield_now().await;
    }
    Ok(())
}

fn location(trail: &Trail, name: &SegmentName) -> Option<Location> {
    trail.locate(name.first, &name.address).map(|(_, location)| location)
}

/// Builds or downloads the index of the segment that begins with `first`, unless it has a usable one.
async fn repair(weak: &WeakHandle, trail: &Trail, first: AuditIndex) -> Result<(), StorageError> {
    let Some(name) = trail.name_at(first) else { return Ok(()) };
    let (files, address) = (trail.files(), index_address(&name));
    match read_index_of(files, &name) {
        Ok(_) => return Ok(()),
        Err(IndexError::Storage(StorageError::Corrupt { .. })) => {
            files.remove(&address, SegmentCopy::Whole)?
        }
        Err(IndexError::Missing | IndexError::Storage(_) | IndexError::Format(_)) => {}
    }
    let is_local = || trail.local_segment(name.first).is_some_and(|local| local.name == name);
    if !is_local() {
        return match weak.upgrade().filter(|_| location(trail, &name) == Some(Location::Archived)) {
            Some(handle) => download_index(&handle, &name).await,
            None => Ok(()),
        };
    }
    let built = build(trail, &name).await;
    // The segment may have been rewritten or removed meanwhile. A sweep follows either.
    if is_local() { write_blob(files, &address, &built?) } else { Ok(()) }
}

/// Returns the index that was built when the segment was closed. Otherwise reads the file of exactly this name, so that
/// the index cannot mix two versions of the segment.
async fn build(trail: &Trail, name: &SegmentName) -> Result<Vec<u8>, StorageError> {
    let built =
        trail.unstored_index.lock().unwrap_or_else(PoisonError::into_inner).take_if(|(of, _)| of == name);
    if let Some((_, index)) = built {
        return Ok(index);
    }
    let mut builder = IndexBuilder::new(span_of(name));
    for from in (name.first.0..=name.last.0).step_by(EVENTS_PER_STEP) {
        for event in read_segment(trail.files(), name, AuditIndex(from), EVENTS_PER_STEP)? {
            builder.add(&event.bytes);
        }
        yield_now().await;
    }
    Ok(builder.finish().encode())
}
