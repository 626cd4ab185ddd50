//! Starts calls, and other work that answers on a stream.

use std::sync::Arc;

use only1mcp_mcp_protocol::Target;
use only1mcp_mcp_protocol::json::{RequestId, RpcError, code};
use only1mcp_mcp_runtime::{Config, Lifecycle};
use only1mcp_mcp_sessions::{Bounds, EventLog, Flight, InUse, SessionStore, UpstreamPool};
use only1mcp_pipeline::Pipeline;
use only1mcp_services::Tracer;
use tokio::sync::SetOnce;

use crate::call::admit::Admitter;
use crate::call::run::run;
use crate::catalog::Catalog;
use crate::metrics::Metrics;
use crate::ports::{CallPolicy, ClusterView};
use crate::request::{GatewayCall, Reply, Running, Sender};
use crate::shared::Shared;
use crate::waiting::WaitingCalls;

/// Takes calls through the pipeline and to their upstreams.
pub(crate) struct CallRunner {
    pub(super) admission: Arc<dyn Admitter>,
    pub(super) config: Arc<Config>,
    pub(super) metrics: Arc<Metrics>,
    pub(super) lifecycle: Arc<Lifecycle>,
    pub(super) pipeline: Arc<Pipeline>,
    pub(super) policy: Arc<dyn CallPolicy>,
    pub(super) cluster: Arc<dyn ClusterView>,
    pub(super) tracer: Arc<Tracer>,
    pub(super) store: Arc<SessionStore>,
    pub(super) pool: Arc<UpstreamPool>,
    pub(super) catalog: Arc<Catalog>,
    pub(super) waiting: Arc<WaitingCalls>,
}

impl CallRunner {
    pub(crate) fn new(
        shared: &Shared,
        admission: Arc<dyn Admitter>,
        catalog: &Arc<Catalog>,
        waiting: &Arc<WaitingCalls>,
    ) -> Arc<Self> {
        Arc::new(Self {
            admission,
            config: shared.config.clone(),
            metrics: shared.metrics.clone(),
            lifecycle: shared.lifecycle.clone(),
            pipeline: shared.pipeline.clone(),
            policy: shared.policy.clone(),
            cluster: shared.cluster.clone(),
            tracer: shared.tracer.clone(),
            store: shared.store.clone(),
            pool: shared.pool.clone(),
            catalog: catalog.clone(),
            waiting: waiting.clone(),
        })
    }

    pub(crate) fn start_call(
        self: &Arc<Self>,
        sender: &Sender,
        id: RequestId,
        target: Target,
        task_created: Option<Arc<SetOnce<String>>>,
    ) -> Reply {
        let Sender { caller, session, is_leaving, is_sessionless, version, client, .. } = sender.clone();
        self.start(sender, &id.clone(), |sink, flight| {
            run(
                self.clone(),
                GatewayCall {
                    caller,
                    session,
                    id,
                    target,
                    sink,
                    flight,
                    is_leaving,
                    is_sessionless,
                    version,
                    client,
                    task_created,
                },
            )
        })
    }

    /// Begins work that can be cancelled, and that answers on a stream.
    pub(crate) fn start<F: Future<Output = ()> + Send + 'static>(
        &self,
        sender: &Sender,
        id: &RequestId,
        work: impl FnOnce(Arc<EventLog>, Flight) -> F,
    ) -> Reply {
        let max = self.config.requests_per_session_max;
        let flight = match self.store.flights.enter(sender.id, id, &sender.caller, max) {
            Ok(flight) => flight,
            Err(in_use) => {
                let error = match in_use {
                    InUse::Id => RpcError::new(code::INVALID_REQUEST, "a request with this id is in flight"),
                    InUse::TooMany => RpcError::overloaded("requests_per_session", max),
                };
                return Reply::Now(error.to_response(Some(&id.raw)));
            }
        };
        let sink = match &sender.session {
            Some(session) => session.open_stream(&self.config),
            None => EventLog::new(0, Bounds::of_request(&self.config)),
        };
        let reader = sink.reader(None);
        Reply::Later(reader, Running::new(Box::pin(self.lifecycle.calls.track_future(work(sink, flight)))))
    }
}
