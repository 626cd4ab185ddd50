//! Which cost records are corrected or have expired.

use crate::cost::CostPosition;
use crate::ids::{AuditIndex, TenantId};
use crate::limits;
use crate::state::State;
use crate::time::TimestampMs;

/// The part of the one mark in [`State::corrected`] that stands for all records before its audit index.
pub const ALL_EARLIER: u32 = u32::MAX;

impl State {
    fn correction_marks(&self, tenant: &TenantId) -> impl Iterator<Item = CostPosition> {
        let all = (tenant.clone(), AuditIndex(0), 0)..=(tenant.clone(), AuditIndex(u64::MAX), u32::MAX);
        self.corrected.range(all).map(|((_, index, part), at)| CostPosition {
            at: *at,
            index: *index,
            part: *part,
        })
    }

    /// Returns the audit index before which records can only be corrected by `CorrectCosts`; 0 if there is none.
    pub fn batch_corrected_before(&self, tenant: &TenantId) -> AuditIndex {
        if self.feature_level() < limits::release_35::COST_BASIS {
            return AuditIndex(0);
        }
        self.correction_marks(tenant)
            .find(|mark| mark.part == ALL_EARLIER)
            .map_or(AuditIndex(0), |mark| mark.index)
    }

    /// Returns a number that changes with every correction in the tenant; 0 if no record that is kept has one.
    pub fn corrections_revision(&self, tenant: &TenantId) -> u64 {
        const STEP: u64 = limits::CORRECTIONS_PER_TENANT_MAX as u64 + 2;
        let marks = self.correction_marks(tenant).count() as u64;
        self.batch_corrected_before(tenant).0.wrapping_mul(STEP).wrapping_add(marks)
    }

    /// Returns the time before which cost records are past their retention, if it is later than the watermark.
    pub fn costs_due_before(&self) -> Option<TimestampMs> {
        let due = self.retention.days.costs_kept_from(self.horizon());
        (due > self.retention.costs_expired_before).then_some(due)
    }

    /// Returns the time before which the tenant's cost records have expired.
    pub fn costs_expired_before(&self, tenant: &TenantId) -> TimestampMs {
        self.tenant_retention
            .get(tenant)
            .map_or(self.retention.costs_expired_before, |own| own.costs_expired_before)
    }

    /// Returns the end of the last month that the tenant has closed, or is closing.
    pub fn months_closed_until(&self, tenant: &TenantId) -> Option<TimestampMs> {
        self.closed_months(tenant).last().map(|month| TimestampMs(month.ends_at_ms))
    }

    /// Whether the tenant closes months, and has records from before `time` that still belong on a statement.
    pub fn has_unbilled_before(&self, tenant: &TenantId, time: TimestampMs) -> bool {
        let last = self.closed_months(tenant).last().filter(|_| self.purge_of(tenant).is_none());
        self.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS
            && last.is_some_and(|last| {
                (if self.is_closing(last) { last.starts_at_ms } else { last.ends_at_ms }) < time.0
            })
    }

    /// Returns the tenants whose cost records a legal hold or an unclosed month keeps, each with its watermark.
    pub fn costs_kept_back(&self) -> impl Iterator<Item = (&TenantId, TimestampMs)> {
        let held = self.tenant_retention.iter().filter(|(_, own)| own.purge.is_none());
        held.map(|(tenant, own)| (tenant, own.costs_expired_before))
    }
}
