//! How far log time is believed: the horizon of irreversible actions, and the times at which log time was set back.

use std::sync::Arc;

use crate::audit::AuditEvent;
use crate::command::Secret32;
use crate::ids::AuditIndex;
use crate::limits;
use crate::model::ApiKey;
use crate::secret::mac;
use crate::state::State;
use crate::time::TimestampMs;

/// It keeps its default before release 35.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ClockState {
    /// How far the horizon is behind log time.
    pub unconfirmed_ms: u64,
    /// How far log time can return without an operator: the sum of the recent unconfirmed jumps.
    pub reversible_ms: u64,
    /// The log time at which the latest jump ended.
    pub jumped_to: TimestampMs,
    /// An operator has confirmed that this time has come.
    pub confirmed_until: TimestampMs,
    pub rewinds: Rewinds,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClockAdjustment {
    /// An operator confirms all jumps up to this time.
    Confirm { until: TimestampMs },
    /// A node asks to undo unconfirmed jumps, because most clocks have returned.
    Return,
    /// An operator sets log time back to the voters' clocks, however it got ahead.
    Repair,
}

/// Log time was set back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClockRewind {
    /// The event that records it, which is the first with the corrected time.
    pub index: AuditIndex,
    pub from: TimestampMs,
    pub to: TimestampMs,
}

/// Oldest first.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Rewinds(pub Arc<[ClockRewind]>);

impl Rewinds {
    /// Returns the time at which the event `index`, or a cost record of it, counts: its own time `at`, but no later than
    /// any rewind that followed it. Unlike the recorded times, these never decrease along the trail.
    pub fn corrected(&self, index: AuditIndex, at: TimestampMs) -> TimestampMs {
        self.0.iter().rev().take_while(|rewind| rewind.index > index).fold(at, |at, rewind| at.min(rewind.to))
    }

    /// Returns the event `index` with its corrected log time.
    pub fn redated<T>(&self, index: AuditIndex, mut event: AuditEvent<T>) -> AuditEvent<T> {
        event.log_time = self.corrected(index, event.log_time);
        event
    }

    /// The event of the latest rewind; 0 if there is none. Whatever was derived from times is obsolete when it changes.
    pub fn last_index(&self) -> AuditIndex {
        self.0.last().map_or(AuditIndex(0), |rewind| rewind.index)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the rewinds up to the event `last`.
    pub fn until(&self, last: AuditIndex) -> Self {
        Self(self.0.iter().copied().filter(|rewind| rewind.index <= last).collect())
    }

    pub fn with(&self, rewind: ClockRewind) -> Self {
        let forgotten = self.0.len().saturating_sub(limits::REWINDS_KEPT - 1);
        Self(self.0.iter().copied().skip(forgotten).chain([rewind]).collect())
    }
}

impl State {
    /// The time by which irreversible actions are due: log time without its unconfirmed jumps.
    pub fn horizon(&self) -> TimestampMs {
        TimestampMs(self.log_time.0.saturating_sub(self.clock.unconfirmed_ms))
    }

    /// The horizon for something that began at `start`. If no jump came after that, all of its age has really elapsed.
    pub fn horizon_since(&self, start: TimestampMs) -> TimestampMs {
        if start >= self.clock.jumped_to { self.log_time } else { self.horizon() }
    }

    /// The earliest time to which log time can return by itself. Short-lived state is kept until this time has passed it,
    /// because it would pile up behind a horizon that lags for months.
    pub fn return_limit(&self) -> TimestampMs {
        TimestampMs(self.log_time.0.saturating_sub(self.clock.reversible_ms))
    }

    /// Whether the key is valid, or would be if log time returned. Whatever ends valid keys must end these. INVARIANT: P4
    pub fn may_be_valid(&self, key: &ApiKey) -> bool {
        key.revoked_at.is_none_or(|at| at > self.log_time)
            && key.expires_at.is_none_or(|at| at > self.return_limit())
    }

    /// The key under which nodes name the files that they derive from history. It changes whenever a past period can: with
    /// a restore, and with a rewind.
    pub fn derived_files_key(&self) -> Option<Secret32> {
        let key = &self.cluster.as_ref()?.session_key;
        Some(match self.clock.rewinds.last_index().0 {
            0 => key.clone(),
            index => Secret32(mac(key, &format!("only1mcp derived files\n{index}")).0),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rewind(index: u64, to: u64) -> ClockRewind {
        ClockRewind { index: AuditIndex(index), from: TimestampMs(1_000), to: TimestampMs(to) }
    }

    #[test]
    fn corrected_times_never_decrease() {
        let rewinds = Rewinds::default().with(rewind(3, 20)).with(rewind(6, 40));
        let recorded = (1..).zip([10, 900, 20, 30, 800, 40, 950]);
        let corrected = recorded.map(|(index, at)| rewinds.corrected(AuditIndex(index), TimestampMs(at)).0);
        assert_eq!(corrected.collect::<Vec<_>>(), [10, 20, 20, 30, 40, 40, 950]);
    }

    #[test]
    fn rewinds_kept() {
        let full = (1..).take(limits::REWINDS_KEPT).fold(Rewinds::default(), |all, n| all.with(rewind(n, n)));
        assert_eq!(full.0.first(), Some(&rewind(1, 1)));
        assert_eq!(full.with(rewind(5_000, 5_000)).0.first(), Some(&rewind(2, 2)));
    }
}
