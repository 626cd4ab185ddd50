//! Implements the gateway's port for upstream definitions and credentials.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_cluster::{NoToken, TokenRequest};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{ClaimHome, HomeId, Quota, ToolObservation, Upstream};
use only1mcp_domain::outcome::Outcome;
use only1mcp_domain::query::holdings::Holdings;
use only1mcp_domain::state::State;
use only1mcp_gateway::ports::{CallerInfo, ClusterView as _, Confinement, UpstreamAccess, UpstreamDirectory};
use only1mcp_sandbox::{Home, HomeError, Turn};
use tokio::time::{Instant, timeout};

use super::{GatewayPort, PROPOSAL_DEADLINE};

impl GatewayPort {
    /// Returns an upstream with its secrets. `None` if this node has no key for them.
    fn readable(&self, state: &State, upstream: &Arc<Upstream>) -> Option<Arc<Upstream>> {
        Some(self.secrets.upstream(self.decrypted(state, upstream)?))
    }

    fn decrypted(&self, state: &State, upstream: &Arc<Upstream>) -> Option<Arc<Upstream>> {
        match &upstream.secrets {
            None => Some(upstream.clone()),
            Some(_) => self.personal.upstream(state, upstream).map(Arc::new),
        }
    }

    /// Returns an enabled upstream, decrypted but without the values of its secret references.
    pub(super) fn with_references(&self, tenant: &TenantId, id: &UpstreamId) -> Option<Arc<Upstream>> {
        let view = self.enforcer.view();
        self.decrypted(&view.state, view.policy.upstream(tenant, id).filter(|upstream| upstream.enabled)?)
    }

    /// Returns whether the command was accepted, and decisions reflect it.
    async fn commit(&self, command: Command) -> bool {
        let entry = Entry::of_node(self.node(), self.enforcer.now(), command);
        let outcome = self.cluster.propose(entry, Instant::now() + PROPOSAL_DEADLINE).await;
        let Ok(Ok(Outcome::Done { log_index })) = outcome else { return false };
        timeout(PROPOSAL_DEADLINE, self.enforcer.wait_view(log_index)).await.is_ok()
    }

    /// Returns the flags of `only1mcp confine` for the tenant's process quotas. Shared upstreams have none.
    fn limit_flags(&self, tenant: &TenantId) -> Vec<String> {
        let view = self.enforcer.view();
        let Some(record) = view.state.tenants.get(tenant).filter(|_| !tenant.is_system()) else {
            return Vec::new();
        };
        let bound = |quota| match quota {
            Quota::AtMost(max) => Some(max),
            Quota::Unlimited => None,
        };
        let quotas = &record.value.quotas;
        let memory = bound(quotas.memory_mib).map(|mib| format!("--memory-mib={mib}"));
        let cpus = bound(quotas.cpu_millicores).map(|millicores| millicores.div_ceil(1_000).max(1));
        memory.into_iter().chain(cpus.map(|cpus| format!("--cpus={cpus}"))).collect()
    }
}

impl UpstreamDirectory for GatewayPort {
    fn secrets_generation(&self) -> u64 {
        self.secrets.generation()
    }

    fn upstreams(&self, tenant: &TenantId) -> Vec<Arc<Upstream>> {
        let view = self.enforcer.view();
        let offered = view.policy.mcp_upstreams(tenant).into_iter().filter(|upstream| upstream.enabled);
        offered.filter_map(|upstream| self.readable(&view.state, upstream)).collect()
    }

    fn model_providers(&self, tenant: &TenantId) -> Vec<Arc<Upstream>> {
        let view = self.enforcer.view();
        let offered = view.policy.model_providers(tenant).into_iter().filter(|upstream| upstream.enabled);
        offered.filter_map(|upstream| self.readable(&view.state, upstream)).collect()
    }

    fn upstream(&self, tenant: &TenantId, id: &UpstreamId) -> Option<Arc<Upstream>> {
        let upstream = self.with_references(tenant, id).filter(|upstream| !upstream.is_model_provider())?;
        Some(self.secrets.upstream(upstream))
    }

    fn warm_upstreams(&self) -> Vec<Arc<Upstream>> {
        let view = self.enforcer.view();
        let warm = view
            .state
            .upstreams
            .iter()
            .filter(|((tenant, _), record)| record.value.handling.warm && self.serves(tenant));
        warm.filter_map(|((tenant, id), _)| self.upstream(tenant, id)).collect()
    }

    fn visible_upstreams(&self, caller: &CallerInfo) -> Vec<Arc<Upstream>> {
        let view = self.enforcer.view();
        let (home, principal) = (&caller.identity.tenant, &caller.identity.principal);
        let holdings = Holdings::of(&view.state, home, principal, view.now());
        let elsewhere = *home != caller.tenant;
        let upstreams = self.upstreams(&caller.tenant).into_iter();
        upstreams.filter(|upstream| holdings.sees_some_item_of(&upstream.id, elsewhere)).collect()
    }

    fn record_tools(&self, sighting: ToolObservation) -> BoxFuture<'_, bool> {
        Box::pin(self.commit(Command::RecordTools(sighting)))
    }
}

impl UpstreamAccess for GatewayPort {
    fn upstream_token(&self, request: TokenRequest) -> BoxFuture<'_, Result<Option<String>, NoToken>> {
        Box::pin(self.logins.upstream_token(request))
    }

    fn login_revision(&self, request: &TokenRequest) -> Option<u64> {
        let (tenant, principal) = request.caller.as_ref()?;
        Some(self.enforcer.view().state.upstream_login(tenant, principal, &request.upstream.id)?.revision)
    }

    fn identity_token(&self, caller: &CallerInfo, upstream: &Upstream) -> Option<String> {
        self.logins.identity_token((&caller.identity.tenant, &caller.identity.principal), upstream)
    }

    fn confinement(&self, upstream: &Upstream, home: Option<&Home>) -> Result<Option<Confinement>, String> {
        self.processes.confinement(upstream, home, self.limit_flags(&upstream.tenant)).map(Some)
    }

    fn open_home(&self, home: &HomeId, random: u64) -> Result<Arc<Home>, HomeError> {
        self.processes.homes.open(&self.processes.layout, home, || self.state(), random)
    }

    fn claim_home(&self, claim: ClaimHome) -> BoxFuture<'_, bool> {
        Box::pin(self.commit(Command::ClaimHome(Box::new(claim))))
    }

    fn start_turn<'a>(&'a self, upstream: &'a Upstream) -> BoxFuture<'a, Option<Turn>> {
        Box::pin(self.processes.installations.turn(&self.processes.layout, upstream))
    }

    fn is_current(&self, upstream: &Upstream) -> bool {
        let view = self.enforcer.view();
        let stored = view.state.upstreams.get(&(upstream.tenant.clone(), upstream.id.clone()));
        stored.is_some_and(|stored| stored.value.updated_at == upstream.updated_at)
    }
}
