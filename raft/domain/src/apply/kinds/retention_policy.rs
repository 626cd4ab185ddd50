//! The retention policy: the days of `apply/retention.rs` as a record, so that files and forms can set them.

use crate::apply::audit::Report;
use crate::apply::change::Change;
use crate::apply::records::{CountBound, Kind, texts};
use crate::apply::validate::{Check, ensure};
use crate::apply::{describe, retention};
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, Permission, ReplayImpact, RetentionPolicy};
use crate::outcome::Rejection;
use crate::state::State;

impl Kind for RetentionPolicy {
    const INFO: KindInfo = KindInfo::new("retention_policy", "retention policy")
        .summary(
            "How many days audit events are kept in all tenants. The policy belongs to the tenant system.",
        )
        .listed(KindGroup::Tenant, 50)
        .columns("default_days authentication_days data_access_days configuration_days")
        .on_delete("The retention stays as it is.")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const TITLE: &'static str = "retention policy";
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: CountBound = (|_| 1, "retention policies");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_COMPLIANCE;
    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        texts([self.tenant.as_str(), self.id.as_str()])
    }

    fn describe(&self, _level: u32) -> String {
        describe::retention(&self.days(0))
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        ensure(self.tenant.is_system(), "tenant", "must be system: retention applies to all tenants")?;
        ensure(self.id.as_str() == Self::ID, "id", "must be default: a cluster has one retention policy")?;
        retention::check_days(self.days(0))
    }

    /// The event shows the days that were in force before, even if there was no record.
    fn after_put(
        &self,
        change: &mut Change<'_>,
        _old: Option<&Self>,
        (): &(),
        _report: Report,
    ) -> Result<Report, Rejection> {
        let days = self.days(change.state.retention.days.costs);
        Ok(retention::store(change, days))
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}
