//! Drops payloads as ordered by log entries. The segment's file is rewritten without them, identically on every node,
//! and the old file is removed. The hash chain does not change, so proofs and checkpoints stay valid.
//!
//! The entry is not trusted: its claims about the segment are recomputed from the events, and on a mismatch the
//! payloads are kept. The old file is removed only after the new one is synced and fully read back. After a crash the
//! work restarts.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_cluster::idle;
use only1mcp_domain::audit::{self, ChainHead, ChainedEvent, DropRule, Expired, RetentionClass};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::model::{AppliedDrop, PayloadDrop};
use only1mcp_domain::time::TimestampMs;
use only1mcp_storage::{
    SegmentCopy, SegmentDraft, SegmentName, SegmentPlan, SegmentWriter, StorageError, read_segment,
    segment_range,
};
use sha3::{Digest as _, Sha3_256};
use tokio::task::yield_now;
use tokio::time::{Duration, sleep};

use super::catalog::{ChainedSegment, Location};
use super::error::{ArchiveProblem, TrailError};
use super::manifest::Trail;
use crate::handle::{Handle, WeakHandle};

/// Events read at a time.
const EVENTS_PER_READ: usize = 128;
/// The delay while a segment is not here yet.
const WAIT_PAUSE: Duration = Duration::from_millis(200);
/// The delay after a failure, in which a full disk may get free space.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// A segment as it will be after a drop.
pub(super) struct Rewrite {
    plan: SegmentPlan,
    pub name: SegmentName,
    /// The number of payloads to be dropped, by class.
    pub counts: Vec<(RetentionClass, u32)>,
    /// A digest over the index and digest of their events.
    pub digest: Digest,
    /// Log time of the newest event that can be read.
    pub newest: TimestampMs,
}

impl Rewrite {
    pub fn dropped(&self) -> u32 {
        self.counts.iter().fold(0, |sum, (_, count)| sum.saturating_add(*count))
    }
}

/// Returns the event as it will be stored, its class if its payload is dropped, and its log time. An event whose bytes
/// cannot be read stays as it is.
pub(super) fn without_payload(
    event: &ChainedEvent,
    rule: &DropRule,
    number: u32,
) -> (ChainedEvent, Option<RetentionClass>, Option<TimestampMs>) {
    let read = audit::decode(&event.bytes).ok();
    let class = read.as_ref().and_then(|read| rule.takes_at(event.index, read));
    let bytes = class.map_or_else(|| event.bytes.clone(), |class| Expired { class, number }.bytes());
    (ChainedEvent { bytes, ..event.clone() }, class, read.map(|read| read.log_time))
}

/// Calls `take` with each event of a segment on this node.
pub(super) async fn for_each_event(
    trail: &Trail,
    name: &SegmentName,
    mut take: impl FnMut(&ChainedEvent) -> Result<(), StorageError>,
) -> Result<(), StorageError> {
    let mut next = name.first;
    while next <= name.last {
        let events = read_segment(trail.files(), name, next, EVENTS_PER_READ)?;
        events.iter().try_for_each(&mut take)?;
        let read = u64::try_from(events.len()).unwrap_or(u64::MAX);
        next = AuditIndex(next.0.saturating_add(read.max(1)));
        yield_now().await;
    }
    Ok(())
}

/// Computes what `rule` drops from a segment on this node. Writes nothing.
pub(super) async fn rewrite(
    trail: &Trail,
    ChainedSegment { name, before }: ChainedSegment,
    rule: &DropRule,
    number: u32,
) -> Result<Rewrite, StorageError> {
    let events = usize::try_from(name.last.0.saturating_sub(name.first.0).saturating_add(1));
    let head = ChainHead { index: AuditIndex(name.first.0.saturating_sub(1)), hash: before };
    let mut draft = SegmentDraft::after(head, events.unwrap_or(usize::MAX))?.rewritten();
    let classes = if rule.purged.is_empty() { rule.classes.as_slice() } else { &RetentionClass::ALL };
    let mut counts: Vec<(RetentionClass, u32)> = classes.iter().map(|class| (*class, 0)).collect();
    let (mut hasher, mut newest) = (Sha3_256::new(), TimestampMs(0));
    let rewinds = trail.rewinds().until(name.last);
    for_each_event(trail, &name, |event| {
        let (left, class, at) = without_payload(event, rule, number);
        newest = at.map_or(newest, |at| rewinds.corrected(event.index, at).max(newest));
        if let Some((_, count)) = counts.iter_mut().find(|(of, _)| Some(*of) == class) {
            *count = count.saturating_add(1);
            hasher.update(event.index.0.to_be_bytes());
            hasher.update(event.digest.0);
        }
        draft.add(&left)
    })
    .await?;
    let plan = draft.finish()?;
    let (name, digest) = (plan.name, Digest(hasher.finalize().into()));
    Ok(Rewrite { plan, name, counts, digest, newest })
}

/// Returns whether the entry's statements about the segment match its events.
fn matches_drop(rewritten: &Rewrite, drop: &PayloadDrop) -> bool {
    let name = (rewritten.name.first, rewritten.name.last, rewritten.name.address, rewritten.name.bytes);
    name == (drop.first, drop.last, drop.address, drop.bytes)
        && (rewritten.dropped(), rewritten.digest) == (drop.dropped, drop.digest)
        && rewritten.newest <= drop.newest
}

/// Runs until Raft stops.
pub async fn run(weak: WeakHandle) {
    let Some(handle) = weak.upgrade() else { return };
    let (mut administered, mut lacking) = (handle.administered(), handle.trail().watch_lacking());
    drop(handle);
    let mut dropper = PayloadDropper::default();
    let mut finished = None;
    loop {
        let Some(handle) = weak.upgrade() else { return };
        if handle.stopped_because().is_some() {
            return;
        }
        administered.mark_unchanged();
        let (trail, drops) = (handle.trail(), handle.state().dropped.clone());
        dropper.now = handle.state().log_time;
        drop(handle);
        // A snapshot may have brought back segments as they were before a drop.
        let changes = *lacking.borrow_and_update();
        if finished.as_ref().is_none_or(|(before, finished)| *before != changes || !drops.ptr_eq(finished)) {
            let result = dropper.apply_drops(&trail, drops.values()).await;
            match result {
                // A segment that is not closed on this node yet is checked again shortly.
                Ok(all) => finished = all.then_some((changes, drops)),
                Err(error) if error.is_closed() => return,
                Err(TrailError::Archived { first, address, .. }) => {
                    let Some(handle) = weak.upgrade() else { return };
                    if !dropper.download(&handle, first, address).await {
                        drop(handle);
                        sleep(RETRY_PAUSE).await;
                    }
                    continue;
                }
                Err(error) => {
                    tracing::error!(code = error.code(), %error, "audit payloads could not be dropped yet");
                    sleep(RETRY_PAUSE).await;
                    continue;
                }
            }
        }
        drop(trail);
        let woken = tokio::select! {
            biased;
            changed = idle(administered.changed()) => changed,
            changed = lacking.changed() => changed,
            () = sleep(WAIT_PAUSE), if finished.is_none() => Ok(()),
        };
        if woken.is_err() {
            return;
        }
    }
}

/// Carries out drops, and remembers them so that none is done twice.
#[derive(Default)]
pub(super) struct PayloadDropper {
    /// Drops whose old file was removed.
    old_file_removed: BTreeSet<(AuditIndex, u32)>,
    /// Drops that do not match the events.
    refused: BTreeSet<(AuditIndex, u32)>,
    /// An archived segment that another member has already replaced and deleted.
    deleted: Option<Digest>,
    now: TimestampMs,
}

impl PayloadDropper {
    /// Downloads an archived segment that is to be rewritten. Returns false if that has to be tried again later.
    async fn download(&mut self, handle: &Handle, first: AuditIndex, address: Digest) -> bool {
        match handle.download(first, address).await {
            Ok(()) => true,
            Err(TrailError::Archive {
                problem: ArchiveProblem::Missing | ArchiveProblem::NotConfigured,
                ..
            }) => {
                self.deleted = Some(address);
                true
            }
            Err(_) => false,
        }
    }

    /// Carries out all `drops`. Returns false if something is left to do.
    pub(super) async fn apply_drops(
        &mut self,
        trail: &Trail,
        drops: impl Iterator<Item = &Arc<AppliedDrop>>,
    ) -> Result<bool, TrailError> {
        let mut all = true;
        for AppliedDrop { drop, .. } in drops.map(|dropped| &**dropped) {
            let key = (drop.first, drop.number);
            if (drop.from == drop.address && drop.costs.is_none()) || self.refused.contains(&key) {
                continue;
            }
            let Some(segment) = trail.segment_from(drop.first) else {
                all = false;
                continue;
            };
            match trail.purge_costs(drop, self.deleted, self.now) {
                Err(TrailError::Lacking { .. }) => all = false,
                result => result?,
            }
            if drop.from == drop.address {
                continue;
            }
            if segment.name.address == drop.from {
                // The old file may have been removed before and have come back.
                self.old_file_removed.remove(&key);
                if !self.expire(trail, segment, drop).await? {
                    self.refused.insert(key);
                }
            }
            all &= self.remove_old_file(trail, drop)?;
        }
        Ok(all)
    }

    /// Replaces a segment's file by one without the dropped payloads. Returns false if the drop does not match the
    /// segment here.
    async fn expire(
        &self,
        trail: &Trail,
        segment: ChainedSegment,
        drop: &PayloadDrop,
    ) -> Result<bool, TrailError> {
        let (files, old) = (trail.files(), segment.name);
        let new = SegmentName { address: drop.address, bytes: drop.bytes, ..old };
        if (old.first, old.last) != (drop.first, drop.last) {
            return Ok(false);
        }
        let Some((file, location)) = trail.locate(old.first, &old.address) else { return Ok(true) };
        if location == Location::Lacking
            || (location == Location::Archived && self.deleted == Some(old.address))
        {
            // Other members have the new file, so that one is fetched.
            trail.replace(&old, new, self.now)?;
            return Ok(true);
        }
        trail.ensure_readable(&file, location)?;
        let rewritten = rewrite(trail, segment, &drop.rule, drop.number).await;
        let rewritten = rewritten.map_err(|error| trail.read_failed(&file, error))?;
        if !matches_drop(&rewritten, drop) || rewritten.name != new {
            tracing::error!(
                code = "RETENTION_MISMATCH",
                segment = %old.address,
                first = old.first.0,
                last = old.last.0,
                number = drop.number,
                "an entry's list of payloads to drop does not match this segment: they are kept"
            );
            return Ok(false);
        }
        let dropped = rewritten.dropped();
        let there = files.size(&new.address, SegmentCopy::Whole)?.is_some();
        if !there || super::check(files, new, segment.before, SegmentCopy::Whole).await.is_err() {
            let mut writer = SegmentWriter::begin(files, rewritten.plan)?;
            for_each_event(trail, &old, |event| {
                writer.add(&without_payload(event, &drop.rule, drop.number).0)
            })
            .await?;
            writer.finish()?;
            // INVARIANT: P6 (read back before the old one goes)
            if let Err(error) = super::check(files, new, segment.before, SegmentCopy::Whole).await {
                files.remove(&new.address, SegmentCopy::Whole)?;
                return Err(error.into());
            }
        }
        trail.replace(&old, new, self.now)?;
        trail.count_dropped(dropped);
        tracing::info!(
            segment = %new.address,
            first = new.first.0,
            last = new.last.0,
            dropped,
            "payloads of audit events were dropped"
        );
        Ok(true)
    }

    /// Removes the old file, and any partly fetched copy of it, once the new file is here or archived. Returns false while it is
    /// not.
    fn remove_old_file(&mut self, trail: &Trail, drop: &PayloadDrop) -> Result<bool, StorageError> {
        let key = (drop.first, drop.number);
        if self.old_file_removed.contains(&key) || self.refused.contains(&key) {
            return Ok(true);
        }
        let is_safe = |here: &ChainedSegment| {
            let location = trail.locate(drop.first, &here.name.address).map(|(_, location)| location);
            here.name.address != drop.from && location.is_some_and(|location| location != Location::Lacking)
        };
        let Some(here) = trail.segment_from(drop.first).filter(is_safe) else { return Ok(false) };
        // The old file is removed only if it holds the same events: an entry could name another segment's file.
        if segment_range(trail.files(), &drop.from) == Some((here.name.first, here.name.last)) {
            trail.files().remove(&drop.from, SegmentCopy::Whole)?;
        }
        if trail.files().size(&drop.from, SegmentCopy::Part)?.is_some() {
            trail.files().remove(&drop.from, SegmentCopy::Part)?;
        }
        self.old_file_removed.insert(key);
        Ok(true)
    }
}
