//! Policy history: earlier versions of the records that decisions depend on.

use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use crate::ids::TenantId;
use crate::model::AnyRecord;
use crate::time::TimestampMs;

/// A record version that an entry replaced.
#[derive(Clone, PartialEq, Debug)]
pub struct Version {
    pub tenant: TenantId,
    pub log_index: u64,
    /// The position among the versions that the entry replaced.
    pub ordinal: u32,
    /// The log time of the entry.
    pub until: TimestampMs,
    pub was: PreviousRecord,
}

#[derive(Clone, PartialEq, Debug)]
pub enum PreviousRecord {
    /// The entry created the record.
    Absent { kind: String, name: String },
    /// Only the fields that affect decisions; see [`AnyRecord::deciding_part`].
    Record(Box<AnyRecord>),
}

/// A row of `Table::Past`.
#[derive(Clone, PartialEq, Debug)]
pub enum PolicyHistoryRow {
    /// Every change from this time on is recorded.
    Since(TimestampMs),
    /// Changes between these times may have been lost with an earlier epoch.
    Gap {
        from: TimestampMs,
        to: TimestampMs,
    },
    /// Versions of the tenant that were replaced up to this time were dropped.
    Dropped {
        tenant: TenantId,
        until: TimestampMs,
    },
    Version(Arc<Version>),
}

/// Tenant, log index and ordinal of a version.
pub(crate) type VersionKey = (TenantId, u64, u32);

/// The policy history. It is empty below the feature level that introduced it.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct PolicyHistory {
    pub since: Option<TimestampMs>,
    pub gaps: OrdMap<TimestampMs, TimestampMs>,
    pub dropped: OrdMap<TenantId, TimestampMs>,
    pub versions: OrdMap<VersionKey, Arc<Version>>,
    /// Derived from `versions`, like the next two.
    pub by_age: OrdSet<(TimestampMs, VersionKey)>,
    pub bytes: OrdMap<TenantId, usize>,
    /// The tenants that are above the lowest bound of any feature level.
    pub large: OrdSet<TenantId>,
}

impl PolicyHistory {
    /// Returns the bytes that the versions of a tenant take.
    pub fn size_bytes(&self, tenant: &TenantId) -> usize {
        self.bytes.get(tenant).copied().unwrap_or(0)
    }

    /// Returns the versions of a tenant, oldest first.
    pub fn of_tenant<'p>(
        &'p self,
        tenant: &TenantId,
    ) -> impl DoubleEndedIterator<Item = &'p Arc<Version>> + use<'p> {
        let all = (tenant.clone(), 0, 0)..=(tenant.clone(), u64::MAX, u32::MAX);
        self.versions.range(all).map(|(_, version)| version)
    }
}
