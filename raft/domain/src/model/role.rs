//! Roles, and the four built-in ones.

use crate::ids::{RoleId, TenantId};
use crate::limits;
use crate::lookup::Lookup;
use crate::model::{CallConditions, Constraints, Glob, KindGroup, KindInfo, Permission, ReplayImpact};
use crate::records::{CountBound, Record, TEXT_OVERHEAD_BYTES, constraints_bytes, sum, texts};
use crate::time::TimestampMs;

/// The ids of the built-in roles, which no tenant may redefine.
pub const BUILT_IN_ROLES: [&str; 4] = ["admin", "developer", "viewer", "auditor"];

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Role {
    /// The tenant of the role. Built-in roles belong to `system` and are visible in every tenant.
    pub tenant: TenantId,
    pub id: RoleId,
    pub name: String,
    pub description: String,
    /// Sorted, without duplicates.
    pub permissions: Vec<Permission>,
    pub inherits_from: Vec<RoleId>,
    pub constraints: Constraints,
    pub created_at: TimestampMs,
    pub created_by: String,
}

impl Role {
    /// Begins the id that a group's own role gets by default.
    pub const GROUP_PREFIX: &str = "group-";
    /// Begins the id of a role with the tools that were given to one principal.
    pub const PERSONAL_PREFIX: &str = "tools-of-";
}

/// Returns the built-in roles.
pub fn built_in_roles() -> Vec<Role> {
    let role = |id: &str, name: &str, description: &str, permissions: Vec<Permission>| {
        let id = RoleId::new(id).ok()?;
        Some(Role {
            tenant: TenantId::system(),
            id,
            name: name.to_owned(),
            description: description.to_owned(),
            permissions,
            inherits_from: Vec::new(),
            constraints: Constraints::default(),
            created_at: TimestampMs(0),
            created_by: "system".to_owned(),
        })
    };
    let everything = Glob::new("*").map(Permission::ToolView).into_iter();
    let viewer_permissions = std::iter::once(Permission::ServerView).chain(everything).collect();
    let mut developer = role(
        "developer",
        "Developer",
        "Standard developer access",
        vec![Permission::ServerView, Permission::ToolAll, Permission::CostView],
    );
    if let Some(developer) = &mut developer {
        developer.inherits_from = RoleId::new("viewer").into_iter().collect();
        developer.constraints.max_requests_per_hour = Some(1_000);
        developer.constraints.cost_limit_daily_pico_usd = Some(100 * 1_000_000_000_000);
    }
    let mut auditor = role(
        "auditor",
        "Compliance Auditor",
        "Read-only access to all audit trails",
        vec![Permission::GlobalRead, Permission::AuditView, Permission::AuditExport],
    );
    if let Some(auditor) = &mut auditor {
        auditor.constraints.mfa_required = true;
    }
    [
        role("admin", "Administrator", "Full access to the tenant", vec![Permission::GlobalAdmin]),
        developer,
        role("viewer", "Viewer", "Sees servers and tools", viewer_permissions),
        auditor,
    ]
    .into_iter()
    .flatten()
    .collect()
}

impl Record for Role {
    const INFO: KindInfo = KindInfo::new("role", "role")
        .summary("A named set of permissions, with the conditions under which they count.")
        .listed(KindGroup::Access, 10)
        .columns("description permissions inherits_from")
        .main("id name description permissions inherits_from")
        .page("roles")
        .impact(ReplayImpact::Scoped);
    const BOUND: CountBound = (limits::roles_per_tenant_max, "roles in one tenant");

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

    fn call_conditions(&self) -> Option<&CallConditions> {
        self.constraints.calls.as_deref()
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
