//! The shared objects from which connections are made.

use std::sync::Arc;

use futures_util::future::join_all;
use only1mcp_domain::model::{HomeId, Upstream};
use only1mcp_mcp_runtime::peer_rpc::HomeNodes;
use only1mcp_mcp_runtime::{Config, Lifecycle, Placement, ms};
use only1mcp_services::ClusterView;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::client::HttpClient;
use crate::ports::{UpstreamAccess, UpstreamDirectory};
use crate::running::{Running, RunningProcesses};

#[derive(Clone)]
pub struct Connector {
    pub client: HttpClient,
    pub config: Arc<Config>,
    pub access: Arc<dyn UpstreamAccess>,
    pub directory: Arc<dyn UpstreamDirectory>,
    pub cluster: Arc<dyn ClusterView>,
    pub nodes: Arc<dyn HomeNodes>,
    pub placement: Arc<Placement>,
    pub lifecycle: Arc<Lifecycle>,
    pub processes: Arc<RunningProcesses>,
    pub tasks: TaskTracker,
    pub stop: CancellationToken,
}

impl Connector {
    /// Whether the upstream was changed, disabled or deleted, or one of its secrets was.
    pub fn is_superseded(&self, upstream: &Arc<Upstream>) -> bool {
        self.directory.upstream(&upstream.tenant, &upstream.id).as_ref() != Some(upstream)
    }

    /// Waits until the processes that are ending in a directory have ended. Those of a replaced record are about to,
    /// as all are if `is_leaving`, but one may first finish a long call, which is not waited for.
    pub(crate) async fn wait_for_saves(
        &self,
        upstream: &Arc<Upstream>,
        home: Option<&HomeId>,
        is_leaving: bool,
    ) {
        let wait = async |running: Arc<Running>| {
            if is_leaving || (running.upstream != *upstream && self.is_superseded(&running.upstream)) {
                running.displace();
                let _ = timeout(ms(self.config.child_exit_ms), running.ending.cancelled()).await;
            }
            if running.ending.is_cancelled() {
                running.ended.cancelled().await;
            }
        };
        join_all(self.processes.in_directory(upstream, home).into_iter().map(wait)).await;
    }
}
