//! Expands role inheritance into paths: every path from a granted role to the roles it inherits from. The paths are
//! found once, when the policy is compiled, and their number is bounded, so a decision only walks a list.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;

use crate::decide::Reason;
use crate::decide::bloom_filter::BloomFilter;
use crate::decide::field_check::RegexCache;
use crate::decide::guard::{Facts, Failures, Guard, sorted};
use crate::decide::path_filter::{PathFilter, PathSet};
use crate::decide::permissions::{HashedAction, PermissionSet};
use crate::ids::{RoleId, TenantId};
use crate::limits;
use crate::model::{BUILT_IN_ROLES, Role};
use crate::state::State;

/// Returns the role that `id` means in `tenant`. A built-in id means the built-in role in every tenant.
pub(super) fn role_in<'s>(state: &'s State, tenant: &TenantId, id: &RoleId) -> Option<&'s Role> {
    let home = if is_built_in(id) { TenantId::system() } else { tenant.clone() };
    state.roles.get(&(home, id.clone())).map(|role| &role.value)
}

pub(super) fn is_built_in(id: &RoleId) -> bool {
    BUILT_IN_ROLES.contains(&id.as_str())
}

/// A role, compiled without the roles it inherits from.
#[derive(Clone, Debug)]
pub(super) struct RoleNode {
    pub(super) permissions: PermissionSet,
    guard: Guard,
    /// Sorted, without duplicates.
    parents: Box<[RoleId]>,
}

/// One path along inheritance from a granted role.
#[derive(Clone, Debug)]
pub(super) struct InheritancePath {
    /// Granted role first; never empty.
    pub(super) roles: Box<[RoleId]>,
    /// The last role. `None` if the path is broken there: the role does not exist, there is a cycle, or a bound is
    /// exceeded.
    pub(super) end: Option<Arc<RoleNode>>,
    /// The roles along the path that have constraints.
    guarded: Box<[Arc<RoleNode>]>,
}

impl InheritancePath {
    /// Returns the role that the path leads to, unless the path is broken.
    pub(super) fn reaches(&self) -> Option<&RoleId> {
        self.end.as_ref().and_then(|_| self.roles.last())
    }

    /// Returns the constraints that fail of the roles along the path.
    pub(super) fn failures(&self, facts: &Facts<'_>) -> Failures {
        self.guarded.iter().fold(Failures::NONE, |failed, node| failed.with(node.guard.failures(facts)))
    }

    pub(super) fn clause(&self, reason: Reason, facts: &Facts<'_>) -> Option<String> {
        self.guarded.iter().find_map(|node| node.guard.clause(reason, facts))
    }
}

/// All paths that begin at one granted role.
#[derive(Clone, Debug)]
pub(super) struct RoleClosure {
    /// All paths, in the order of their roles' ids.
    pub(super) paths: Box<[InheritancePath]>,
    /// Selects the paths that may cover an item.
    filter: PathFilter,
    pub(super) bloom_filter: BloomFilter,
    /// Every role id that can be reached, missing and cyclic ones included. Sorted.
    members: Box<[RoleId]>,
    /// True if more roles can be reached than the bound allows. For denies the caller then counts as a member of every
    /// role (P5).
    unbounded: bool,
}

impl RoleClosure {
    /// Returns the positions of the paths that may cover the action, in order, and of broken ones.
    pub(super) fn candidates(&self, wanted: HashedAction<'_>) -> PathSet {
        wanted
            .indexed_item()
            .map_or_else(|| PathSet::first(self.paths.len()), |item| self.filter.select(item))
    }

    /// Whether the role is reached, for a deny rule: conditions are ignored.
    pub(super) fn includes(&self, role: &RoleId) -> bool {
        self.unbounded || self.members.binary_search(role).is_ok()
    }

    /// Whether it may have been compiled from one of the `roles`, which are sorted.
    pub(super) fn includes_any(&self, roles: &[&RoleId]) -> bool {
        self.unbounded || self.members.iter().any(|member| roles.binary_search(&member).is_ok())
    }
}

/// The compiled roles of one tenant that its grants have reached so far. It is cheap to clone, and valid as long as none
/// of them and no built-in role changes.
#[derive(Clone, Debug, Default)]
pub(super) struct RoleCache {
    /// `None` for a role that does not exist.
    nodes: OrdMap<RoleId, Option<Arc<RoleNode>>>,
    reaches: OrdMap<RoleId, Arc<RoleClosure>>,
}

impl RoleCache {
    /// Returns the cache without anything compiled from one of the `changed` roles.
    pub(super) fn without(&self, changed: &[&RoleId]) -> Self {
        let mut role_cache = self.clone();
        for role in changed {
            role_cache.nodes.remove(*role);
        }
        let concerned = self.reaches.iter().take_while(|_| !changed.is_empty());
        for (id, _) in concerned.filter(|(_, reach)| reach.includes_any(changed)) {
            role_cache.reaches.remove(id);
        }
        role_cache
    }
}

/// Compiles roles when a grant names them. Roles that no grant reaches cost nothing.
pub(super) struct RoleCompiler<'s> {
    state: &'s State,
    tenant: &'s TenantId,
    role_cache: RoleCache,
    patterns: RegexCache,
}

impl<'s> RoleCompiler<'s> {
    pub(super) fn new(state: &'s State, tenant: &'s TenantId, role_cache: RoleCache) -> Self {
        Self { state, tenant, role_cache, patterns: RegexCache::new() }
    }

    pub(super) fn finish(self) -> RoleCache {
        self.role_cache
    }

    pub(super) fn reach(&mut self, role: &RoleId) -> Arc<RoleClosure> {
        if let Some(known) = self.role_cache.reaches.get(role) {
            return known.clone();
        }
        let reach = Arc::new(self.expand(role));
        self.role_cache.reaches.insert(role.clone(), reach.clone());
        reach
    }

    fn find(&mut self, id: &RoleId) -> Option<Arc<RoleNode>> {
        if let Some(known) = self.role_cache.nodes.get(id) {
            return known.clone();
        }
        let node = role_in(self.state, self.tenant, id).map(|role| {
            Arc::new(RoleNode {
                permissions: PermissionSet::new(&role.permissions),
                guard: Guard::new(&role.constraints)
                    .sharing(&mut self.patterns)
                    .or_mfa(self.state.policy_asks_second_factor(self.tenant, id)),
                parents: sorted(&role.inherits_from),
            })
        });
        self.role_cache.nodes.insert(id.clone(), node.clone());
        node
    }

    fn expand(&mut self, role: &RoleId) -> RoleClosure {
        let members = self.members(role);
        let unbounded = members.len() > limits::ROLE_CLOSURE_MAX;
        let mut paths = Vec::new();
        let complete = !unbounded && self.extend(&mut vec![(role.clone(), None)], &mut paths);
        if !complete {
            paths = vec![broken(&[(role.clone(), None)])];
        }
        let ends = || paths.iter().map(|path| path.end.as_ref().map(|node| &node.permissions));
        let (filter, bloom_filter) = (PathFilter::new(ends()), BloomFilter::new(ends()));
        RoleClosure {
            paths: paths.into(),
            filter,
            bloom_filter,
            members: members.into_iter().collect(),
            unbounded,
        }
    }

    /// Returns every role that can be reached. The set stops growing one past its bound.
    fn members(&mut self, role: &RoleId) -> BTreeSet<RoleId> {
        let mut members = BTreeSet::from([role.clone()]);
        let mut open = vec![role.clone()];
        while let Some(id) = open.pop() {
            let Some(node) = self.find(&id) else { continue };
            for parent in &node.parents {
                if members.len() <= limits::ROLE_CLOSURE_MAX && members.insert(parent.clone()) {
                    open.push(parent.clone());
                }
            }
        }
        members
    }

    /// Appends the path `steps`, then all that continue it, depth first. Returns false if there are too many. All
    /// `steps` but the last are distinct, and there is at most one more than the depth bound, so the recursion ends.
    fn extend(&mut self, steps: &mut Vec<PathStep>, paths: &mut Vec<InheritancePath>) -> bool {
        if paths.len() >= limits::ROLE_PATHS_MAX {
            return false;
        }
        let Some(((id, node), before)) = steps.split_last_mut() else { return false };
        *node = self.find(id);
        let cyclic = before.iter().any(|(earlier, _)| earlier == id);
        let too_deep = before.len() >= limits::ROLE_DEPTH_MAX;
        let Some(end) = node.clone().filter(|_| !cyclic && !too_deep) else {
            paths.push(broken(steps));
            return true;
        };
        let guarded = steps.iter().filter_map(|(_, node)| node.clone()).filter(|node| !node.guard.is_open());
        paths.push(InheritancePath {
            roles: steps.iter().map(|(id, _)| id.clone()).collect(),
            guarded: guarded.collect(),
            end: Some(end.clone()),
        });
        for parent in &end.parents {
            steps.push((parent.clone(), None));
            let complete = self.extend(steps, paths);
            steps.pop();
            if !complete {
                return false;
            }
        }
        true
    }
}

type PathStep = (RoleId, Option<Arc<RoleNode>>);

fn broken(steps: &[PathStep]) -> InheritancePath {
    InheritancePath {
        roles: steps.iter().map(|(id, _)| id.clone()).collect(),
        end: None,
        guarded: Box::default(),
    }
}

#[cfg(test)]
mod tests;
