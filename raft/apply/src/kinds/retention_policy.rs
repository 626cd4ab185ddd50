//! The retention policy: the days of `retention.rs` as a record, so that files and forms can set them.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Permission, RetentionPolicy};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::records::Kind;
use crate::validate::{Check, ensure};
use crate::{describe, retention};

impl Kind for RetentionPolicy {
    const TITLE: &'static str = "retention policy";
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::RELEASE_24;
    type Options = ();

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
