//! Validation and event descriptions of access offers. Only what is offered can be requested.

use crate::apply::authority::may_give;
use crate::apply::call_conditions::known_roles;
use crate::apply::change::Change;
use crate::apply::escalation::offers;
use crate::apply::holdings::{Holdings, reachable_roles};
use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, description, ensure, list};
use crate::audit::EventKind;
use crate::ids::{RecordId, RoleId, TenantId};
use crate::limits;
use crate::model::{AccessOffer, KindGroup, KindInfo, Permission, ReplayImpact};
use crate::outcome::Rejection;
use crate::state::State;

impl Kind for AccessOffer {
    const INFO: KindInfo = KindInfo::new("access_offer", "access offer")
        .summary("Roles and tools that people may request, and who approves.")
        .listed(KindGroup::Access, 130)
        .columns("roles tools for_max break_glass")
        .main("id for_max description roles tools askers approvers break_glass")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const BOUND: CountBound = (limits::rules_per_tenant_max, "access offers in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_POLICY;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.description]),
            texts(self.askers.iter().chain(&self.roles)),
            texts(&self.tools),
            self.approvers.size_bytes(),
            self.issued_by.as_ref().map_or(0, |author| author.size_bytes()),
        ])
    }

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .texts("askers", &self.askers)
            .texts("roles", &self.roles)
            .texts("tools", &self.tools)
            .object("approvers", self.approvers.describe())
            .number("for_ms_max", self.for_ms_max)
            .flag("break_glass", self.break_glass)
            .text("description", &self.description)
            .bounded()
    }

    fn since_level(&self) -> u32 {
        if self.issued_by.is_some() { limits::FEATURE_LEVEL_AUTHORITY } else { Self::SINCE_LEVEL }
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        known_roles(state, &self.tenant, "askers", &self.askers)?;
        known_roles(state, &self.tenant, "roles", &self.roles)?;
        list("tools", self.tools.len())?;
        ensure(
            !self.roles.is_empty() || !self.tools.is_empty(),
            Self::NAME,
            "offers nothing: give roles or tools",
        )?;
        self.approvers.check(state, &self.tenant)?;
        if self.break_glass {
            ensure(self.tools.is_empty(), "tools", "cannot be taken by break-glass: offer a role")?;
            ensure(
                !self.askers.is_empty(),
                "askers",
                "is empty: name the roles whose members may break the glass",
            )?;
            let is_short = (1..=limits::BREAK_GLASS_MS_MAX).contains(&self.for_ms_max);
            ensure(is_short, "for_ms_max", "must be given, and is 24 hours at most for break-glass")?;
        }
        let is_bounded = (1..=limits::APPROVED_GRANT_MS_MAX).contains(&self.for_ms_max);
        ensure(is_bounded, "for_ms_max", "must be given, and is 90 days at most")?;
        description(&self.description)
    }

    /// The creator of an offer counts as the grantor, so approvers need not hold the permissions.
    fn accept(&self, change: &mut Change<'_>, old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        let (state, tenant) = (&*change.state, &self.tenant);
        let roles: Vec<RoleId> =
            self.roles.iter().flat_map(|id| reachable_roles(state, tenant, id)).collect();
        let tools = self.tools.iter().cloned().map(Permission::ToolExecute);
        may_give(change, tenant, &Holdings::of_roles(state, tenant, &roles).with(tools))?;
        if change.checks_escalation() { offers::issue(change, self, old) } else { Ok(self.clone()) }
    }
}
