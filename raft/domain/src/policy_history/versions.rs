//! Stores the versions of the policy history, and counts their bytes.

use crate::ids::TenantId;
use crate::limits::{EARLIER_PAST_BYTES_PER_TENANT_MAX, PAST_VERSION_BYTES};
use crate::model::past::VersionKey;
use crate::model::{PolicyHistory, PolicyHistoryRow, PreviousRecord, Version};
use crate::records::{Record, RecordVisitor, visit_record};

impl Version {
    fn place(&self) -> VersionKey {
        (self.tenant.clone(), self.log_index, self.ordinal)
    }

    fn bytes(&self) -> usize {
        struct SizeVisitor;
        impl RecordVisitor for SizeVisitor {
            type Output = usize;

            fn visit<T: Record>(self, record: &T) -> usize {
                record.size_bytes()
            }
        }
        PAST_VERSION_BYTES.saturating_add(match &self.was {
            PreviousRecord::Absent { .. } => 0,
            PreviousRecord::Record(record) => visit_record(record, SizeVisitor),
        })
    }
}

impl PolicyHistory {
    /// Returns the rows in the order of their keys.
    pub fn rows(&self) -> impl Iterator<Item = PolicyHistoryRow> + Send + '_ {
        let gaps = self.gaps.iter().map(|(from, to)| PolicyHistoryRow::Gap { from: *from, to: *to });
        let dropped = self.dropped.iter();
        let dropped = dropped
            .map(|(tenant, until)| PolicyHistoryRow::Dropped { tenant: tenant.clone(), until: *until });
        let versions = self.versions.values().cloned().map(PolicyHistoryRow::Version);
        self.since.map(PolicyHistoryRow::Since).into_iter().chain(gaps).chain(dropped).chain(versions)
    }

    pub fn set(&mut self, row: PolicyHistoryRow) {
        match row {
            PolicyHistoryRow::Since(since) => self.since = Some(since),
            PolicyHistoryRow::Gap { from, to } => drop(self.gaps.insert(from, to)),
            PolicyHistoryRow::Dropped { tenant, until } => drop(self.dropped.insert(tenant, until)),
            PolicyHistoryRow::Version(version) => {
                self.count(&version.tenant, |bytes| bytes.saturating_add(version.bytes()));
                self.by_age.insert((version.until, version.place()));
                self.versions.insert(version.place(), version);
            }
        }
    }

    pub fn unset(&mut self, version: &Version) {
        self.count(&version.tenant, |bytes| bytes.saturating_sub(version.bytes()));
        self.by_age.remove(&(version.until, version.place()));
        self.versions.remove(&version.place());
    }

    /// Zero counts have no entry, so that equal rows give an equal history.
    fn count(&mut self, tenant: &TenantId, change: impl FnOnce(usize) -> usize) {
        let bytes = change(self.bytes.remove(tenant).unwrap_or(0));
        if bytes > 0 {
            self.bytes.insert(tenant.clone(), bytes);
        }
        if bytes > EARLIER_PAST_BYTES_PER_TENANT_MAX {
            self.large.insert(tenant.clone());
        } else {
            self.large.remove(tenant);
        }
    }
}
