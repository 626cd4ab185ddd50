//! The circuits of all models that this node has called. A change of a provider's record resets them.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::Upstream;
use only1mcp_domain::time::TimestampMs;
use only1mcp_services::{ClusterView, ModelCircuit, ModelHealth, ModelStatus};
use parking_lot::Mutex;

use crate::balance::health::{Health, UpstreamHealth};

type Providers = BTreeMap<(TenantId, UpstreamId), Provider>;

pub struct ModelCircuits {
    cluster: Arc<dyn ClusterView>,
    providers: Mutex<Providers>,
}

struct Provider {
    updated_at: TimestampMs,
    models: BTreeMap<String, Arc<ModelCircuit>>,
}

fn remove_outdated(providers: &mut Providers, state: &State) {
    providers.retain(|key, known| {
        state.upstreams.get(key).is_some_and(|record| record.value.updated_at == known.updated_at)
    });
}

impl ModelCircuits {
    pub fn new(cluster: Arc<dyn ClusterView>) -> Self {
        Self { cluster, providers: Mutex::default() }
    }

    pub fn of(&self, provider: &Upstream, model: &str) -> Arc<ModelCircuit> {
        let (mut providers, key) = (self.providers.lock(), (provider.tenant.clone(), provider.id.clone()));
        let updated_at = provider.updated_at;
        if providers.get(&key).is_none_or(|known| known.updated_at != updated_at) {
            remove_outdated(&mut providers, &self.cluster.state());
        }
        let known = providers.entry(key).or_insert_with(|| Provider { updated_at, models: BTreeMap::new() });
        known.models.entry(model.to_owned()).or_default().clone()
    }

    pub fn reports(&self) -> Vec<UpstreamHealth> {
        let mut providers = self.providers.lock();
        remove_outdated(&mut providers, &self.cluster.state());
        providers.iter().map(|((tenant, id), provider)| provider.report(tenant, id)).collect()
    }

    pub fn report(&self, tenant: &TenantId, id: &UpstreamId) -> Option<UpstreamHealth> {
        let (providers, key) = (self.providers.lock(), (tenant.clone(), id.clone()));
        let provider = providers.get(&key)?;
        (self.cluster.state().upstreams.get(&key)?.value.updated_at == provider.updated_at)
            .then(|| provider.report(tenant, id))
    }
}

impl Provider {
    fn report(&self, tenant: &TenantId, id: &UpstreamId) -> UpstreamHealth {
        let models: Vec<_> = self.models.iter().map(|(name, circuit)| circuit.report(name)).collect();
        UpstreamHealth {
            tenant: tenant.clone(),
            upstream: id.clone(),
            health: of_provider(&models),
            since_ms: None,
            calls_in_flight: models.iter().map(|model| model.calls_in_flight).sum(),
            tools: None,
            left_out: Vec::new(),
            replicas: Vec::new(),
            is_circuit_open: false,
            models,
        }
    }
}

/// A provider works as long as one of its models does.
fn of_provider(models: &[ModelHealth]) -> Health {
    if models.iter().any(|model| matches!(model.status, ModelStatus::Healthy | ModelStatus::RateLimited)) {
        return Health::Ok;
    }
    let failing = models.iter().find(|model| model.status == ModelStatus::Failing);
    failing.map_or(Health::Unknown, |model| Health::Failing {
        error: model.error.clone(),
        failures: model.failures,
    })
}
