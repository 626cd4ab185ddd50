//! The state of the HTTP handlers.

use std::sync::Arc;

use axum::body::Body;
use only1mcp_outbound::{Outbound, SettingsError};

use crate::adoption::Adopter;
use crate::catalog::Catalog;
use crate::config::Config;
use crate::dispatch::Dispatcher;
use crate::http::access::Authenticator;
use crate::http::forward::Forwarder;
use crate::lifecycle::Lifecycle;
use crate::metrics::Metrics;
use crate::placement::{Placement, ProxyPermits};
use crate::ports::{ClusterView, SessionControl, UpstreamDirectory};
use crate::session::SessionStore;
use crate::shared::Shared;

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
    pub(super) dispatcher: Arc<Dispatcher>,
    pub(super) adopter: Arc<Adopter>,
}

impl Frontend {
    pub(crate) fn new(
        shared: &Shared,
        placement: &Arc<Placement>,
        store: &Arc<SessionStore>,
        catalog: &Arc<Catalog>,
        dispatcher: &Arc<Dispatcher>,
        adopter: &Arc<Adopter>,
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
            placement: placement.clone(),
            store: store.clone(),
            catalog: catalog.clone(),
            dispatcher: dispatcher.clone(),
            adopter: adopter.clone(),
        })
    }
}
