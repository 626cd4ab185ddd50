//! Counts the recordings that were due and are not stored, for metrics and alarms.

use std::collections::BTreeMap;

use parking_lot::Mutex;

/// Why a recording was not stored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Gap {
    /// Calls produce recordings faster than the node writes them.
    QueueFull,
    /// The node's recordings have reached their limit.
    StoreFull,
    /// The tenant's recordings have reached their limit.
    TenantFull,
    DiskLow,
    /// The node has no key of the caller.
    NoKey,
    WriteFailed,
}

impl Gap {
    const ALL: [Self; 6] =
        [Self::QueueFull, Self::StoreFull, Self::TenantFull, Self::DiskLow, Self::NoKey, Self::WriteFailed];

    /// The name in metrics and alarms.
    pub fn name(self) -> &'static str {
        match self {
            Self::QueueFull => "queue_full",
            Self::StoreFull => "store_full",
            Self::TenantFull => "tenant_full",
            Self::DiskLow => "disk_low",
            Self::NoKey => "no_key",
            Self::WriteFailed => "write_failed",
        }
    }
}

#[derive(Default)]
struct Count {
    total: u64,
    unreported: u64,
}

#[derive(Default)]
pub(crate) struct Gaps(Mutex<BTreeMap<Gap, Count>>);

impl Gaps {
    pub(crate) fn add(&self, gap: Gap, recordings: u64) {
        let mut counts = self.0.lock();
        let count = counts.entry(gap).or_default();
        count.total += recordings;
        count.unreported += recordings;
    }

    pub(crate) fn totals(&self) -> Vec<(Gap, u64)> {
        let counts = self.0.lock();
        Gap::ALL.into_iter().map(|gap| (gap, counts.get(&gap).map_or(0, |count| count.total))).collect()
    }

    /// Describes the gaps since the last report; `None` if there were none.
    pub(crate) fn take_report(&self) -> Option<String> {
        let mut counts = self.0.lock();
        let new = counts.iter_mut().map(|(gap, count)| (gap.name(), std::mem::take(&mut count.unreported)));
        let causes: Vec<String> =
            new.filter(|(_, count)| *count > 0).map(|(name, count)| format!("{count} {name}")).collect();
        (!causes.is_empty()).then(|| format!("recordings were not stored: {}", causes.join(", ")))
    }
}
