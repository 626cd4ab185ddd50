//! The dependencies from which components are built. A component keeps only those that it uses.

use std::sync::Arc;

use only1mcp_mcp_runtime::{Config, Lifecycle, Placement, ms};
use only1mcp_mcp_sessions::{Deliveries, SessionStore, UpstreamPool};
use only1mcp_mcp_upstreams::{Connector, HttpClient};
use only1mcp_pipeline::Pipeline;
use only1mcp_services::Tracer;

use crate::checker_client::CheckerClient;
use crate::metrics::Metrics;
use crate::pipeline_host::PipelineHost;
use crate::ports::{
    Authentication, CallPolicy, ClusterView, HomeNodes, NodePorts, SessionControl, UpstreamAccess,
    UpstreamDirectory,
};

pub(crate) struct Shared {
    pub(crate) config: Arc<Config>,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) lifecycle: Arc<Lifecycle>,
    pub(crate) client: HttpClient,
    pub(crate) homes: Arc<dyn HomeNodes>,
    pub(crate) authentication: Arc<dyn Authentication>,
    pub(crate) pipeline: Arc<Pipeline>,
    pub(crate) policy: Arc<dyn CallPolicy>,
    pub(crate) session_control: Arc<dyn SessionControl>,
    pub(crate) directory: Arc<dyn UpstreamDirectory>,
    pub(crate) upstream_access: Arc<dyn UpstreamAccess>,
    pub(crate) cluster: Arc<dyn ClusterView>,
    pub(crate) placement: Arc<Placement>,
    pub(crate) tracer: Arc<Tracer>,
    pub(crate) store: Arc<SessionStore>,
    pub(crate) pool: Arc<UpstreamPool>,
}

impl Shared {
    pub(crate) fn new(node: Arc<impl NodePorts>, homes: Arc<dyn HomeNodes>, config: Config) -> Self {
        let (config, metrics) = (Arc::new(config), Arc::<Metrics>::default());
        let host = Arc::new(PipelineHost { node: node.clone(), metrics: metrics.clone() });
        let checkers = CheckerClient::new(config.clone());
        let pipeline = Arc::new(Pipeline::new(node.clone(), host, checkers, ms(config.seal_ms_max)));
        let client = HttpClient::new(ms(config.connect_ms_max), &config.upstream_authorities);
        let (lifecycle, placement) = (Arc::<Lifecycle>::default(), Placement::new(node.clone()));
        let store = SessionStore::new(
            config.clone(),
            lifecycle.clone(),
            homes.clone(),
            node.clone(),
            node.clone(),
            placement.clone(),
        );
        let connector = Connector {
            client: client.clone(),
            config: config.clone(),
            access: node.clone(),
            directory: node.clone(),
            cluster: node.clone(),
            nodes: homes.clone(),
            placement: placement.clone(),
            lifecycle: lifecycle.clone(),
            processes: Arc::default(),
            tasks: lifecycle.tasks.clone(),
            stop: lifecycle.stop.clone(),
        };
        let deliveries = Deliveries::new(pipeline.clone(), node.clone());
        Self {
            pool: UpstreamPool::new(connector, store.clone(), deliveries, node.clone()),
            tracer: Arc::new(Tracer::new(config.collector.is_some(), node.clone())),
            pipeline,
            client,
            config,
            metrics,
            lifecycle,
            homes,
            placement,
            store,
            authentication: node.clone(),
            policy: node.clone(),
            session_control: node.clone(),
            directory: node.clone(),
            upstream_access: node.clone(),
            cluster: node,
        }
    }
}
