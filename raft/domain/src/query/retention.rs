//! Which audit events were dropped, and which tenants are being purged.

use std::sync::Arc;

use crate::audit::{ChainedEvent, DropRule, Expired, decode};
use crate::ids::{AuditIndex, TenantId};
use crate::limits;
use crate::model::{AppliedDrop, Purge};
use crate::state::State;

/// The tenants whose events are dropped together. A drop lists them in its row.
const TENANTS_PER_DROP: usize = 16;

impl State {
    /// Returns the stage of the tenant's purge; `None` if none has begun.
    pub fn purge_of(&self, tenant: &TenantId) -> Option<&Purge> {
        self.tenant_retention.get(tenant)?.purge.as_ref()
    }

    /// Returns the tenants whose purge has begun or is done.
    pub fn purged_tenants(&self) -> impl Iterator<Item = &TenantId> {
        self.tenant_retention.iter().filter(|(_, own)| own.purge.is_some()).map(|(id, _)| id)
    }

    /// Returns the next purged tenants whose events have to be dropped, each with the last event to look at.
    pub fn purges_due(&self) -> impl Iterator<Item = (&TenantId, AuditIndex)> {
        let due = self.tenant_retention.iter().filter_map(|(id, own)| match own.purge {
            Some(Purge::Events { last }) => Some((id, last)),
            Some(Purge::Records { .. } | Purge::Done { .. }) | None => None,
        });
        due.take(TENANTS_PER_DROP)
    }

    /// Returns the events with which a segment ends early, because payloads are dropped only from closed segments.
    pub fn early_segment_ends(&self) -> impl Iterator<Item = AuditIndex> {
        self.tenant_retention.values().filter_map(|own| match own.purge {
            Some(Purge::Events { last } | Purge::Done { last }) => Some(last),
            Some(Purge::Records { .. }) | None => None,
        })
    }

    /// Whether a drop by `rule` counts against the bound on drops in the segment that begins with `first`. Only
    /// repetitions do, so that one tenant's changing holds cannot keep the events of others.
    pub fn is_drop_bounded(&self, first: AuditIndex, rule: &DropRule) -> bool {
        let earlier = || self.drops_of(first).map(|dropped| &dropped.drop.rule);
        self.feature_level() < limits::release_35::AUTHORITY
            || (rule.classes.iter().all(|class| earlier().any(|rule| rule.classes.contains(class)))
                && rule.purged.iter().all(|tenant| earlier().any(|rule| rule.purged.contains(tenant))))
    }

    /// Returns the drops of the segment that begins with `first`, in order.
    pub fn drops_of(&self, first: AuditIndex) -> impl DoubleEndedIterator<Item = &Arc<AppliedDrop>> {
        self.dropped.range((first, 0)..=(first, u32::MAX)).map(|(_, dropped)| dropped)
    }

    /// Returns the mark that replaces the payload of `event`, and the index of the event that records the drop. `None`
    /// if the payload stays, or if no drop explains the mark that the event has.
    pub fn expired(&self, event: &ChainedEvent) -> Option<(Expired, AuditIndex)> {
        let mut drops = self.drops_covering(event.index).filter(|dropped| dropped.record.0 > 0).peekable();
        drops.peek()?;
        if let Some(mark) = Expired::parse(&event.bytes) {
            return drops
                .find(|dropped| dropped.drop.number == mark.number)
                .map(|dropped| (mark, dropped.record));
        }
        let read = decode(&event.bytes).ok()?;
        drops.find_map(|dropped| {
            let AppliedDrop { drop, record } = &**dropped;
            let class = drop.rule.takes_at(event.index, &read)?;
            Some((Expired { class, number: drop.number }, *record))
        })
    }

    /// Returns the drops of the segment that contains `index`.
    pub fn drops_covering(&self, index: AuditIndex) -> impl DoubleEndedIterator<Item = &Arc<AppliedDrop>> {
        let last = self.dropped.range(..=(index, u32::MAX)).next_back().map(|(_, dropped)| &dropped.drop);
        let first = last.filter(|drop| drop.last >= index).map_or(AuditIndex(0), |drop| drop.first);
        self.drops_of(first)
    }
}
