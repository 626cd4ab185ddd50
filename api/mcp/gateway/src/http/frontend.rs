//! The state of the HTTP handlers.

use std::sync::Arc;

use axum::body::Body;
use only1mcp_mcp_runtime::{Config, Lifecycle, Placement};
use only1mcp_mcp_sessions::{SessionStore, UpstreamPool};
use only1mcp_outbound::{Outbound, SettingsError};

use crate::adoption::Adopter;
use crate::catalog::Catalog;
use crate::dispatch::Dispatcher;
use crate::http::access::Authenticator;
use crate::http::forward::Forwarder;
use crate::http::proxy_permits::ProxyPermits;
use crate::metrics::Metrics;
use crate::ports::{ClusterView, SessionControl, UpstreamDirectory};
use crate::sessionless::SessionlessHandler;
use crate::shared::Shared;
use crate::tasks::Results;
use crate::waiting::Questions;

/// Serves the MCP endpoints: authenticates a request, finds its node, and dispatches it.
pub(crate) struct Frontend {
    pub(super) proxy_permits: ProxyPermits,
    pub(super) authenticator: Authenticator,
    pub(super) forwarder: Forwarder,
    pub(super) config: Arc<Config>,
    pub(super) metrics: Arc<Metrics>,
    pub(super) lifecycle: Arc<Lifecycle>,
    /// For dedicated clusters.
    pub(super) client: Result<Outbound<Body>, SettingsError>,
    pub(super) session_control: Arc<dyn SessionControl>,
    pub(super) directory: Arc<dyn UpstreamDirectory>,
    pub(super) cluster: Arc<dyn ClusterView>,
    pub(super) placement: Arc<Placement>,
    pub(super) store: Arc<SessionStore>,
    pub(super) catalog: Arc<Catalog>,
    pub(super) pool: Arc<UpstreamPool>,
    pub(super) questions: Arc<Questions>,
    pub(super) results: Arc<Results>,
    pub(super) dispatcher: Arc<Dispatcher>,
    pub(super) sessionless: Arc<SessionlessHandler>,
    pub(super) adopter: Arc<Adopter>,
}

impl Frontend {
    pub(crate) fn new(
        shared: &Shared,
        catalog: &Arc<Catalog>,
        questions: &Arc<Questions>,
        results: &Arc<Results>,
        dispatcher: &Arc<Dispatcher>,
        sessionless: &Arc<SessionlessHandler>,
    ) -> Arc<Self> {
        Arc::new(Self {
            proxy_permits: ProxyPermits::default(),
            authenticator: Authenticator::new(shared),
            forwarder: Forwarder::new(shared),
            config: shared.config.clone(),
            metrics: shared.metrics.clone(),
            lifecycle: shared.lifecycle.clone(),
            client: shared.client.unshared(),
            session_control: shared.session_control.clone(),
            directory: shared.directory.clone(),
            cluster: shared.cluster.clone(),
            placement: shared.placement.clone(),
            store: shared.store.clone(),
            catalog: catalog.clone(),
            pool: shared.pool.clone(),
            questions: questions.clone(),
            results: results.clone(),
            dispatcher: dispatcher.clone(),
            sessionless: sessionless.clone(),
            adopter: Adopter::new(shared),
        })
    }
}
