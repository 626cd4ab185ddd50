//! Connects the resolver of secret references to the state, the gateway and the audit trail.

use std::sync::Arc;

use only1mcp_cluster::{PersonalPort, SecretStatus, SecretsPort as _, Tasks};
use only1mcp_consensus::Handle;
use only1mcp_domain::State;
use only1mcp_domain::activity::NoticeKind;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{RecordName, Upstream};
use only1mcp_enforcer::Enforcer;
use only1mcp_secrets::{Managers, Resolver, ResolverHost};
use tokio::sync::watch;

use crate::config::NodeConfig;

pub struct SecretsNode {
    pub handle: Handle,
    pub enforcer: Arc<Enforcer>,
    pub personal: Arc<dyn PersonalPort>,
}

impl SecretsNode {
    /// Waits briefly for the first values. A secret manager that is down does not keep the node from starting.
    pub async fn start(self, config: &NodeConfig, tasks: &mut Tasks) -> Arc<Resolver> {
        let config = config.secrets.clone().unwrap_or_default();
        let managers = Arc::new(Managers::new(&config));
        let resolver = Resolver::new(config, managers, Arc::new(self));
        tasks.until_done("secrets", resolver.clone(), Resolver::run);
        resolver.settle().await;
        resolver
    }
}

impl ResolverHost for SecretsNode {
    fn state(&self) -> Arc<State> {
        self.handle.state()
    }

    fn administered(&self) -> watch::Receiver<u64> {
        self.handle.administered()
    }

    fn decrypt(&self, state: &State, upstream: &Upstream) -> Option<Upstream> {
        self.personal.upstream(state, upstream)
    }

    fn upstreams_changed(&self, tenant: &TenantId) {
        self.enforcer.announce_upstreams(tenant);
    }

    /// The event omits the reference, which is encrypted for a tenant whose data stays in its region.
    fn record(&self, status: &SecretStatus) {
        let SecretStatus { record: RecordName { kind, tenant, name }, field, state, version, .. } = status;
        let version = if version.is_empty() { String::new() } else { format!(", version {version}") };
        self.enforcer.notice(
            NoticeKind::Keys,
            format!("secret of {kind} {tenant}/{name} {field}: {}{version}", state.name()),
        );
    }
}
