//! The state of the tasks.

use std::sync::Arc;

use only1mcp_mcp_runtime::{Config, Lifecycle, Placement};
use only1mcp_mcp_sessions::{SessionStore, UpstreamPool};
use only1mcp_pipeline::Pipeline;

use crate::call::CallRunner;
use crate::catalog::Catalog;
use crate::ports::{CallPolicy, ClusterView, HomeNodes, UpstreamDirectory};
use crate::shared::Shared;
use crate::tasks::results::Results;
use crate::waiting::WaitingCalls;

/// Answers requests about tasks, and runs the calls behind the gateway's own.
pub(crate) struct TaskHandler {
    pub(crate) results: Arc<Results>,
    pub(super) config: Arc<Config>,
    pub(super) lifecycle: Arc<Lifecycle>,
    pub(super) pipeline: Arc<Pipeline>,
    pub(super) policy: Arc<dyn CallPolicy>,
    pub(super) directory: Arc<dyn UpstreamDirectory>,
    pub(super) cluster: Arc<dyn ClusterView>,
    pub(super) homes: Arc<dyn HomeNodes>,
    pub(super) placement: Arc<Placement>,
    pub(super) store: Arc<SessionStore>,
    pub(super) pool: Arc<UpstreamPool>,
    pub(super) catalog: Arc<Catalog>,
    pub(super) waiting: Arc<WaitingCalls>,
    pub(super) runner: Arc<CallRunner>,
}

impl TaskHandler {
    pub(crate) fn new(
        shared: &Shared,
        catalog: &Arc<Catalog>,
        waiting: &Arc<WaitingCalls>,
        runner: &Arc<CallRunner>,
    ) -> Arc<Self> {
        Arc::new(Self {
            results: Arc::default(),
            config: shared.config.clone(),
            lifecycle: shared.lifecycle.clone(),
            pipeline: shared.pipeline.clone(),
            policy: shared.policy.clone(),
            directory: shared.directory.clone(),
            cluster: shared.cluster.clone(),
            homes: shared.homes.clone(),
            placement: shared.placement.clone(),
            store: shared.store.clone(),
            pool: shared.pool.clone(),
            catalog: catalog.clone(),
            waiting: waiting.clone(),
            runner: runner.clone(),
        })
    }
}
