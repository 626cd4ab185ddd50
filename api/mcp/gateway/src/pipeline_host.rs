//! Gives the pipeline the gateway's state and metrics.

use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::Upstream;
use only1mcp_pipeline::ports::Host;

use crate::metrics::Metrics;
use crate::ports::{ClusterView, UpstreamDirectory};

pub(crate) struct PipelineHost<N> {
    pub(crate) node: Arc<N>,
    pub(crate) metrics: Arc<Metrics>,
}

impl<N: ClusterView + UpstreamDirectory> Host for PipelineHost<N> {
    fn secrets_generation(&self) -> u64 {
        self.node.secrets_generation()
    }

    fn state(&self) -> Arc<State> {
        self.node.state()
    }

    fn now_ms(&self) -> u64 {
        self.node.now_ms()
    }

    fn upstreams(&self, tenant: &TenantId) -> Vec<Arc<Upstream>> {
        [self.node.upstreams(tenant), self.node.model_providers(tenant)].concat()
    }

    fn count_findings(&self, tenant: &TenantId, findings: &[Finding]) {
        self.metrics.found(tenant.as_str(), findings);
    }

    fn count_check(&self, tenant: &TenantId, outcome: &'static str) {
        self.metrics.checked(tenant.as_str(), outcome);
    }
}
