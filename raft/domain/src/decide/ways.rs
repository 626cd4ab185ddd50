//! Finds the role paths of a principal that cover an action. That depends on no circumstance, so a route keeps them.

use std::sync::Arc;

use crate::decide::path_filter::PathSet;
use crate::decide::permissions::Wanted;
use crate::decide::roles::{InheritancePath, Reach};
use crate::decide::sieve::Grain;
use crate::decide::tenant::{CompiledGrant, CompiledPrincipal};
use crate::model::Permission;

/// Where there are more, they are searched anew for each call, so that a route stays small.
const KEPT_MAX: usize = 8;

/// A path that covers the action, or a broken one, which has no permission.
pub(super) type Way<'p> = (&'p CompiledGrant, &'p InheritancePath, Option<Permission>);

/// The same apart from the principal: with the positions of the grant and of its path.
#[derive(Debug)]
pub(super) struct KeptWay {
    place: (usize, usize),
    reach: Arc<Reach>,
    permission: Option<Permission>,
}

impl KeptWay {
    /// `principal` is the one that it was kept of.
    pub(super) fn of<'p>(&'p self, principal: &'p CompiledPrincipal) -> Option<Way<'p>> {
        let (grant, path) = self.place;
        Some((principal.grants.get(grant)?, self.reach.paths.get(path)?, self.permission.clone()))
    }
}

/// A search through a principal's grants. It is written out, because chained iterators spent a sixth of a decision on
/// moving their state.
pub(super) struct Ways<'p, 'w> {
    principal: &'p CompiledPrincipal,
    wanted: Wanted<'w>,
    global_only: bool,
    grain: Option<Grain>,
    /// How many grants were looked at, and the paths of the last of them that are left.
    passed: usize,
    left: PathSet,
}

impl<'p> Iterator for Ways<'p, '_> {
    type Item = ((usize, usize), Way<'p>);

    fn next(&mut self) -> Option<Self::Item> {
        let CompiledPrincipal { reaches, grants, .. } = self.principal;
        loop {
            let Some(at) = self.left.next() else {
                let may_cover = |reach: &Reach| self.grain.is_none_or(|grain| reach.sieve.passes(grain));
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
    /// In the order of grant and role ids, each with its place. `global_only`: an operator acts in another tenant.
    pub(super) fn ways<'w>(&self, wanted: Wanted<'w>, global_only: bool) -> Ways<'_, 'w> {
        let grain = wanted.item().map(Grain::of);
        Ways { principal: self, wanted, global_only, grain, passed: 0, left: PathSet::default() }
    }

    /// `None` if they are too many.
    pub(super) fn kept_ways(&self, wanted: Wanted<'_>, global_only: bool) -> Option<Box<[KeptWay]>> {
        let keep = |(place, (grant, _, permission)): (_, Way<'_>)| KeptWay {
            place,
            reach: grant.reach.clone(),
            permission,
        };
        let kept: Box<[KeptWay]> = self.ways(wanted, global_only).take(KEPT_MAX + 1).map(keep).collect();
        (kept.len() <= KEPT_MAX).then_some(kept)
    }
}
