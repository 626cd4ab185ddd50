//! The state of the calls that wait.

use std::sync::Arc;

use only1mcp_mcp_runtime::Lifecycle;
use only1mcp_mcp_sessions::SessionStore;

use crate::ports::{CallPolicy, ClusterView, UpstreamDirectory};
use crate::shared::Shared;
use crate::waiting::question::Questions;
use crate::waiting::wait::Waiters;

/// Has calls wait for their approvals, as their clients can.
pub(crate) struct WaitingCalls {
    pub(crate) waiters: Waiters,
    pub(crate) questions: Arc<Questions>,
    pub(super) lifecycle: Arc<Lifecycle>,
    pub(super) policy: Arc<dyn CallPolicy>,
    pub(super) directory: Arc<dyn UpstreamDirectory>,
    pub(super) cluster: Arc<dyn ClusterView>,
    pub(super) store: Arc<SessionStore>,
}

impl WaitingCalls {
    pub(crate) fn new(shared: &Shared) -> Arc<Self> {
        Arc::new(Self {
            waiters: Waiters::default(),
            questions: Arc::default(),
            lifecycle: shared.lifecycle.clone(),
            policy: shared.policy.clone(),
            directory: shared.directory.clone(),
            cluster: shared.cluster.clone(),
            store: shared.store.clone(),
        })
    }
}
