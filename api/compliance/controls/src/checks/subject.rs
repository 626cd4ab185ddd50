//! The input of a check, and the lookups that several checks need.

use std::cell::OnceCell;

use only1mcp_domain::State;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{ApiKey, CheckResult, CheckStatus, Grant, Principal, Upstream};

use super::reviews::Unreviewed;
use super::{names, when};
use crate::nodes::{NodeFacts, Nodes};

/// The tenant to check.
pub(crate) struct Subject<'s> {
    pub(crate) state: &'s State,
    pub(crate) tenant: &'s TenantId,
    pub(crate) nodes: &'s Nodes,
    system: TenantId,
    /// Cached, because it takes a pass over all grants.
    pub(super) unreviewed: OnceCell<Vec<(Unreviewed, &'s Grant)>>,
}

impl<'s> Subject<'s> {
    pub(crate) fn new(state: &'s State, tenant: &'s TenantId, nodes: &'s Nodes) -> Self {
        Self { state, tenant, nodes, system: TenantId::system(), unreviewed: OnceCell::new() }
    }

    pub(crate) fn recorded(&self, check: &str) -> Option<&CheckResult> {
        let key = (self.tenant.clone(), RecordId::new(check).ok()?);
        self.state.plain.check_results.get(&key).map(|record| &record.value)
    }

    pub(super) fn was_not_met(&self, check: &str) -> bool {
        self.recorded(check).is_some_and(|result| result.status() == CheckStatus::NotMet)
    }

    pub(super) fn age_ms(&self, at_ms: u64) -> u64 {
        self.state.log_time.0.saturating_sub(at_ms)
    }

    /// Describes the nodes for which `fails` holds, if there are any. Only operators learn their names. INVARIANT: P7
    pub(super) fn failing_nodes(&self, fails: impl Fn(&NodeFacts) -> bool) -> Option<String> {
        let failing = names(self.nodes.answered.iter().filter(|node| fails(node)).map(|node| &node.name))?;
        Some(if self.tenant.is_system() { failing } else { "at least one node".to_owned() })
    }

    /// Looks for an exception among the operators, who can administer every tenant. It names nobody. INVARIANT: P7
    pub(super) fn among_operators(&self, find: fn(&Subject<'_>) -> Option<String>) -> Option<String> {
        when(!self.tenant.is_system() && find(&Subject::new(self.state, &self.system, self.nodes)).is_some())
    }

    /// Names the tenant's own records, and only mentions that the operators have some. INVARIANT: P7
    pub(super) fn record_names<'r>(
        &self,
        records: impl Iterator<Item = (&'r TenantId, &'r RecordId)>,
    ) -> Option<String> {
        let (own, others): (Vec<_>, Vec<_>) = records.partition(|(owner, _)| *owner == self.tenant);
        names(own.iter().map(|(_, id)| id.as_str()).chain(others.first().map(|_| "one of the operators")))
    }

    /// Returns the tenants whose upstreams, sinks and alerts can serve this one.
    pub(super) fn owners(&self) -> impl Iterator<Item = &TenantId> {
        std::iter::once(self.tenant).chain((!self.tenant.is_system()).then_some(&self.system))
    }

    pub(super) fn enabled_principals(&self) -> impl Iterator<Item = &'s Principal> {
        self.state.principals_of(self.tenant).filter(|principal| principal.enabled)
    }

    /// Returns the grants that are in force or will be.
    pub(super) fn grants_of(&self, holder: &'s Principal) -> impl Iterator<Item = &'s Grant> {
        let ids = self.state.lookup.grants_of(self.tenant, &holder.id);
        let records = ids.filter_map(|id| self.state.grants.get(&(self.tenant.clone(), id.clone())));
        records
            .map(|record| &record.value)
            .filter(|grant| grant.expires_at.is_none_or(|at| at > self.state.log_time))
    }

    /// Includes logins.
    pub(super) fn valid_keys_of(&self, owner: &'s Principal) -> impl Iterator<Item = &'s ApiKey> {
        self.state.keys_of(self.tenant, &owner.id).filter(|key| key.check(self.state.log_time).is_ok())
    }

    pub(super) fn valid_keys(&self) -> impl Iterator<Item = &'s ApiKey> {
        self.enabled_principals().flat_map(|owner| self.valid_keys_of(owner))
    }

    /// Returns the tenant's own upstreams and the shared ones that it sees, disabled ones too.
    pub(super) fn upstreams(&self) -> impl Iterator<Item = &Upstream> {
        let (state, tenant) = (self.state, self.tenant);
        let chosen = state.tenants.get(tenant).and_then(|record| record.value.shared_upstreams.as_ref());
        self.owners().flat_map(|owner| of_tenant(&state.upstreams, owner)).filter(move |upstream| {
            upstream.tenant == *tenant
                || (chosen.is_none_or(|ids| ids.contains(&upstream.id))
                    && !state.upstreams.contains_key(&(tenant.clone(), upstream.id.clone())))
        })
    }
}
