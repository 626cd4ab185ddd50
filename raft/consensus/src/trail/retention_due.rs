//! Finds the next segment with payloads past their retention, for the node that owns the retention job.

use only1mcp_cluster::RetentionDue;
use only1mcp_domain::State;
use only1mcp_domain::audit::{self, DropRule, EventSet, HeldCalls, RetentionClass};
use only1mcp_domain::ids::{AuditIndex, PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{AppliedDrop, PayloadDrop};
use only1mcp_domain::time::TimestampMs;
use only1mcp_storage::{SegmentName, StorageError};
use tokio::task::yield_now;

use super::catalog::{ChainedSegment, Location};
use super::error::TrailError;
use super::expire::{for_each_event, rewrite};
use super::manifest::Trail;
use crate::handle::Handle;

impl Handle {
    /// Returns the first such segment that begins at or after `from`. The newest event of a segment decides for the
    /// whole segment.
    /// Errors: a segment cannot be read here at the moment.
    pub async fn retention_due(&self, from: AuditIndex) -> Result<Option<RetentionDue>, TrailError> {
        let (trail, state) = (self.trail(), self.state());
        let mut next = from;
        let exempt = state.exemptions();
        loop {
            let Some(segment) = trail.next_segment(next) else { return Ok(None) };
            next = AuditIndex(segment.name.last.0.saturating_add(1));
            let drops: Vec<&AppliedDrop> =
                state.drops_of(segment.name.first).map(|dropped| &**dropped).collect();
            // Skipped for now if this node has not carried out the last drop yet, or lacks the segment.
            let number = drops.last().map_or(0, |last| last.drop.number).saturating_add(1);
            let current = drops.last().is_none_or(|last| last.drop.address == segment.name.address);
            let location =
                trail.locate(segment.name.first, &segment.name.address).map(|(_, location)| location);
            if !current || location.is_none_or(|location| location == Location::Lacking) {
                continue;
            }
            let newest = match drops.last() {
                Some(last) => last.drop.newest,
                None => self.with_archive(|| newest_event_time(&trail, &segment)).await?,
            };
            let corrected = state.clock.rewinds.corrected(segment.name.last, newest);
            let past =
                |class: &RetentionClass| state.retention.days.is_past(*class, corrected, state.horizon());
            let classes: Vec<RetentionClass> = RetentionClass::ALL.into_iter().filter(past).collect();
            if classes.is_empty() {
                // Corrected times never decrease, so all later segments are newer.
                return Ok(None);
            }
            let classes: Vec<_> = classes
                .into_iter()
                .filter(|class| !already_dropped(&state, &exempt, &drops, *class))
                .collect();
            if classes.is_empty() {
                yield_now().await;
                continue;
            }
            let rule = DropRule { classes, ..exempt.clone() };
            // Legal holds on persons were lifted repeatedly. What is left in this segment must not delay the
            // others.
            if usize::try_from(number).is_ok_and(|number| number > limits::RETENTION_DROPS_PER_SEGMENT_MAX)
                && state.is_drop_bounded(segment.name.first, &rule)
            {
                tracing::warn!(
                    code = "RETENTION_DROPS_MAX",
                    first = segment.name.first.0,
                    last = segment.name.last.0,
                    "no more payloads can be dropped from this segment: what is left in it stays"
                );
                yield_now().await;
                continue;
            }
            self.download(segment.name.first, segment.name.address).await?;
            return plan_drop(&trail, &state, segment, number, rule, newest).await.map(Some);
        }
    }
}

/// Returns whether payloads of this class were dropped before, and all persons who were exempt then are still on hold.
fn already_dropped(state: &State, exempt: &DropRule, drops: &[&AppliedDrop], class: RetentionClass) -> bool {
    let held = |whose: &(TenantId, PrincipalId)| {
        state.subjects.get(whose).is_some_and(|subject| !subject.hold.is_empty())
    };
    drops.iter().any(|dropped| {
        let rule = &dropped.drop.rule;
        rule.classes.contains(&class) && rule.held.iter().all(held) && exempt.keeps_tenants_of(rule)
    })
}

fn newest_event_time(trail: &Trail, segment: &ChainedSegment) -> Result<TimestampMs, TrailError> {
    let last = trail.events(segment.name.last, 1)?;
    let read = last.first().and_then(|event| audit::decode(&event.bytes).ok());
    let unread = || StorageError::Corrupt {
        what: format!("segment {}", segment.name.address),
        detail: "its last event cannot be read".into(),
    };
    Ok(read.ok_or_else(unread)?.log_time)
}

/// Returns the events of a segment on this node that belong to calls which `rule` holds.
async fn held_call_events(
    trail: &Trail,
    state: &State,
    name: &SegmentName,
    rule: &DropRule,
) -> Result<EventSet, StorageError> {
    let earlier: Vec<_> = state.drops_of(name.first).map(|dropped| &dropped.drop.rule).collect();
    let Some(mut calls) = HeldCalls::new(rule, &earlier) else {
        return Ok(EventSet::default());
    };
    for_each_event(trail, name, |event| {
        if let Ok(read) = audit::decode(&event.bytes) {
            calls.add(event.index, &read);
        }
        Ok(())
    })
    .await?;
    Ok(calls.finish())
}

pub(super) async fn plan_drop(
    trail: &Trail,
    state: &State,
    segment: ChainedSegment,
    number: u32,
    mut rule: DropRule,
    newest: TimestampMs,
) -> Result<RetentionDue, TrailError> {
    rule.held_call_events = held_call_events(trail, state, &segment.name, &rule).await?;
    let rewritten = rewrite(trail, segment, &rule, number).await?;
    let drop = PayloadDrop {
        first: segment.name.first,
        last: segment.name.last,
        number,
        from: segment.name.address,
        address: rewritten.name.address,
        bytes: rewritten.name.bytes,
        rule,
        newest: newest.max(rewritten.newest),
        dropped: rewritten.dropped(),
        digest: rewritten.digest,
        costs: None,
    };
    Ok(RetentionDue { drop, counts: rewritten.counts })
}
