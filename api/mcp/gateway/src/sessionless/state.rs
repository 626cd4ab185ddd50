//! The state of the requests without a session.

use std::sync::Arc;

use only1mcp_mcp_runtime::{Config, Lifecycle};
use only1mcp_mcp_sessions::{SessionStore, UpstreamPool};

use crate::call::CallRunner;
use crate::catalog::Catalog;
use crate::dispatch::Dispatcher;
use crate::ports::{CallPolicy, ClusterView, SessionControl, UpstreamDirectory};
use crate::sessionless::parked::ParkedCalls;
use crate::shared::Shared;

/// Turns such requests into those of a session, and keeps the calls that wait for their client's input.
pub(crate) struct SessionlessHandler {
    pub(crate) parked: Arc<ParkedCalls>,
    pub(super) config: Arc<Config>,
    pub(super) lifecycle: Arc<Lifecycle>,
    pub(super) policy: Arc<dyn CallPolicy>,
    pub(super) session_control: Arc<dyn SessionControl>,
    pub(super) directory: Arc<dyn UpstreamDirectory>,
    pub(super) cluster: Arc<dyn ClusterView>,
    pub(super) store: Arc<SessionStore>,
    pub(super) pool: Arc<UpstreamPool>,
    pub(super) catalog: Arc<Catalog>,
    pub(super) runner: Arc<CallRunner>,
    pub(super) dispatcher: Arc<Dispatcher>,
}

impl SessionlessHandler {
    pub(crate) fn new(
        shared: &Shared,
        catalog: &Arc<Catalog>,
        runner: &Arc<CallRunner>,
        dispatcher: &Arc<Dispatcher>,
    ) -> Arc<Self> {
        Arc::new(Self {
            parked: Arc::default(),
            config: shared.config.clone(),
            lifecycle: shared.lifecycle.clone(),
            policy: shared.policy.clone(),
            session_control: shared.session_control.clone(),
            directory: shared.directory.clone(),
            cluster: shared.cluster.clone(),
            store: shared.store.clone(),
            pool: shared.pool.clone(),
            catalog: catalog.clone(),
            runner: runner.clone(),
            dispatcher: dispatcher.clone(),
        })
    }
}
