//! Closes the open segment, by writing its file, as soon as it is full.
//!
//! It makes two passes over the events: one for the segment's name, one for its file. The file is synced and fully
//! read back before it is used. After a crash the work restarts, and an existing file is verified instead of
//! rewritten.

use std::sync::Arc;

use only1mcp_cluster::Background;
use only1mcp_domain::audit::{ChainHead, ChainedEvent};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_storage::{SegmentCopy, SegmentDraft, SegmentWriter, StorageError};
use tokio::task::yield_now;
use tokio::time::{Duration, sleep};

use super::manifest::{Trail, TrailError};
use crate::handle::WeakHandle;
use crate::store::rows;

/// Events taken at a time.
const EVENTS_PER_STEP: usize = 512;
/// The delay after a failure, in which a full disk may get free space.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// Runs until Raft stops.
pub async fn run(weak: WeakHandle) {
    let Some(due) = weak.upgrade().map(|handle| handle.trail().due.clone()) else { return };
    loop {
        let Some(handle) = weak.upgrade() else { return };
        if handle.stopped_because().is_some() {
            return;
        }
        let (trail, background) = (handle.trail(), handle.background().clone());
        let head = *trail.head.borrow();
        handle.tree().add_unsealed(head);
        drop(handle);
        let closed = close_due(&trail, head, &background).await;
        let is_due = trail.unstored().is_due();
        // If that fails, the next entry stops the node.
        if let Some(trail) = is_due.then(|| trail.clone())
            && background.run(move || trail.store()).await.is_err()
        {
            return;
        }
        match closed {
            Ok(()) => {
                drop(trail);
                due.notified().await;
            }
            Err(TrailError::Rows(rows::LoadError::Storage(StorageError::Closed))) => return,
            Err(error) => {
                tracing::error!(code = error.code(), %error, "cannot close the audit segment yet; retrying");
                drop(trail);
                sleep(RETRY_PAUSE).await;
            }
        }
    }
}

/// Closes every full segment up to `head`.
async fn close_due(trail: &Arc<Trail>, head: AuditIndex, background: &Background) -> Result<(), TrailError> {
    loop {
        while !trail.delete_closed_rows()? {
            yield_now().await;
        }
        let after = trail.closed();
        let events = u64::try_from(trail.segment_events()).unwrap_or(u64::MAX);
        if head.0 < after.index.0.saturating_add(events) {
            return Ok(());
        }
        match close_segment(trail, after, background).await {
            Ok(()) => {}
            // A snapshot was installed meanwhile, and its segments replaced this list.
            Err(_) if trail.closed() != after => {}
            Err(error) => return Err(error),
        }
    }
}

async fn close_segment(
    trail: &Arc<Trail>,
    after: ChainHead,
    background: &Background,
) -> Result<(), TrailError> {
    let files = trail.files();
    let mut draft = SegmentDraft::after(after, trail.segment_events())?;
    for_each_event(
        trail,
        after,
        |event, is_own| if is_own { draft.add_own(event) } else { draft.add(event) },
    )
    .await?;
    let plan = draft.finish()?;
    let name = plan.name;
    let there = files.size(&name.address, SegmentCopy::Whole)?.is_some();
    if !there || super::check(files, name, after.hash, SegmentCopy::Whole).await.is_err() {
        let mut writer = SegmentWriter::begin(files, plan)?;
        for_each_event(trail, after, |event, _| writer.add(event)).await?;
        writer.finish()?;
    }
    let own = trail.clone();
    background.run(move || own.add_segment(after, name)).await?;
    tracing::info!(segment = %name.address, first = name.first.0, last = name.last.0, "closed an audit segment");
    Ok(())
}

/// Calls `take` with each event of the next segment, and with whether it has never left memory.
async fn for_each_event(
    trail: &Trail,
    after: ChainHead,
    mut take: impl FnMut(&ChainedEvent, bool) -> Result<(), StorageError>,
) -> Result<(), TrailError> {
    let count = |events: usize| u64::try_from(events).unwrap_or(u64::MAX);
    let (mut done, end) = (after.index, after.index.0.saturating_add(count(trail.segment_events())));
    while done.0 < end {
        let from = AuditIndex(done.0.saturating_add(1));
        let last = AuditIndex(end.min(done.0.saturating_add(count(EVENTS_PER_STEP))));
        let (events, is_own) = trail.shared_events(from, EVENTS_PER_STEP)?;
        for event in events
            .iter()
            .flat_map(|events| events.iter())
            .filter(|event| (from..=last).contains(&event.index))
        {
            take(event, is_own)?;
            done = event.index;
        }
        if done < from {
            let problem = format!("audit events from {from} on are missing");
            return Err(rows::LoadError::State { problem }.into());
        }
        yield_now().await;
    }
    Ok(())
}
