//! Grants, each of which gives a role to a principal.

use crate::apply::audit::Report;
use crate::apply::authority::may_give;
use crate::apply::call_conditions::level_if;
use crate::apply::change::Change;
use crate::apply::describe::described_constraints;
use crate::apply::holdings::{Holdings, is_past, reachable_roles};
use crate::apply::json::Object;
use crate::apply::kinds::{principal, role};
use crate::apply::records::{CountBound, Kind, constraints_bytes, fits_row, sum, texts};
use crate::apply::validate::{Check, at_most, constraints, distinct, ensure, list, start_and_end, text};
use crate::audit::{EventKind, Severity};
use crate::ids::{GrantId, TenantId};
use crate::limits;
use crate::lookup::Lookup;
use crate::model::{CallConditions, Grant, Permission, PrincipalKind};
use crate::outcome::Rejection;
use crate::state::State;

impl Kind for Grant {
    const NAME: &'static str = "grant";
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

    fn describe(&self, _level: u32) -> String {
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
            .optional("approves_tools", self.approves.as_ref().map(|of| &of.tools))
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
        _change: &mut Change<'_>,
        _old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        let report = self.with_holder(report);
        Ok(if self.waive_mfa { report.detail("waives", "mfa").severity(Severity::Warning) } else { report })
    }

    fn after_delete(&self, _change: &mut Change<'_>, report: Report) -> Report {
        self.with_holder(report)
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let by_holder = |grant: &Self| (grant.tenant.clone(), grant.principal.clone(), grant.id.clone());
        let by_role = |grant: &Self| (grant.tenant.clone(), grant.role.clone(), grant.id.clone());
        if let Some(old) = old {
            lookup.grants_of.remove(&by_holder(old));
            lookup.grants_to.remove(&by_role(old));
        }
        if let Some(new) = new {
            lookup.grants_of.insert(by_holder(new));
            lookup.grants_to.insert(by_role(new));
        }
    }
}

impl Grant {
    fn with_holder(&self, report: Report) -> Report {
        report.detail("principal", self.principal.as_str()).detail("role", self.role.as_str())
    }
}
