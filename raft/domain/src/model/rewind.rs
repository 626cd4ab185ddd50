//! A copy of the state that is rolled back entry by entry. It is valid only for decisions in the named tenants: other
//! records, including API keys, keep their current values. Only `apply` writes records, so it implements [`Rewind::step`].

use std::sync::Arc;

use crate::ids::TenantId;
use crate::model::Version;
use crate::state::State;
use crate::time::TimestampMs;

/// Why the policy of a past time is not known.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HistoryUnavailable {
    /// The feature level is too low.
    NotBegun,
    /// It is known from this time on.
    Before(TimestampMs),
    /// The cluster was restored from a backup, or recovered without a majority: what was changed between these times may
    /// be lost.
    Gap { from: TimestampMs, to: TimestampMs },
}

/// A state that is being rolled back.
pub struct Rewind {
    pub(crate) state: State,
    tenants: Vec<TenantId>,
    /// The versions still to restore, newest last.
    pub(crate) left: Vec<Arc<Version>>,
    /// The log index of the last recorded change before these, or 0.
    pub(crate) earlier: u64,
}

impl State {
    /// Returns the current state, ready to be rolled back as far as `from`. `system` is rolled back with the named
    /// tenants, because they share its upstreams and roles.
    /// Errors: the policy is unknown for some time between `from` and `to`.
    pub fn rewind(
        &self,
        named: &[&TenantId],
        from: TimestampMs,
        to: TimestampMs,
    ) -> Result<Rewind, HistoryUnavailable> {
        let past = &self.past;
        let mut tenants: Vec<TenantId> = named.iter().copied().cloned().chain([TenantId::system()]).collect();
        tenants.sort();
        tenants.dedup();
        let dropped = tenants.iter().filter_map(|tenant| past.dropped.get(tenant).copied());
        let complete = dropped.fold(past.since.ok_or(HistoryUnavailable::NotBegun)?, TimestampMs::max);
        if from < complete {
            return Err(HistoryUnavailable::Before(complete));
        }
        if let Some((begin, end)) = past.gaps.iter().find(|(begin, end)| **begin < to && from < **end) {
            return Err(HistoryUnavailable::Gap { from: *begin, to: *end });
        }
        let (mut left, mut earlier) = (Vec::new(), 0);
        for tenant in &tenants {
            for version in past.of_tenant(tenant).rev() {
                if version.until <= from {
                    earlier = version.log_index.max(earlier);
                    break;
                }
                left.push(version.clone());
            }
        }
        left.sort_by_key(|version| (version.log_index, version.ordinal));
        Ok(Rewind { state: self.clone(), tenants, left, earlier })
    }
}

impl Rewind {
    pub fn state(&self) -> &State {
        &self.state
    }

    /// The tenants whose records are rolled back.
    pub fn tenants(&self) -> &[TenantId] {
        &self.tenants
    }

    /// The versions still to restore, newest last.
    pub fn left(&self) -> &[Arc<Version>] {
        &self.left
    }

    /// The versions that the next step restores: those of one entry. Empty when the rollback is complete.
    pub fn next_step(&self) -> &[Arc<Version>] {
        let Some(last) = self.left.last() else { return &[] };
        let first = self.left.partition_point(|version| version.log_index < last.log_index);
        self.left.get(first..).unwrap_or_default()
    }
}
