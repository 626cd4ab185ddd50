//! Reports how many records each tenant has of each kind, beside the bound that `apply` enforces.

use crate::ids::TenantId;
use crate::model::Tenant;
use crate::records::{KindVisitor, Record, visit_kind};
use crate::state::State;

/// Kinds with at most this many records are settings, such as the login policy. Having all of them is normal.
const SETTINGS_MAX: usize = 2;

/// The number of a tenant's records of one kind, and their maximum at the current feature level.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordUsage {
    pub tenant: TenantId,
    pub kind: &'static str,
    pub count: usize,
    pub max: usize,
}

impl State {
    /// Returns the usage of every bounded kind that a tenant has records of. Tenants themselves count under `system`.
    pub fn record_usage(&self) -> Vec<RecordUsage> {
        let present = self.lookup.records_in.keys();
        present
            .filter(|(kind, tenant)| *kind != Tenant::NAME || tenant.is_system())
            .filter_map(|(kind, tenant)| visit_kind(kind, Measure(self, tenant)))
            .filter(|usage| usage.max > SETTINGS_MAX && usage.max < usize::MAX)
            .collect()
    }
}

struct Measure<'s>(&'s State, &'s TenantId);

impl KindVisitor for Measure<'_> {
    type Output = RecordUsage;

    fn visit<T: Record>(self) -> RecordUsage {
        let (Self(state, tenant), (max, _)) = (self, T::BOUND);
        let (count, max) = (T::count(state, tenant), max(state.feature_level()));
        RecordUsage { tenant: tenant.clone(), kind: T::NAME, count, max }
    }
}
