//! Checks the bounds of role inheritance whenever a role's parents change, so that every decision walks a short list.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{RoleId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::role;
use only1mcp_domain::model::Role;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::reachable_roles;
use only1mcp_domain::state::State;

use crate::kinds::tenant::not_found;
use crate::validate::{Check, at_most};

/// Checks the parents of `new`, which is not in the state yet.
/// Errors: `NotFound` for a parent that does not exist, `Cycle` if the role would inherit from itself.
pub(super) fn refuse_cycle(state: &State, new: &Role) -> Check {
    let cycle = || Rejection::Cycle { role: new.id.as_str().to_owned() };
    for parent in &new.inherits_from {
        if *parent == new.id {
            return Err(cycle());
        }
        if role(state, &new.tenant, parent).is_none() {
            return Err(not_found("role", parent.as_str()));
        }
        if reachable_roles(state, &new.tenant, parent).contains(&new.id) {
            return Err(cycle());
        }
    }
    Ok(())
}

/// Checks the bounds of the role and of all roles that inherit from it.
/// Errors: `LimitReached`.
pub(super) fn check_bounds(state: &State, tenant: &TenantId, id: &RoleId) -> Check {
    let mut measures = AncestryCache { state, tenant, known: BTreeMap::new() };
    for id in inheriting_roles(state, tenant, id) {
        at_most(
            reachable_roles(state, tenant, &id).len(),
            limits::ROLE_CLOSURE_MAX,
            "roles reachable from one role",
        )?;
        let Ancestry { depth, paths } = measures.of(&id, 0);
        at_most(depth, limits::ROLE_DEPTH_MAX, "levels of inheritance")?;
        at_most(paths, limits::ROLE_PATHS_MAX, "paths of inheritance from one role")?;
    }
    Ok(())
}

/// Returns the role itself and all that inherit from it, directly or not.
fn inheriting_roles(state: &State, tenant: &TenantId, id: &RoleId) -> BTreeSet<RoleId> {
    let mut found = BTreeSet::from([id.clone()]);
    let mut open = vec![id.clone()];
    while let Some(id) = open.pop() {
        for heir in state.lookup.heirs(tenant, &id) {
            if found.insert(heir.clone()) {
                open.push(heir.clone());
            }
        }
    }
    found
}

#[derive(Clone, Copy)]
struct Ancestry {
    /// The number of roles on the longest path.
    depth: usize,
    /// The number of paths to the role itself and to every ancestor.
    paths: usize,
}

struct AncestryCache<'s> {
    state: &'s State,
    tenant: &'s TenantId,
    known: BTreeMap<RoleId, Ancestry>,
}

impl AncestryCache<'_> {
    /// Returns the measures of a role. `above` counts the roles already on the path. Past twice the bound the result is
    /// refused anyway, and the recursion ends.
    fn of(&mut self, id: &RoleId, above: usize) -> Ancestry {
        if let Some(known) = self.known.get(id) {
            return *known;
        }
        if above > 2 * limits::ROLE_DEPTH_MAX {
            return Ancestry { depth: above, paths: usize::MAX };
        }
        let parents =
            role(self.state, self.tenant, id).map(|role| role.inherits_from.clone()).unwrap_or_default();
        let mut measure = Ancestry { depth: 1, paths: 1 };
        for parent in parents {
            let Ancestry { depth, paths } = self.of(&parent, above + 1);
            measure.depth = measure.depth.max(depth.saturating_add(1));
            measure.paths = measure.paths.saturating_add(paths);
        }
        self.known.insert(id.clone(), measure);
        measure
    }
}
