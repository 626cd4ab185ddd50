//! Which node has the data that a stdio upstream keeps in a home directory.

use crate::State;
use crate::ids::{PrincipalId, TenantId, UpstreamId};
use crate::time::TimestampMs;

/// A home directory that is the same through every node. The owner comes first, so that one person's are adjacent.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct HomeId {
    /// `None` for a shared directory.
    pub owner: Option<(TenantId, PrincipalId)>,
    /// The upstream's tenant.
    pub tenant: TenantId,
    pub upstream: UpstreamId,
    /// Set for calls with the owner's keys that this principal issued. They do not reach the owner's own data.
    pub issuer: Option<PrincipalId>,
}

/// Where a home directory is. One that has never held data has no location.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HomeLocation {
    /// The node's name, which stays when it returns with the same disk under a new id.
    pub node: String,
    /// A random number that names the directory there.
    pub directory: u64,
}

/// Changes when the data of a home directory ends, so that a late claim cannot bring it back.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HomeGeneration {
    /// When the upstream was created or last reset.
    pub upstream_since: TimestampMs,
    /// When the owner's id last lost its holder; 0 if never.
    pub vacated_at: TimestampMs,
}

/// Records that the proposing node has data in a home directory. The first claim wins.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClaimHome {
    pub home: HomeId,
    pub generation: HomeGeneration,
    pub directory: u64,
}

/// Deletes those home directories of an upstream that match every given filter.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeleteHomes {
    pub tenant: TenantId,
    pub upstream: UpstreamId,
    pub owner: Option<(TenantId, PrincipalId)>,
    pub node: Option<String>,
}

impl HomeId {
    pub fn is_of(&self, tenant: &TenantId, upstream: &UpstreamId) -> bool {
        self.tenant == *tenant && self.upstream == *upstream
    }
}

impl State {
    /// Returns `None` if the upstream or the owner does not exist.
    pub fn home_generation(&self, home: &HomeId) -> Option<HomeGeneration> {
        let upstream = &self.upstreams.get(&(home.tenant.clone(), home.upstream.clone()))?.value;
        let reset_at = TimestampMs(upstream.handling.sandbox.as_ref()?.reset_at_ms);
        let vacated_at = match &home.owner {
            Some(owner) => self.principals.get(owner).map(|_| self.vacated_at(&owner.0, &owner.1))?,
            None => None,
        };
        Some(HomeGeneration {
            upstream_since: if reset_at.0 > 0 { reset_at } else { upstream.created_at },
            vacated_at: vacated_at.unwrap_or(TimestampMs(0)),
        })
    }
}
