//! Looks up the records that a request names. They can be kept for further requests of the same caller and item; no decision
//! is kept, because that depends on each request's context.

use std::sync::Arc;

use crate::decide::covering_paths::CachedPath;
use crate::decide::index::Hashed;
use crate::decide::items::ItemAvailability;
use crate::decide::permissions::HashedAction;
use crate::decide::tenant::{CompiledPrincipal, CompiledTenant};
use crate::decide::{Action, CompiledPolicy, Decision, Request};
use crate::ids::{Revision, TenantId};
use crate::model::ApiKey;
use crate::standing::CallerId;

/// What a request names, as far as it exists.
#[derive(Clone, Copy)]
pub(super) struct RequestRecords<'p> {
    /// The caller's tenant.
    pub(super) home: Option<&'p Arc<CompiledTenant>>,
    /// The resource's tenant.
    pub(super) target: Option<&'p Arc<CompiledTenant>>,
    /// With its grants.
    pub(super) principal: Option<&'p Arc<CompiledPrincipal>>,
    pub(super) key: Option<&'p ApiKey>,
    pub(super) offered: ItemAvailability,
    /// The paths by which the principal may execute the item, if they were kept.
    pub(super) executing: Option<&'p [CachedPath]>,
}

/// The records of one caller and one item in one revision of the policy.
#[derive(Debug)]
pub struct ResolvedRequest {
    revision: Revision,
    home: Option<Arc<CompiledTenant>>,
    target: Option<Arc<CompiledTenant>>,
    principal: Option<Arc<CompiledPrincipal>>,
    key: Option<ApiKey>,
    offered: ItemAvailability,
    executing: Option<Box<[CachedPath]>>,
    is_inspected: bool,
}

impl ResolvedRequest {
    /// Whether an inspection rule matches the item, whoever calls it.
    pub fn is_inspected(&self) -> bool {
        self.is_inspected
    }
}

impl CompiledPolicy {
    pub(super) fn named_by(&self, request: &Request<'_>) -> RequestRecords<'_> {
        self.named(request.caller(), request.tenant, request.action.item())
    }

    fn named(&self, caller: CallerId<'_>, tenant: &TenantId, item: Option<&str>) -> RequestRecords<'_> {
        let home = self.tenant(caller.tenant);
        let target = if tenant == caller.tenant { home } else { self.tenant(tenant) };
        let offered =
            target.zip(item).map(|(target, item)| target.upstreams.offer(self.shared_upstreams(), item));
        RequestRecords {
            home,
            target,
            principal: home.and_then(|home| home.principals.get(caller.principal.as_str())),
            key: caller.key.and_then(|id| self.key(id)),
            offered: offered.unwrap_or(ItemAvailability::without_upstream(Ok(()))),
            executing: None,
        }
    }

    /// Finds what decisions need on `caller` and `item` of `tenant`.
    pub fn find(&self, caller: CallerId<'_>, tenant: &TenantId, item: &str) -> ResolvedRequest {
        let RequestRecords { home, target, principal, key, offered, .. } =
            self.named(caller, tenant, Some(item));
        let wanted = HashedAction::new(Action::Execute(item), offered.class);
        ResolvedRequest {
            revision: self.revision(),
            is_inspected: target
                .is_some_and(|target| target.inspections.matching(Hashed::new(item)).next().is_some()),
            home: home.cloned(),
            target: target.cloned(),
            principal: principal.cloned(),
            key: key.cloned(),
            offered,
            executing: principal
                .and_then(|principal| principal.cached_paths(wanted, tenant != caller.tenant)),
        }
    }

    /// Decides as [`CompiledPolicy::decide`] does. `found` is for the request's caller, tenant and item.
    pub fn decide_with(&self, found: &ResolvedRequest, request: &Request<'_>) -> Decision {
        self.decide_on(self.named_in(found, request), request)
    }

    /// Returns the records in `found`, or looks them up again if the policy has changed since.
    pub(super) fn named_in<'p>(
        &'p self,
        found: &'p ResolvedRequest,
        request: &Request<'_>,
    ) -> RequestRecords<'p> {
        // INVARIANT: P4
        if found.revision != self.revision() {
            return self.named_by(request);
        }
        RequestRecords {
            home: found.home.as_ref(),
            target: found.target.as_ref(),
            principal: found.principal.as_ref(),
            key: found.key.as_ref(),
            offered: found.offered,
            executing: found.executing.as_deref(),
        }
    }
}

impl Request<'_> {
    pub fn caller(&self) -> CallerId<'_> {
        CallerId { tenant: self.caller_tenant, principal: self.principal, key: self.key }
    }
}
