//! Warnings about tenants, roles and grants: conditions that never hold, and permissions that allow nothing.

use std::collections::BTreeSet;

use only1mcp_domain::decide::upstream_in;
use only1mcp_domain::ids::{RoleId, UpstreamId};
use only1mcp_domain::lookup::role;
use only1mcp_domain::model::{Constraints, DenySubject, Glob, Grant, Permission, RecordName, Role, Tenant};

use super::check::{Code, Lint, LintFinding, covers};
use super::conditions::{conflict, excluded_upstream, steps};

/// The conditions of a role on a path of inheritance.
type Step<'s> = (&'s RoleId, &'s Constraints);

impl<'l> Lint<'l> {
    pub(super) fn of_tenant(&self, tenant: &Tenant) -> Option<LintFinding> {
        let networks = Constraints {
            ip_allowlist: Some(tenant.network_config.ip_allowlist.clone()).filter(|list| !list.is_empty()),
            ..Constraints::default()
        };
        let why = conflict(&[&tenant.constraints, &networks])?;
        Some((Code::Contradiction, format!("its conditions can never hold: {why}"), Vec::new()))
    }

    pub(super) fn of_role(&self, role: &Role) -> Vec<LintFinding> {
        let mut found: Vec<LintFinding> =
            self.conflict_of(&role.constraints, &role.inherits_from).into_iter().collect();
        found.extend(role.permissions.iter().filter_map(|permission| self.of_permission(role, permission)));
        found
    }

    pub(super) fn of_grant(&self, grant: &Grant) -> Option<LintFinding> {
        if grant.expires_at.is_some_and(|end| end <= self.base.now) {
            return Some((Code::Unreachable, "it has expired".to_owned(), Vec::new()));
        }
        let mut conditions = grant.conditions.clone();
        if !grant.projects.is_empty() {
            let projects = conditions.allowed_projects.get_or_insert_with(|| grant.projects.clone());
            projects.retain(|project| grant.projects.contains(project));
        }
        self.conflict_of(&conditions, std::slice::from_ref(&grant.role)).or_else(|| {
            let principal =
                &self.state.principals.get(&(self.tenant.clone(), grant.principal.clone()))?.value;
            let projects = conditions.allowed_projects?;
            let text = format!("it applies only in projects that {} does not have", principal.id);
            let has_one = projects.iter().any(|project| principal.projects.contains(project));
            (!has_one).then(|| (Code::Contradiction, text, vec![self.name("principal", &principal.id)]))
        })
    }

    /// Compares conditions with themselves, with the tenant's, and with those on each path that goes on to `roles`.
    fn conflict_of(&self, own: &Constraints, roles: &[RoleId]) -> Option<LintFinding> {
        let of_tenant = &self.state.tenants.get(self.tenant)?.value.constraints;
        if own.is_unrestricted() || !self.spend(steps(&[own, of_tenant])) {
            return None;
        }
        let finding = |with: String, why: String, because: Vec<RecordName>| {
            (Code::Contradiction, format!("its conditions can never hold{with}: {why}"), because)
        };
        if let Some(why) = conflict(&[own]) {
            return Some(finding(String::new(), why, Vec::new()));
        }
        if let Some(why) = conflict(&[own, of_tenant]).filter(|_| conflict(&[of_tenant]).is_none()) {
            let because = vec![self.name("tenant", self.tenant)];
            return Some(finding(" together with the tenant's".to_owned(), why, because));
        }
        let mut path = Vec::new();
        let why = self.conflict_along(own, roles, &mut path, &mut BTreeSet::new())?;
        let ids: Vec<&str> = path.iter().map(|(id, _)| id.as_str()).collect();
        let because = path.iter().map(|(id, _)| self.name("role", id)).collect();
        Some(finding(format!(" together with those of role {}", ids.join(" > ")), why, because))
    }

    /// Leaves in `path` the roles that lead to the conflict. A conflict that exists without `own` is reported at its
    /// source.
    fn conflict_along(
        &self,
        own: &Constraints,
        next: &[RoleId],
        path: &mut Vec<Step<'l>>,
        seen: &mut BTreeSet<&'l RoleId>,
    ) -> Option<String> {
        for role in next.iter().filter_map(|id| role(self.state, self.tenant, id)) {
            if !seen.insert(&role.id) {
                continue;
            }
            path.push((&role.id, &role.constraints));
            let others: Vec<&Constraints> = path.iter().map(|(_, constraints)| *constraints).collect();
            let all = [&[own], &*others].concat();
            if self.spend(steps(&all))
                && conflict(&others).is_none()
                && let Some(why) =
                    conflict(&all).or_else(|| self.conflict_along(own, &role.inherits_from, path, seen))
            {
                return Some(why);
            }
            path.pop();
        }
        None
    }

    /// Explains why a permission cannot apply to the upstream that its pattern names.
    fn class_mismatch(&self, permission: &Permission, pattern: &Glob) -> Option<String> {
        let id = UpstreamId::new(pattern.named_upstream()?).ok()?;
        match (upstream_in(self.state, self.tenant, &id)?.is_model_provider(), permission.is_for_providers())
        {
            (true, false) => Some(format!("{id} is a model provider, which needs ModelUse")),
            (false, true) => Some(format!("{id} is not a model provider")),
            (true, true) | (false, false) => None,
        }
    }

    fn of_permission(&self, role: &Role, permission: &Permission) -> Option<LintFinding> {
        let all = || (*permission == Permission::ToolAll).then(|| Glob::new("*").ok()).flatten();
        let tools = permission.pattern().cloned().or_else(all)?;
        if let Some(why) = self.class_mismatch(permission, &tools) {
            return Some((
                Code::Contradiction,
                format!("{} allows nothing: {why}", permission.text()),
                Vec::new(),
            ));
        }
        if let Some(upstream) =
            role.constraints.calls.as_deref().and_then(|calls| excluded_upstream(&tools, calls))
        {
            let text = format!(
                "{} allows nothing: the role's conditions exclude upstream {upstream}",
                permission.text()
            );
            return Some((Code::Contradiction, text, Vec::new()));
        }
        self.spend(self.denies.len()).then_some(())?;
        let deny = self.denies.iter().find(|deny| {
            let is_meant = deny.subject == DenySubject::Everyone
                || matches!(&deny.subject, DenySubject::Role(id) if *id == role.id);
            is_meant && self.is_absolute(deny) && covers(&deny.tools, &tools)
        })?;
        let text = format!("{} allows nothing: deny {} covers all of it", permission.text(), deny.id);
        Some((Code::Contradiction, text, vec![self.name("deny", &deny.id)]))
    }
}
