//! Puts changes into the order of their references: what others refer to is created first and deleted last.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{RoleId, TenantId};
use only1mcp_domain::limits::ROLE_DEPTH_MAX;
use only1mcp_domain::model::{AnyRecord, RecordName, Role};

/// Kinds that refer to others, after those. No kind refers to the remaining ones.
const ORDER: [&str; 10] = [
    "tenant",
    "principal",
    "role",
    "group",
    "exchange_rate",
    "restriction",
    "grant",
    "sink",
    "dashboard",
    "checker",
];

fn rank(kind: &str) -> usize {
    match ORDER.iter().position(|known| *known == kind) {
        Some(position) => position,
        // A decoy refers to an upstream, a framework to schedules, and an exemption to a rule.
        None if matches!(kind, "decoy" | "framework" | "inspection_exemption") => ORDER.len() + 1,
        None => ORDER.len(),
    }
}

/// The place of a record among those that are created. Roles come after the roles that they inherit from.
pub(super) struct CreationOrder(BTreeMap<(TenantId, RoleId), usize>);

impl CreationOrder {
    /// `roles` are all roles that are created, changed or deleted together.
    pub(super) fn new<'r>(roles: impl Iterator<Item = &'r Role>) -> Self {
        let parents: BTreeMap<(TenantId, RoleId), &[RoleId]> = roles
            .map(|role| ((role.tenant.clone(), role.id.clone()), role.inherits_from.as_slice()))
            .collect();
        let mut depths = BTreeMap::new();
        for role in parents.keys() {
            depth(role, &parents, &mut depths, &mut BTreeSet::new());
        }
        Self(depths)
    }

    pub(super) fn of(&self, name: &RecordName) -> (usize, usize) {
        let role = RoleId::new(&name.name).ok().filter(|_| name.kind == "role");
        let depth = role.and_then(|role| self.0.get(&(name.tenant.clone(), role)).copied());
        (rank(&name.kind), depth.unwrap_or(0))
    }
}

/// Returns the number of roles on the longest path to a role without parents in `parents`. A cycle or too many levels
/// terminate the path; `apply` rejects both.
fn depth(
    role: &(TenantId, RoleId),
    parents: &BTreeMap<(TenantId, RoleId), &[RoleId]>,
    known: &mut BTreeMap<(TenantId, RoleId), usize>,
    open: &mut BTreeSet<(TenantId, RoleId)>,
) -> usize {
    if let Some(depth) = known.get(role) {
        return *depth;
    }
    let Some(above) = parents.get(role).filter(|_| open.len() <= ROLE_DEPTH_MAX && open.insert(role.clone()))
    else {
        return 0;
    };
    let depths = above
        .iter()
        .map(|parent| depth(&(role.0.clone(), parent.clone()), parents, known, open).saturating_add(1));
    let longest = depths.max().unwrap_or(0);
    open.remove(role);
    known.insert(role.clone(), longest);
    longest
}

/// The role that a record is, if it is one.
pub(super) fn as_role(record: &AnyRecord) -> Option<&Role> {
    match record {
        AnyRecord::Role(role) => Some(role),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::model::Constraints;
    use only1mcp_domain::time::TimestampMs;

    use super::*;

    fn role(id: &str, parents: &[&str]) -> Role {
        Role {
            tenant: TenantId::system(),
            id: RoleId::new(id).unwrap(),
            name: id.to_owned(),
            description: String::new(),
            permissions: Vec::new(),
            inherits_from: parents.iter().map(|id| RoleId::new(id).unwrap()).collect(),
            constraints: Constraints::default(),
            created_at: TimestampMs(0),
            created_by: String::new(),
        }
    }

    fn sorted(roles: &[Role], names: &[(&str, &str)]) -> Vec<String> {
        let order = CreationOrder::new(roles.iter());
        let name = |(kind, name): &(&str, &str)| RecordName {
            kind: (*kind).to_owned(),
            tenant: TenantId::system(),
            name: (*name).to_owned(),
        };
        let mut names: Vec<RecordName> = names.iter().map(name).collect();
        names.sort_by_key(|name| order.of(name));
        names.into_iter().map(|name| name.name).collect()
    }

    #[test]
    fn records_follow_what_they_refer_to() {
        let roles = [role("c", &["b", "admin"]), role("b", &["a"]), role("a", &[])];
        let names = [
            ("budget", "x"),
            ("grant", "g"),
            ("role", "c"),
            ("role", "b"),
            ("role", "a"),
            ("principal", "p"),
        ];
        assert_eq!(sorted(&roles, &names), ["p", "a", "b", "c", "g", "x"]);
    }

    #[test]
    fn long_chain_of_roles_does_not_overflow_the_stack() {
        let chain = |length: usize| -> Vec<Role> {
            (0..length).map(|n| role(&format!("r{n}"), &[&format!("r{}", n + 1)])).collect()
        };
        assert_eq!(CreationOrder::new(chain(20_000).iter()).0.len(), 20_000);
        let depths: BTreeSet<usize> =
            CreationOrder::new(chain(ROLE_DEPTH_MAX).iter()).0.into_values().collect();
        assert_eq!(depths.len(), ROLE_DEPTH_MAX);
    }

    #[test]
    fn cycle_of_roles_ends() {
        let roles = [role("a", &["b"]), role("b", &["a"]), role("c", &["c"])];
        assert_eq!(sorted(&roles, &[("role", "a"), ("role", "b"), ("role", "c")]).len(), 3);
    }
}
