//! Validation and event descriptions of groups, and what is deleted with one. `people/group_records.rs` keeps them in step
//! with providers and budgets.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::ids::{RoleId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::{is_built_in, of_tenant};
use only1mcp_domain::model::{
    AttributionTarget, Budget, BudgetOverride, Dimension, Grant, Group, Permission, Provider, Role,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::authority::Required;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::{attribution, budget_override, provider, role};
use crate::people::{group_members, group_records};
use crate::records::Kind;
use crate::validate::{Check, distinct, ensure, filled, invalid, list, text};

impl Kind for Group {
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_DEFAULTS;
    const GIVES_AUTHORITY: bool = true;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .text("name", &self.name)
            .optional("provider", self.provider.as_ref())
            .texts("reported_as", &self.reported_as)
            .optional("role", self.role.as_ref())
            .text("account", self.account())
            .texts("aliases", &self.aliases)
            .bounded()
    }

    /// Its budgets and its provider's mappings are deleted with it.
    fn needed_to_delete(tenant: &TenantId) -> Required {
        Required::within(tenant, Permission::GlobalAdmin)
    }

    fn check(&self, state: &State, old: Option<&Self>, (): &()) -> Check {
        filled("name", &self.name, limits::LABEL_BYTES_MAX)?;
        text("account", &self.account, limits::LABEL_BYTES_MAX)?;
        for (field, texts) in [("reported_as", &self.reported_as), ("aliases", &self.aliases)] {
            list(field, texts.len())?;
            distinct(field, texts)?;
            texts.iter().try_for_each(|text| filled(field, text, limits::LABEL_BYTES_MAX))?;
        }
        ensure(self.provider.is_none() || !self.reported_as.is_empty(), "reported_as", "is empty")?;
        let has_same_account = old.is_none_or(|old| old.account() == self.account());
        ensure(has_same_account, "account", "cannot change, because budgets count under it")?;
        match (old.and_then(|old| old.role.as_ref()), &self.role) {
            (None, Some(new)) => check_role_is_free(state, &self.tenant, new)?,
            (old, new) => ensure(old == new.as_ref(), "role", "cannot change, because its members hold it")?,
        }
        let is_new = |text: &&str| old.is_none_or(|old| old.references_to_it().all(|known| known != *text));
        for text in self.references_to_it().filter(is_new).filter(|text| !text.contains('*')) {
            if let Some(other) = state.groups_referred_to(&self.tenant, text).first() {
                return Err(invalid("id", format!("{text} already refers to the group {}", other.id)));
            }
        }
        Ok(())
    }

    /// A file may be older than the latest rename by SCIM, or than a budget.
    fn accept(&self, change: &mut Change<'_>, old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        let (mut new, state) = (self.clone(), &*change.state);
        let Some(old) = old else { return Ok(new) };
        if old.provider == new.provider && !state.scim_groups_of(old).is_empty() {
            new.reported_as.clone_from(&old.reported_as);
        }
        group_records::keep_budgets(state, old, &mut new);
        Ok(new)
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        group_members::follow_group(change, old, self).map(|()| report)
    }

    fn check_unused(&self, state: &State) -> Check {
        match self.role.iter().flat_map(|role| state.lookup.heirs(&self.tenant, role)).next() {
            Some(heir) => Err(Rejection::InUse {
                kind: "group".to_owned(),
                id: self.id.to_string(),
                by: format!("role {heir}"),
            }),
            None => Ok(()),
        }
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        let budgets = delete_budgets(change, self);
        if let Some(role) = &self.role {
            let grants: Vec<_> = change.state.lookup.grants_to(&self.tenant, role).cloned().collect();
            grants.into_iter().for_each(|id| change.remove::<Grant>(&(self.tenant.clone(), id)));
            change.remove::<Role>(&(self.tenant.clone(), role.clone()));
        }
        delete_mappings(change, self);
        group_records::restore_provisioned(change, self);
        report.detail("deleted_budgets", budgets.join(" "))
    }
}

fn check_role_is_free(state: &State, tenant: &TenantId, id: &RoleId) -> Check {
    role::known(state, tenant, id)?;
    ensure(!is_built_in(id), "role", "is built in: list it under `roles` instead")?;
    state.group_owning(tenant, id).map_or(Ok(()), |owner| {
        Err(invalid("role", format!("belongs to the group {}: list it under `roles` instead", owner.id)))
    })
}

/// Deletes the budgets, overrides and attributions that refer to no other group. Returns the ids of the budgets.
fn delete_budgets(change: &mut Change<'_>, group: &Group) -> Vec<String> {
    let (state, tenant) = (change.state.clone(), &group.tenant);
    let is_own = |text: &&str| !text.contains('*') && state.groups_referred_to(tenant, text).is_empty();
    let texts: Vec<&str> = group.references_to_it().filter(is_own).collect();
    let mut deleted = Vec::new();
    for budget in of_tenant(&state.budgets, tenant) {
        if budget.scope.group.as_deref().is_some_and(|text| texts.contains(&text)) {
            change.remove::<Budget>(&budget.key());
            budget_override::forget_of_budget(change, budget);
            deleted.push(budget.id.to_string());
        } else if budget.per == Some(Dimension::Group) && texts.contains(&group.account()) {
            let overrides = state.overrides_of(tenant, &only1mcp_domain::ledger::subject(group.account()));
            for one in overrides.into_iter().filter(|one| one.budget == budget.id) {
                change.remove::<BudgetOverride>(&one.key());
            }
        }
    }
    texts.into_iter().for_each(|text| attribution::forget(change, tenant, AttributionTarget::Group(text)));
    deleted
}

/// Otherwise the members would keep the mapped roles without the group's budgets.
fn delete_mappings(change: &mut Change<'_>, group: &Group) {
    let Some(old) = change.state.provider_of(group).cloned() else { return };
    let mut keys = change.state.mapping_keys_of(group);
    keys.retain(|key| {
        !change.state.is_current_name(&old, key) || change.state.groups_reported(&old, key).is_empty()
    });
    let mut new: Provider = old.clone();
    new.roles.retain(|key, _| !keys.contains(key));
    new.projects.retain(|key, _| !keys.contains(key));
    if new != old {
        change.put(new.clone());
        // It fails only if somebody would get too many grants or projects, and nobody gets any.
        provider::follow_change(change, &old, &new, Report::silent()).ok();
    }
}
