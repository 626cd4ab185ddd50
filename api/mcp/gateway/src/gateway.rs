//! The gateway's public type, which the node creates and runs.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::Request;
use axum::response::Response;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_domain::activity::Caller;
use only1mcp_domain::ids::{NodeId, TenantId, UpstreamId};
use only1mcp_domain::model::{Checker, Upstream};
use only1mcp_inspection::SchemaGap;
use only1mcp_mcp_runtime::Config;
use only1mcp_mcp_sessions::{EndReason, SessionStore, UpstreamPool, share_copies};
use only1mcp_mcp_upstreams::{HomeGuard, UpstreamHealth};
use serde_json::value::RawValue;
use tokio::time::{Duration, Instant, sleep, timeout, timeout_at};

use crate::call::{Admitter, CallRunner};
use crate::catalog::Catalog;
use crate::dispatch::Dispatcher;
use crate::http::{
    DedicatedCluster, DelegatedRequest, Frontend, GatewayHandle, Operation, answer, handle_forwarded,
    named_in, router,
};
use crate::metrics::{CallsByName, MetricsSnapshot};
use crate::ports::{Forwarded, ForwardedAnswer, HomeNodes, NodePorts};
use crate::probe::{Probe, probe, probe_unsaved};
use crate::reconciler::{Reconciler, follow, reap};
use crate::sessionless::SessionlessHandler;
use crate::shared::Shared;
use crate::tasks::TaskHandler;
use crate::trace::export;
use crate::waiting::WaitingCalls;

/// A node that leaves passes requests on until none has come for `QUIET`, within `LINGER_MAX`. So a load
/// balancer can notice that it is not ready.
const QUIET: Duration = Duration::from_millis(250);
const LINGER_MAX: Duration = Duration::from_secs(3);
/// The least time that the last answers get to leave.
const LAST_ANSWERS: Duration = Duration::from_millis(500);

/// One node's MCP gateway. Cheap to clone; runs until [`Gateway::shutdown`].
#[derive(Clone)]
pub struct Gateway {
    shared: Arc<Shared>,
    store: Arc<SessionStore>,
    pool: Arc<UpstreamPool>,
    catalog: Arc<Catalog>,
    frontend: Arc<Frontend>,
}

impl Gateway {
    /// Starts the tasks that follow changes of authority and reap sessions; needs a tokio runtime.
    pub fn new(node: Arc<impl NodePorts>, homes: Arc<dyn HomeNodes>, config: Config) -> Self {
        Self::start(Shared::new(node.clone(), homes, config), node)
    }

    /// Each component depends only on those that are built before it.
    fn start(shared: Shared, admission: Arc<dyn Admitter>) -> Self {
        let catalog = Catalog::new(&shared);
        let waiting = WaitingCalls::new(&shared);
        let runner = CallRunner::new(&shared, admission, &catalog, &waiting);
        let tasks = TaskHandler::new(&shared, &catalog, &waiting, &runner);
        let dispatcher = Dispatcher::new(&shared, &catalog, &waiting.questions, &runner, &tasks);
        let sessionless = SessionlessHandler::new(&shared, &catalog, &runner, &dispatcher);
        let frontend =
            Frontend::new(&shared, &catalog, &waiting.questions, &tasks.results, &dispatcher, &sessionless);
        let reconciler = Reconciler::new(&shared, &catalog, &sessionless.parked, &tasks.results);
        let (store, pool) = (shared.store.clone(), shared.pool.clone());

        // Subscribed before the task starts, so that nothing sent after `new` returns is missed.
        let effects = shared.cluster.effects();
        let (lifecycle, supervisor) = (&shared.lifecycle, &shared.config.supervisor);
        // INVARIANT: P4 (revoked sessions would stay open during a restart of this task)
        lifecycle.keep(supervisor.essential("revoke_sessions", follow(reconciler.clone(), effects)));
        lifecycle.keep(supervisor.until_done("reap_sessions", reconciler, reap));
        lifecycle.keep(supervisor.until_done("share_sessions", store.clone(), share_copies));
        if let Some(collector) = shared.config.collector.clone() {
            let (client, left) = (shared.client.clone(), lifecycle.left.clone());
            let send = move |tracer| export(tracer, collector.clone(), client.clone(), left.clone());
            lifecycle.keep(supervisor.until_done("export_traces", shared.tracer.clone(), send));
        }
        Self { shared: Arc::new(shared), store, pool, catalog, frontend }
    }

    /// Serves `POST`, `GET` and `DELETE` on `[/t/{tenant}][/s/{server}]/mcp`, and the registry. Reads the
    /// peer's address from axum's `ConnectInfo<SocketAddr>` where the server provides it. The server sets the timeouts
    /// for reading headers.
    pub fn router(&self) -> axum::Router {
        router(self.frontend.clone())
    }

    /// Returns what the model APIs share with MCP.
    pub fn handle(&self) -> GatewayHandle {
        GatewayHandle {
            shared: self.shared.clone(),
            frontend: self.frontend.clone(),
            models: self.pool.models.clone(),
        }
    }

    /// Whether [`Gateway::answer`] takes requests for `path`.
    pub fn answers(path: &str) -> bool {
        named_in(path).is_some()
    }

    /// Answers an MCP request from `source` as the router would, without its layers.
    pub fn answer(&self, request: Request, source: IpAddr) -> BoxFuture<'static, Response> {
        answer(self.frontend.clone(), request, source)
    }

    /// Returns the cluster of the tenant that the request names, if that has one of its own.
    pub fn dedicated_cluster_of(&self, request: &Request) -> Option<DedicatedCluster> {
        self.frontend.dedicated_cluster_of(request)
    }

    /// Proxies the request of a client at `source` to that cluster.
    pub fn proxy(
        &self,
        cluster: DedicatedCluster,
        request: Request,
        source: IpAddr,
    ) -> BoxFuture<'static, Response> {
        let answer = self.frontend.clone().proxy(cluster, request, source);
        Box::pin(async move { answer.await.unwrap_or_else(|refusal| refusal) })
    }

    /// Answers a request that another node forwarded because this one is its session's home.
    pub fn handle_forwarded(&self, request: Forwarded) -> BoxFuture<'static, ForwardedAnswer> {
        Box::pin(handle_forwarded(self.frontend.clone(), request))
    }

    /// Returns the last known health of every upstream that this node has used.
    pub fn upstream_health(&self) -> Vec<UpstreamHealth> {
        self.pool.health()
    }

    /// Returns the last known health of one upstream; `None` if this node has not used it.
    pub fn health_of(&self, tenant: &TenantId, upstream: &UpstreamId) -> Option<UpstreamHealth> {
        let of_server =
            self.pool.find_state(tenant, upstream).map(|state| state.report(self.shared.cluster.now_ms()));
        of_server.or_else(|| self.pool.models.report(tenant, upstream))
    }

    /// Returns what each member knows of the tenant's and the shared upstreams; `None` for one that does not answer.
    pub fn upstream_health_by_node<'a>(
        &'a self,
        tenant: &'a TenantId,
    ) -> BoxFuture<'a, Vec<(NodeId, Option<Vec<UpstreamHealth>>)>> {
        Box::pin(self.pool.health_by_node(tenant))
    }

    /// Lists the tools in `tenant` of a caller that is already authenticated. Returns a JSON-RPC response, whose result
    /// `catalog/inventory.rs` describes.
    pub fn list_tools_as(
        &self,
        caller: Caller,
        tenant: &TenantId,
        upstream: Option<&UpstreamId>,
        include_hidden: bool,
    ) -> BoxFuture<'_, Bytes> {
        let operation = Operation::List { upstream: upstream.map(ToString::to_string), include_hidden };
        Box::pin(self.frontend.answer_delegated(DelegatedRequest::new(caller, tenant, operation), false))
    }

    /// Calls a tool for such a caller, and returns the JSON-RPC response. The call is canceled at `deadline`.
    pub fn call_tool_as(
        &self,
        caller: Caller,
        tenant: &TenantId,
        name: String,
        arguments: Box<RawValue>,
        purpose: String,
        deadline: Instant,
    ) -> BoxFuture<'_, Bytes> {
        let timeout_ms =
            u64::try_from(deadline.duration_since(Instant::now()).as_millis()).unwrap_or(u64::MAX);
        let operation = Operation::Call { name, arguments, timeout_ms, purpose };
        Box::pin(self.frontend.answer_delegated(DelegatedRequest::new(caller, tenant, operation), false))
    }

    /// Returns the exposed names in an upstream's last list of tools; `None` before the first list.
    pub fn known_tools(&self, tenant: &TenantId, upstream: &UpstreamId) -> Option<Arc<[String]>> {
        self.pool.find_state(tenant, upstream)?.tools()
    }

    /// Returns the schemas in an upstream's last list that cannot be fully checked; `None` before its first list.
    pub fn schema_gaps(&self, tenant: &TenantId, upstream: &UpstreamId) -> Option<Vec<SchemaGap>> {
        Some(self.pool.find_state(tenant, upstream)?.tool_list()?.schema_gaps().to_vec())
    }

    /// Connects once to `upstream`, whose secrets must be filled in, and lists its tools. The result also counts
    /// towards the upstream's health.
    pub fn probe(&self, upstream: Upstream, until: Instant) -> BoxFuture<'_, Probe> {
        Box::pin(probe(&self.catalog, upstream, until))
    }

    /// Like [`Gateway::probe`], for a definition that is not stored. It leaves nothing behind.
    pub fn probe_unsaved(&self, upstream: Upstream, until: Instant) -> BoxFuture<'_, Probe> {
        Box::pin(probe_unsaved(&self.catalog, upstream, until))
    }

    /// Returns the definitions that [`Gateway::probe_unsaved`] is trying.
    pub fn unsaved_upstreams(&self) -> Vec<Arc<Upstream>> {
        self.catalog.pool.unsaved_upstreams()
    }

    /// Claims a home directory that its processes have left, if it holds data. Returns false if that must be repeated.
    pub async fn settle_home(&self, home: Arc<only1mcp_sandbox::Home>) -> bool {
        HomeGuard::settle(home, &self.pool.connector).await
    }

    /// Asks a checker whether it can find what its record asks for. Returns a warning if not.
    pub fn checker_gap(&self, checker: Checker) -> BoxFuture<'_, Option<String>> {
        Box::pin(async move { self.shared.pipeline.checker_gap(&checker).await })
    }

    /// Whether the checker's last check on this node succeeded. `None` without a recent one with these settings.
    pub fn checker_works(&self, checker: &Checker) -> Option<bool> {
        self.shared.pipeline.checker_works(checker)
    }

    /// Returns the entities or the language that a checker lacked when this node last asked it.
    pub fn unsupported_by(&self, checker: &Checker) -> Vec<String> {
        self.shared.pipeline.unsupported_by(checker)
    }

    /// Returns the counts of calls by tenant, upstream and tool.
    pub fn calls_by_name(&self) -> CallsByName {
        self.shared.metrics.by_name().clone()
    }

    pub fn metrics(&self) -> MetricsSnapshot {
        self.shared.metrics.snapshot(self.store.sessions.count(), self.store.flights.count())
    }

    /// Returns the most sessions that one principal has on this node.
    pub fn most_sessions_of_a_principal(&self) -> usize {
        self.store.sessions.most_of_one_owner()
    }

    /// Passes new sessions and calls on to other nodes, or refuses them if there are none. Running ones continue.
    pub fn drain(&self) {
        self.shared.lifecycle.drain();
    }

    /// Drains until `deadline`, then ends the calls that still run. Closes sessions, streams and connections, and
    /// returns when every task has ended and every child process is reaped.
    pub async fn shutdown(&self, deadline: Instant) {
        self.leave(deadline, async {}).await;
    }

    /// Does the same as [`Gateway::shutdown`]. `close_port` is awaited once no endless stream is left that would hold it up.
    pub async fn leave(&self, deadline: Instant, close_port: impl Future<Output = ()>) {
        let lifecycle = &self.shared.lifecycle;
        lifecycle.drain();
        if !self.shared.homes.others().is_empty() {
            let _ = timeout_at(deadline, timeout(LINGER_MAX, self.linger())).await;
        }
        lifecycle.calls.close();
        if timeout_at(deadline, lifecycle.calls.wait()).await.is_err() {
            self.store.flights.end_all();
            // Lists end with their connections.
            lifecycle.stop.cancel();
            lifecycle.calls.wait().await;
        }
        for session in self.store.sessions.all() {
            self.store.close_session(session.id, &EndReason::Shutdown);
        }
        lifecycle.stop.cancel();
        let _ = timeout_at(deadline.max(Instant::now() + LAST_ANSWERS), close_port).await;
        lifecycle.left.cancel();
        lifecycle.tasks.close();
        lifecycle.tasks.wait().await;
    }

    async fn linger(&self) {
        self.store.copies_shared().await;
        loop {
            let before = self.metrics().forwarded;
            sleep(QUIET).await;
            if self.metrics().forwarded == before {
                return;
            }
        }
    }
}
