//! The dependencies from which components are built. A component keeps only those that it uses.

use std::sync::Arc;

use only1mcp_pipeline::Pipeline;

use crate::call::{Admitter, PipelineHost};
use crate::config::{Config, ms};
use crate::inspection::CheckerClient;
use crate::lifecycle::Lifecycle;
use crate::metrics::Metrics;
use crate::ports::{
    Authentication, CallPolicy, ClusterView, HomeNodes, NodePorts, SessionControl, UpstreamAccess,
    UpstreamDirectory,
};
use crate::upstream::HttpClient;

pub(crate) struct Shared {
    pub(crate) config: Arc<Config>,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) lifecycle: Arc<Lifecycle>,
    pub(crate) client: HttpClient,
    pub(crate) homes: Arc<dyn HomeNodes>,
    pub(crate) authentication: Arc<dyn Authentication>,
    pub(crate) admission: Arc<dyn Admitter>,
    pub(crate) pipeline: Arc<Pipeline>,
    pub(crate) policy: Arc<dyn CallPolicy>,
    pub(crate) session_control: Arc<dyn SessionControl>,
    pub(crate) directory: Arc<dyn UpstreamDirectory>,
    pub(crate) upstream_access: Arc<dyn UpstreamAccess>,
    pub(crate) cluster: Arc<dyn ClusterView>,
}

impl Shared {
    pub(crate) fn new(node: Arc<impl NodePorts>, homes: Arc<dyn HomeNodes>, config: Config) -> Self {
        let (config, metrics) = (Arc::new(config), Arc::<Metrics>::default());
        let host = Arc::new(PipelineHost { node: node.clone(), metrics: metrics.clone() });
        let checkers = CheckerClient::new(config.clone());
        Self {
            pipeline: Arc::new(Pipeline::new(node.clone(), host, checkers, ms(config.seal_ms_max))),
            client: HttpClient::new(ms(config.connect_ms_max), &config.upstream_authorities),
            config,
            metrics,
            lifecycle: Arc::default(),
            homes,
            authentication: node.clone(),
            admission: node.clone(),
            policy: node.clone(),
            session_control: node.clone(),
            directory: node.clone(),
            upstream_access: node.clone(),
            cluster: node,
        }
    }
}
