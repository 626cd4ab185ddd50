//! Closes the open segment, by writing its file, as soon as it is full or a tenant's purge ends it.
//!
//! It makes two passes over the events: one for the segment's name and index, one for its file. The file is synced and
//! fully read back before it is used. After a crash the work restarts, and an existing file is verified instead of
//! rewritten.

use std::sync::Arc;

use only1mcp_cluster::Background;
use only1mcp_domain::State;
use only1mcp_domain::audit::{ChainHead, ChainedEvent};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_index::{IndexBuilder, Span};
use only1mcp_storage::{SegmentCopy, SegmentDraft, SegmentEntry, SegmentWriter, StorageError};
use tokio::task::yield_now;
use tokio::time::{Duration, sleep, timeout};

use super::costs;
use super::error::TrailError;
use super::formats::may_convert;
use super::manifest::Trail;
use crate::handle::WeakHandle;
use crate::store::rows;

/// Events taken at a time.
const EVENTS_PER_STEP: usize = 512;
/// The delay after a failure, in which a full disk may get free space.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// The time after which the cost files are checked even if no segment was closed.
const IDLE_CHECK: Duration = Duration::from_secs(5);
/// The delay while the state of the newest events is not published yet.
const STATE_PAUSE: Duration = Duration::from_millis(5);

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
        let (state, derived, closed_before) = (handle.state(), handle.derived().clone(), trail.closed());
        drop(handle);
        // Only a state that includes an event says whether a segment ends with it.
        let pause = if state.chain.index < head { STATE_PAUSE } else { IDLE_CHECK };
        let head = head.min(state.chain.index);
        let mut closed = close_due(&trail, head, &state, &background).await.map(|()| false);
        if trail.closed() != closed_before {
            derived.wake();
        }
        if closed.is_ok() {
            let trail = trail.clone();
            closed = background.run(move || costs::maintain(&trail, &state)).await;
        }
        let is_due = trail.unstored().is_due();
        // If that fails, the next entry stops the node.
        if let Some(trail) = is_due.then(|| trail.clone())
            && background.run(move || trail.store()).await.is_err()
        {
            return;
        }
        match closed {
            Ok(true) => yield_now().await,
            Ok(false) => {
                drop(trail);
                let _ = timeout(pause, due.notified()).await;
            }
            Err(error) if error.is_closed() => return,
            Err(error) => {
                tracing::error!(code = error.code(), %error, "cannot close the audit segment yet; retrying");
                drop(trail);
                sleep(RETRY_PAUSE).await;
            }
        }
    }
}

/// Closes every full segment up to `head`.
async fn close_due(
    trail: &Arc<Trail>,
    head: AuditIndex,
    state: &State,
    background: &Background,
) -> Result<(), TrailError> {
    let has_cost_files = may_convert(state);
    loop {
        while !trail.delete_closed_rows()? {
            yield_now().await;
        }
        let after = trail.closed();
        let span = next_segment(trail, state, after.index);
        if head.0 < span.to {
            return Ok(());
        }
        match close_segment(trail, after, span, has_cost_files, background).await {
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
    span: Span,
    has_cost_files: bool,
    background: &Background,
) -> Result<(), TrailError> {
    let files = trail.files();
    let events = usize::try_from(span.to.saturating_sub(after.index.0)).unwrap_or(usize::MAX);
    let mut draft = SegmentDraft::after(after, events)?;
    let mut index = IndexBuilder::new(span);
    for_each_event(trail, span, |event, is_own| {
        index.add(&event.bytes);
        if is_own { draft.add_own(event) } else { draft.add(event) }
    })
    .await?;
    let plan = draft.finish()?;
    let name = plan.name;
    *trail.unstored_index.lock() = Some((name, index.finish().encode()));
    let there = files.size(&name.address, SegmentCopy::Whole)?.is_some();
    if !there || super::check(files, name, after.hash, SegmentCopy::Whole).await.is_err() {
        let mut writer = SegmentWriter::begin(files, plan)?;
        for_each_event(trail, span, |event, _| writer.add(event)).await?;
        writer.finish()?;
    }
    let own = trail.clone();
    let add = move || {
        let costs = if has_cost_files { costs::write_cost_file(&own, &name)? } else { None };
        Ok::<(), TrailError>(own.add_segment(after, SegmentEntry { costs, ..SegmentEntry::new(name) })?)
    };
    background.run(add).await?;
    tracing::info!(segment = %name.address, first = name.first.0, last = name.last.0, "closed an audit segment");
    Ok(())
}

/// Returns the events of the segment that follows `after`. A purge splits a segment in two, and moves no later one.
fn next_segment(trail: &Trail, state: &State, after: AuditIndex) -> Span {
    let events = u64::try_from(trail.segment_events()).unwrap_or(u64::MAX);
    let from = after.0.saturating_add(1);
    let is_remainder = state.early_segment_ends().any(|end| end == after);
    let full = if is_remainder { from.next_multiple_of(events) } else { after.0.saturating_add(events) };
    let early = state.early_segment_ends().filter(|end| *end > after);
    Span { from, to: early.map(|end| end.0).fold(full, u64::min) }
}

/// Calls `take` with each event of the next segment, and with whether it has never left memory.
async fn for_each_event(
    trail: &Trail,
    span: Span,
    mut take: impl FnMut(&ChainedEvent, bool) -> Result<(), StorageError>,
) -> Result<(), TrailError> {
    let count = |events: usize| u64::try_from(events).unwrap_or(u64::MAX);
    let (mut done, end) = (AuditIndex(span.from.saturating_sub(1)), span.to);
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
