//! Validation and event descriptions of access offers. Only what is offered can be requested.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::ids::RoleId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{AccessOffer, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::{Holdings, reachable_roles};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;

use crate::authority::may_give;
use crate::call_conditions::{check_approvers, describe_approvers, known_roles};
use crate::change::Change;
use crate::escalation::offers;
use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, description, ensure, list};

impl Kind for AccessOffer {
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const SINCE_LEVEL: u32 = limits::RELEASE_17;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .texts("askers", &self.askers)
            .texts("roles", &self.roles)
            .texts("tools", &self.tools)
            .object("approvers", describe_approvers(&self.approvers))
            .number("for_ms_max", self.for_ms_max)
            .flag("break_glass", self.break_glass)
            .text("description", &self.description)
            .bounded()
    }

    fn since_level(&self) -> u32 {
        if self.issued_by.is_some() { limits::release_35::AUTHORITY } else { Self::SINCE_LEVEL }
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
        check_approvers(&self.approvers, state, &self.tenant)?;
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
