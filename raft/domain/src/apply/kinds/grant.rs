//! Grants, each of which gives a role to a principal.

use crate::apply::approvals;
use crate::apply::audit::Report;
use crate::apply::authority::may_give;
use crate::apply::call_conditions::level_if;
use crate::apply::change::Change;
use crate::apply::describe::described_constraints;
use crate::apply::holdings::{Holdings, is_past, reachable_roles};
use crate::apply::json::Object;
use crate::apply::kinds::{principal, role};
use crate::apply::records::{CountBound, Kind, constraints_bytes, fits_row, sum, sweep_one, texts};
use crate::apply::validate::{Check, at_most, constraints, distinct, ensure, list, start_and_end, text};
use crate::audit::{EventKind, Severity};
use crate::ids::{GrantId, PrincipalId, TenantId};
use crate::limits;
use crate::lookup::{Lifetime, Lookup, count};
use crate::model::{
    CallConditions, Grant, KindGroup, KindInfo, Permission, PrincipalKind, RecordName, ReplayImpact,
};
use crate::outcome::Rejection;
use crate::state::State;

impl Kind for Grant {
    const INFO: KindInfo = KindInfo::new("grant", "grant")
        .summary("Gives a role to a person or service account, permanently or for a time.")
        .listed(KindGroup::Access, 20)
        .columns("projects starts_at expires_at created_at created_by")
        .main("principal role starts_at expires_at projects")
        .impact(ReplayImpact::Scoped);
    const PUT_EVENT: EventKind = EventKind::RoleAssigned;
    const DELETE_EVENT: EventKind = EventKind::RoleRevoked;
    const DELETE_VERB: &'static str = "revoke";
    const PERMISSION: Permission = Permission::RoleAssign;
    /// The limit is per principal; see [`Kind::check`].
    const BOUND: CountBound = (|_| usize::MAX, "grants in one tenant");
    const GIVES_AUTHORITY: bool = true;

    type Options = ();

    fn key(&self) -> (TenantId, GrantId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.principal.as_str(), self.role.as_str()]),
            texts([&self.created_by]),
            texts(&self.projects),
            constraints_bytes(&self.conditions),
            self.approves.as_ref().map_or(0, |of| texts([of.rule.as_str(), of.tools.as_str()])),
        ])
    }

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
                self.approves.as_ref().map(|of| crate::free_text::recorded_item(level, of.tools.as_str())),
            )
            .bounded()
    }

    fn call_conditions(&self) -> Option<&CallConditions> {
        self.conditions.calls.as_deref()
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
        _old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        sweep_surplus(change, &self.tenant, &self.principal);
        let report = self.with_holder(report);
        Ok(if self.waive_mfa { report.detail("waives", "mfa").severity(Severity::Warning) } else { report })
    }

    fn after_delete(&self, _change: &mut Change<'_>, report: Report) -> Report {
        self.with_holder(report)
    }

    fn lifetime(&self) -> Option<Lifetime> {
        self.expires_at.map(Lifetime::Until)
    }

    fn after_sweep(&self, change: &mut Change<'_>) {
        approvals::remove_unused_role(change, self);
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let by_holder = |grant: &Self| (grant.tenant.clone(), grant.principal.clone(), grant.id.clone());
        let by_role = |grant: &Self| (grant.tenant.clone(), grant.role.clone(), grant.id.clone());
        if let Some(old) = old {
            lookup.grants_of.remove(&by_holder(old));
            lookup.grants_to.remove(&by_role(old));
            count(&mut lookup.grants_per_role, &(old.tenant.clone(), old.role.clone()), false);
        }
        if let Some(new) = new {
            lookup.grants_of.insert(by_holder(new));
            lookup.grants_to.insert(by_role(new));
            count(&mut lookup.grants_per_role, &(new.tenant.clone(), new.role.clone()), true);
        }
    }
}

impl Grant {
    fn with_holder(&self, report: Report) -> Report {
        report.detail("principal", self.principal.as_str()).detail("role", self.role.as_str())
    }
}

/// Deletes expired grants of a principal who has more grants than the bound allows.
pub(in crate::apply) fn sweep_surplus(change: &mut Change<'_>, tenant: &TenantId, principal: &PrincipalId) {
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
pub(in crate::apply) fn replaceable<'s>(
    state: &'s State,
    tenant: &TenantId,
    principal: &PrincipalId,
) -> Vec<&'s Grant> {
    if state.feature_level() < limits::FEATURE_LEVEL_GROWTH {
        return Vec::new();
    }
    let ids = state.lookup.grants_of(tenant, principal);
    let held = ids.filter_map(|id| state.grants.get(&(tenant.clone(), id.clone()))).map(|grant| &grant.value);
    held.filter(|grant| is_past(grant.expires_at, state.log_time)).collect()
}
