//! Finds a principal's role paths that cover an action. This is independent of the request context, so routes cache
//! them.

use std::sync::Arc;

use crate::decide::bloom_filter::Probe;
use crate::decide::path_filter::PathSet;
use crate::decide::permissions::HashedAction;
use crate::decide::roles::{InheritancePath, RoleClosure};
use crate::decide::tenant::{CompiledGrant, CompiledPrincipal};
use crate::model::Permission;

/// Above this number the paths are searched again for each call, so that a route stays small.
const KEPT_MAX: usize = 8;

/// A path that covers the action, or a broken one, which has no permission.
pub(super) type CoveringPath<'p> = (&'p CompiledGrant, &'p InheritancePath, Option<Permission>);

/// A covering path stored as the positions of its grant and path, so that it does not borrow the principal.
#[derive(Debug)]
pub(super) struct CachedPath {
    place: (usize, usize),
    reach: Arc<RoleClosure>,
    permission: Option<Permission>,
}

impl CachedPath {
    /// `principal` must be the one that the path was cached for.
    pub(super) fn of<'p>(&'p self, principal: &'p CompiledPrincipal) -> Option<CoveringPath<'p>> {
        let (grant, path) = self.place;
        Some((principal.grants.get(grant)?, self.reach.paths.get(path)?, self.permission.clone()))
    }
}

/// A search through a principal's grants. It is written out, because chained iterators spent a sixth of a decision on
/// moving their state.
pub(super) struct CoveringPaths<'p, 'w> {
    principal: &'p CompiledPrincipal,
    wanted: HashedAction<'w>,
    global_only: bool,
    probe: Option<Probe>,
    /// The number of grants examined, and the remaining paths of the last one.
    passed: usize,
    left: PathSet,
}

impl<'p> Iterator for CoveringPaths<'p, '_> {
    type Item = ((usize, usize), CoveringPath<'p>);

    fn next(&mut self) -> Option<Self::Item> {
        let CompiledPrincipal { reaches, grants, .. } = self.principal;
        loop {
            let Some(at) = self.left.next() else {
                let may_cover = |reach: &RoleClosure| {
                    self.probe.is_none_or(|probe| reach.bloom_filter.may_contain(probe))
                };
                let mut others = reaches.iter().enumerate().skip(self.passed);
                let (number, reach) = others.find(|(_, reach)| may_cover(reach))?;
                (self.passed, self.left) = (number + 1, reach.candidates(self.wanted));
                continue;
            };
            let number = self.passed.checked_sub(1)?;
            let path = reaches.get(number)?.paths.get(at)?;
            let permission =
                path.end.as_ref().map(|end| end.permissions.covering(self.wanted, self.global_only));
            if permission != Some(None) {
                return Some(((number, at), (grants.get(number)?, path, permission.flatten())));
            }
        }
    }
}

impl CompiledPrincipal {
    /// In the order of grant and role ids, each with its position. `global_only`: an operator acts in another tenant.
    pub(super) fn covering_paths<'w>(
        &self,
        wanted: HashedAction<'w>,
        global_only: bool,
    ) -> CoveringPaths<'_, 'w> {
        let probe = wanted.indexed_item().map(Probe::of);
        CoveringPaths { principal: self, wanted, global_only, probe, passed: 0, left: PathSet::default() }
    }

    /// `None` if they are too many.
    pub(super) fn cached_paths(
        &self,
        wanted: HashedAction<'_>,
        global_only: bool,
    ) -> Option<Box<[CachedPath]>> {
        let keep = |(place, (grant, _, permission)): (_, CoveringPath<'_>)| CachedPath {
            place,
            reach: grant.reach.clone(),
            permission,
        };
        let kept: Box<[CachedPath]> =
            self.covering_paths(wanted, global_only).take(KEPT_MAX + 1).map(keep).collect();
        (kept.len() <= KEPT_MAX).then_some(kept)
    }
}
