//! Grants, each of which gives a role to a principal.

use only1mcp_domain::audit::{EventKind, Severity};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Grant, Permission, PrincipalKind, RecordName};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::{Holdings, is_past, reachable_roles};
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::authority::may_give;
use crate::call_conditions::level_if;
use crate::change::Change;
use crate::describe::described_constraints;
use crate::json::Object;
use crate::kinds::{principal, role};
use crate::records::{Kind, fits_row, sweep_one};
use crate::validate::{Check, at_most, constraints, distinct, ensure, list, start_and_end, text};
use crate::{approvals, stops};

impl Kind for Grant {
    const PUT_EVENT: EventKind = EventKind::RoleAssigned;
    const DELETE_EVENT: EventKind = EventKind::RoleRevoked;
    const DELETE_VERB: &'static str = "revoke";
    const PERMISSION: Permission = Permission::RoleAssign;
    const GIVES_AUTHORITY: bool = true;

    type Options = ();

    fn describe(&self, level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .text("principal", &self.principal)
            .text("role", &self.role)
            .texts("projects", &self.projects)
            .object("conditions", described_constraints(&self.conditions))
            .flag("waive_mfa", self.waive_mfa)
            .optional_number("expires_at_ms", self.expires_at.map(|at| at.0))
            .optional_number("starts_at_ms", self.starts_at.map(|at| at.0))
            .optional("approves_rule", self.approves.as_ref().map(|of| &of.rule))
            .optional(
                "approves_tools",
                self.approves
                    .as_ref()
                    .map(|of| only1mcp_domain::free_text::recorded_item(level, of.tools.as_str())),
            )
            .bounded()
    }

    fn since_level(&self) -> u32 {
        level_if(self.conditions.calls.is_some() || self.starts_at.is_some() || self.approves.is_some())
    }

    fn check(&self, state: &State, old: Option<&Self>, (): &()) -> Check {
        let principal = &principal::find(state, &self.tenant, &self.principal)?.value;
        role::known(state, &self.tenant, &self.role)?;
        list("projects", self.projects.len())?;
        distinct("projects", &self.projects)?;
        constraints(state, &self.conditions)?;
        text("created_by", &self.created_by, limits::LABEL_BYTES_MAX)?;
        ensure(!is_past(self.expires_at, state.log_time), "expires_at", "is in the past")?;
        start_and_end(self.starts_at, self.expires_at)?;
        ensure(self.approves.is_none() || self.expires_at.is_some(), "approves", "needs expires_at")?;
        let waivable = !self.waive_mfa || principal.kind == PrincipalKind::Service;
        ensure(waivable, "waive_mfa", "is for service accounts only")?;
        // Here, because the first refusal is recorded in the chain.
        fits_row(self)?;
        if old.is_some_and(|old| old.principal == self.principal) {
            return Ok(());
        }
        let held = state.lookup.grants_of(&self.tenant, &self.principal).count();
        let held = held.saturating_sub(replaceable(state, &self.tenant, &self.principal).len());
        at_most(held + 1, limits::grants_per_principal_max(state.feature_level()), "grants of one principal")
    }

    fn accept(&self, change: &mut Change<'_>, _old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        let (actor, is_standing) = (change.actor(), self.approves.is_some() && change.is_judged);
        let is_own = actor.tenant == self.tenant && actor.principal == self.principal;
        ensure(!(is_standing && is_own), "approves", "cannot be given to oneself")?;
        let reachable = reachable_roles(change.state, &self.tenant, &self.role);
        let given = Holdings::of_roles(change.state, &self.tenant, &reachable);
        may_give(change, &self.tenant, &given)?;
        Ok(self.clone())
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        sweep_surplus(change, &self.tenant, &self.principal);
        if old.is_none() {
            stops::lift_revocation(change, self);
        }
        let report = with_holder(self, report);
        Ok(if self.waive_mfa { report.detail("waives", "mfa").severity(Severity::Warning) } else { report })
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        stops::keep_revocation(change, self);
        with_holder(self, report)
    }

    fn after_sweep(&self, change: &mut Change<'_>) {
        approvals::remove_unused_role(change, self);
    }
}

fn with_holder(grant: &Grant, report: Report) -> Report {
    report.detail("principal", grant.principal.as_str()).detail("role", grant.role.as_str())
}

/// Deletes expired grants of a principal who has more grants than the bound allows.
pub(crate) fn sweep_surplus(change: &mut Change<'_>, tenant: &TenantId, principal: &PrincipalId) {
    let held = change.state.lookup.grants_of(tenant, principal).count();
    let surplus = held.saturating_sub(limits::grants_per_principal_max(change.state.feature_level()));
    if surplus == 0 {
        return;
    }
    let mut expired = replaceable(change.state, tenant, principal);
    // Those from files go last, because applying the file again would fail on their past expiry.
    expired.sort_by_cached_key(|grant| {
        (change.state.sources.contains_key(&RecordName::of::<Grant>(&grant.key(), tenant)), grant.expires_at)
    });
    let keys: Vec<_> = expired.into_iter().take(surplus).map(Grant::key).collect();
    keys.iter().for_each(|key| sweep_one::<Grant>(change, key));
}

/// Returns the principal's expired grants, at feature levels where they make room for new ones.
pub(crate) fn replaceable<'s>(
    state: &'s State,
    tenant: &TenantId,
    principal: &PrincipalId,
) -> Vec<&'s Grant> {
    if state.feature_level() < limits::release_24::GROWTH {
        return Vec::new();
    }
    let ids = state.lookup.grants_of(tenant, principal);
    let held = ids.filter_map(|id| state.grants.get(&(tenant.clone(), id.clone()))).map(|grant| &grant.value);
    held.filter(|grant| is_past(grant.expires_at, state.log_time)).collect()
}
