//! The state of the catalog.

use std::sync::Arc;

use only1mcp_mcp_runtime::{Config, Lifecycle};
use only1mcp_mcp_sessions::UpstreamPool;
use only1mcp_pipeline::Pipeline;

use crate::catalog::search::ToolUsage;
use crate::catalog::upstream_login::Renewals;
use crate::ports::{CallPolicy, ClusterView, UpstreamDirectory};
use crate::shared::Shared;

/// Builds the lists that a caller sees and resolves the names in them.
pub(crate) struct Catalog {
    pub(crate) uses: ToolUsage,
    pub(super) renewals: Renewals,
    pub(crate) config: Arc<Config>,
    pub(crate) lifecycle: Arc<Lifecycle>,
    pub(crate) pipeline: Arc<Pipeline>,
    pub(crate) policy: Arc<dyn CallPolicy>,
    pub(crate) directory: Arc<dyn UpstreamDirectory>,
    pub(crate) cluster: Arc<dyn ClusterView>,
    pub(crate) pool: Arc<UpstreamPool>,
}

impl Catalog {
    pub(crate) fn new(shared: &Shared) -> Arc<Self> {
        Arc::new(Self {
            uses: ToolUsage::default(),
            renewals: Renewals::default(),
            config: shared.config.clone(),
            lifecycle: shared.lifecycle.clone(),
            pipeline: shared.pipeline.clone(),
            policy: shared.policy.clone(),
            directory: shared.directory.clone(),
            cluster: shared.cluster.clone(),
            pool: shared.pool.clone(),
        })
    }
}
