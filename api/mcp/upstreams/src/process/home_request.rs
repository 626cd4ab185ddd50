//! Names the home directory of a caller.

use only1mcp_domain::State;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{HomeId, HomeMode, Upstream};
use only1mcp_pipeline::ports::CallerInfo;

/// The home directory in which a process is to run.
#[derive(Clone)]
pub struct HomeRequest {
    pub(crate) home: HomeId,
    /// The tenant whose calls it serves, which limits the nodes.
    pub(crate) tenant: TenantId,
}

impl HomeRequest {
    /// Whether the upstream's calls never run in its own directory.
    pub fn is_needed_by(upstream: &Upstream) -> bool {
        matches!(upstream.home_mode(), Some(HomeMode::Private | HomeMode::Shared))
    }

    /// Returns the directory that everybody in `tenant` uses, if the upstream has one.
    pub fn shared(upstream: &Upstream, tenant: &TenantId) -> Option<Self> {
        let home = HomeId {
            owner: None,
            tenant: upstream.tenant.clone(),
            upstream: upstream.id.clone(),
            issuer: None,
        };
        (upstream.home_mode()? == HomeMode::Shared).then(|| Self { home, tenant: tenant.clone() })
    }

    /// Returns the directory of the caller's calls. An impersonator gets their own, and the keys from one issuer share one.
    pub fn of(upstream: &Upstream, caller: &CallerInfo, state: &State) -> Option<Self> {
        if upstream.home_mode()? != HomeMode::Private {
            return Self::shared(upstream, &caller.tenant);
        }
        let identity = &caller.identity;
        let key = identity.key_record(state);
        let holder = key.and_then(|key| state.other_holder(key));
        let ((tenant, owner), issuer) = match holder {
            Some(impersonator) if key.is_some_and(|key| key.run_as.is_some()) => (impersonator, None),
            _ => ((&identity.tenant, &identity.principal), holder.map(|(_, issuer)| issuer.clone())),
        };
        let owner = Some((tenant.clone(), owner.clone()));
        let home = HomeId { owner, tenant: upstream.tenant.clone(), upstream: upstream.id.clone(), issuer };
        Some(Self { home, tenant: caller.tenant.clone() })
    }

    pub fn has_data(&self, state: &State) -> bool {
        state.homes.contains_key(&self.home)
    }
}
