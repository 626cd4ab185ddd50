//! The real resolver of secret references, over the in-memory cluster and a secret manager in memory.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_admin::ports::ClusterPort;
use only1mcp_cluster::{SecretState, SecretStatus};
use only1mcp_domain::State;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Upstream;
use only1mcp_domain::secret_reference::Manager;
use only1mcp_secrets::{Failure, Resolver, ResolverHost, Secret, SecretSource};
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::watch;

pub struct MemorySecrets {
    cluster: Arc<dyn ClusterPort>,
    pub values: Mutex<BTreeMap<String, String>>,
}

impl MemorySecrets {
    pub fn new(cluster: Arc<dyn ClusterPort>) -> Arc<Self> {
        Arc::new(Self { cluster, values: Mutex::default() })
    }

    pub fn start_resolver(self: &Arc<Self>, prefix: &str) -> Arc<Resolver> {
        let config = serde_json::from_value(json!({"aws": {"prefix": prefix}})).unwrap();
        let resolver = Resolver::new(config, self.clone(), self.clone());
        tokio::spawn(resolver.clone().run());
        resolver
    }
}

impl SecretSource for MemorySecrets {
    fn read<'a>(&'a self, _: Manager, path: &'a str) -> BoxFuture<'a, Result<Secret, Failure>> {
        let value = self.values.lock().get(path).cloned();
        Box::pin(async {
            Secret::new("1".to_owned(), value.ok_or(Failure::new(SecretState::Missing, "none"))?)
        })
    }
}

impl ResolverHost for MemorySecrets {
    fn state(&self) -> Arc<State> {
        self.cluster.view().state
    }

    /// It never changes, so that other tests pay nothing. The admin services wake the resolver when they need it.
    fn administered(&self) -> watch::Receiver<u64> {
        static NEVER: std::sync::LazyLock<watch::Sender<u64>> = std::sync::LazyLock::new(Default::default);
        NEVER.subscribe()
    }

    fn decrypt(&self, _: &State, upstream: &Upstream) -> Option<Upstream> {
        Some(upstream.clone())
    }

    fn upstreams_changed(&self, _: &TenantId) {}

    fn record(&self, _: &SecretStatus) {}
}
