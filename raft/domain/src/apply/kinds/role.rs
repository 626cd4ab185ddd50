//! The roles of a tenant.

use crate::apply::audit::Report;
use crate::apply::authority::may_give;
use crate::apply::change::Change;
use crate::apply::describe::described_constraints;
use crate::apply::holdings::{Holdings, is_built_in, reachable_roles};
use crate::apply::json::Object;
use crate::apply::kinds::role_graph;
use crate::apply::kinds::tenant::not_found;
use crate::apply::records::{CountBound, Kind, TEXT_OVERHEAD_BYTES, constraints_bytes, sum, texts};
use crate::apply::validate::{Check, constraints, description, distinct, filled, list_of, text};
use crate::audit::EventKind;
use crate::ids::{RoleId, TenantId};
use crate::limits;
use crate::lookup::Lookup;
use crate::model::{CallConditions, KindGroup, KindInfo, Permission, ReplayImpact, Role};
use crate::outcome::Rejection;
use crate::state::State;

impl Kind for Role {
    const INFO: KindInfo = KindInfo::new("role", "role")
        .summary("A named set of permissions, with the conditions under which they count.")
        .listed(KindGroup::Access, 10)
        .columns("description permissions inherits_from")
        .main("id name description permissions inherits_from")
        .page("roles")
        .impact(ReplayImpact::Scoped);
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const BOUND: CountBound = (limits::roles_per_tenant_max, "roles in one tenant");
    const SIZED_FROM_LEVEL: u32 = 0;
    const GIVES_AUTHORITY: bool = true;

    type Options = ();

    fn key(&self) -> (TenantId, RoleId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        let permissions = self.permissions.iter().map(|permission| {
            let pattern = permission.pattern().map_or(0, |glob| glob.as_str().len());
            pattern.saturating_add(TEXT_OVERHEAD_BYTES)
        });
        sum([
            sum(permissions),
            texts([self.tenant.as_str(), self.id.as_str(), &self.name, &self.description, &self.created_by]),
            texts(&self.inherits_from),
            constraints_bytes(&self.constraints),
        ])
    }

    fn describe(&self, level: u32) -> String {
        let permissions: Vec<String> =
            if level >= limits::FEATURE_LEVEL_SUCCESSION && self.has_requested_text() {
                vec![format!("ToolExecute({})", crate::free_text::OMITTED)]
            } else {
                self.permissions.iter().map(|permission| permission.text()).collect()
            };
        Object::new()
            .text("id", &self.id)
            .text("name", &self.name)
            .text("description", &self.description)
            .texts("permissions", permissions)
            .texts("inherits_from", &self.inherits_from)
            .object("constraints", described_constraints(&self.constraints))
            .bounded()
    }

    fn call_conditions(&self) -> Option<&CallConditions> {
        self.constraints.calls.as_deref()
    }

    fn since_level(&self) -> u32 {
        if self.permissions.iter().any(Permission::is_for_providers) {
            return limits::FEATURE_LEVEL_MODELS;
        }
        if self.permissions.contains(&Permission::RecordingView) {
            return limits::FEATURE_LEVEL_PROTECTION;
        }
        if self.permissions.contains(&Permission::CostViewOwn) {
            return limits::FEATURE_LEVEL_ANALYTICS;
        }
        if self.constraints.calls.is_some() {
            return limits::FEATURE_LEVEL_POLICY;
        }
        if self.permissions.contains(&Permission::UserImpersonate) { limits::FEATURE_LEVEL_PEOPLE } else { 0 }
    }

    fn check_key((_, id): &(TenantId, RoleId)) -> Check {
        if !is_built_in(id) {
            return Ok(());
        }
        Err(Rejection::BuiltIn { kind: "role".to_owned(), id: id.as_str().to_owned() })
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        filled("name", &self.name, limits::LABEL_BYTES_MAX)?;
        description(&self.description)?;
        text("created_by", &self.created_by, limits::LABEL_BYTES_MAX)?;
        list_of("permissions", self.permissions.len(), limits::ROLE_PERMISSIONS_MAX)?;
        list_of("inherits_from", self.inherits_from.len(), limits::ROLE_PARENTS_MAX)?;
        distinct("inherits_from", &self.inherits_from)?;
        constraints(state, &self.constraints)
    }

    /// The permissions are sorted and deduplicated; creator and time of creation stay.
    fn accept(&self, change: &mut Change<'_>, old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        let mut new = self.clone();
        new.permissions.sort_unstable();
        new.permissions.dedup();
        if let Some(old) = old {
            new.created_at = old.created_at;
            new.created_by.clone_from(&old.created_by);
        }
        role_graph::refuse_cycle(change.state, &new)?;
        Ok(new)
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        if old.is_none_or(|old| old.inherits_from != self.inherits_from) {
            role_graph::check_bounds(change.state, &self.tenant, &self.id)?;
        }
        let reachable = reachable_roles(change.state, &self.tenant, &self.id);
        let given = Holdings::of_roles(change.state, &self.tenant, &reachable);
        may_give(change, &self.tenant, &given)?;
        Ok(report)
    }

    fn check_unused(&self, state: &State) -> Check {
        let (tenant, id) = (&self.tenant, &self.id);
        let grant = state.lookup.grants_to(tenant, id).next().map(|grant| format!("grant {grant}"));
        let heir = state.lookup.heirs(tenant, id).next().map(|heir| format!("role {heir}"));
        match grant.or(heir) {
            Some(by) => Err(Rejection::InUse { kind: "role".to_owned(), id: id.as_str().to_owned(), by }),
            None => Ok(()),
        }
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let place = |role: &Self, parent: &RoleId| (role.tenant.clone(), parent.clone(), role.id.clone());
        for (role, parent) in old.iter().flat_map(|role| role.inherits_from.iter().map(|p| (*role, p))) {
            lookup.heirs.remove(&place(role, parent));
        }
        for (role, parent) in new.iter().flat_map(|role| role.inherits_from.iter().map(|p| (*role, p))) {
            lookup.heirs.insert(place(role, parent));
        }
    }
}

/// Checks that a role exists in the tenant, or is built in.
pub(in crate::apply) fn known(state: &State, tenant: &TenantId, id: &RoleId) -> Check {
    crate::apply::holdings::role(state, tenant, id).map(drop).ok_or_else(|| not_found("role", id.as_str()))
}
