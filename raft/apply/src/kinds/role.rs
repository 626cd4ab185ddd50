//! The roles of a tenant.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::ids::{RoleId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::is_built_in;
use only1mcp_domain::model::{Permission, Role};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::{Holdings, reachable_roles};
use only1mcp_domain::state::State;

use crate::approvals::grants::has_requested_text;
use crate::audit::Report;
use crate::authority::may_give;
use crate::change::Change;
use crate::describe::described_constraints;
use crate::json::Object;
use crate::kinds::role_graph;
use crate::kinds::tenant::not_found;
use crate::records::Kind;
use crate::validate::{Check, constraints, description, distinct, filled, list_of, text};

impl Kind for Role {
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const SIZED_FROM_LEVEL: u32 = 0;
    const GIVES_AUTHORITY: bool = true;

    type Options = ();

    fn describe(&self, level: u32) -> String {
        let permissions: Vec<String> = if level >= limits::release_35::SUCCESSION && has_requested_text(self)
        {
            vec![format!("ToolExecute({})", only1mcp_domain::free_text::OMITTED)]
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

    fn since_level(&self) -> u32 {
        if self.permissions.iter().any(Permission::is_for_providers) {
            return limits::release_35::MODELS;
        }
        if self.permissions.contains(&Permission::RecordingView) {
            return limits::release_24::PROTECTION;
        }
        if self.permissions.contains(&Permission::CostViewOwn) {
            return limits::release_24::ANALYTICS;
        }
        if self.constraints.calls.is_some() {
            return limits::RELEASE_17;
        }
        if self.permissions.contains(&Permission::UserImpersonate) { limits::release_17::PEOPLE } else { 0 }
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
        let group = state.group_owning(tenant, id).map(|group| format!("group {}", group.id));
        match group.or(grant).or(heir) {
            Some(by) => Err(Rejection::InUse { kind: "role".to_owned(), id: id.as_str().to_owned(), by }),
            None => Ok(()),
        }
    }
}

/// Checks that a role exists in the tenant, or is built in.
pub(crate) fn known(state: &State, tenant: &TenantId, id: &RoleId) -> Check {
    only1mcp_domain::lookup::role(state, tenant, id).map(drop).ok_or_else(|| not_found("role", id.as_str()))
}
