//! Runs the call of a task that is approved, for the request that has found it so: with that request's key, address and
//! session, and with the arguments that the approver saw.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_mcp_protocol::json::{Message, RawObject, RequestId, RpcError, raw, string};
use only1mcp_mcp_protocol::{Method, PURPOSE, TAGS, Target};
use only1mcp_mcp_sessions::{Bounds, EventLog, EventReader, ParkedTask};
use serde_json::value::RawValue;
use tokio::time::{Duration, timeout};
use tokio_util::sync::CancellationToken;

use super::results::Stage;
use super::state::TaskHandler;
use crate::call::{Answered, answer};
use crate::request::{Client, GatewayCall, Sender};

/// How long a result waits for other nodes to have it.
const SHARED_WITHIN: Duration = Duration::from_secs(2);

impl TaskHandler {
    /// Begins the call, unless this node has done so. What fails for the moment is tried again at the next request.
    pub(super) async fn run_parked(
        self: &Arc<Self>,
        sender: &Sender,
        (item, task): (&str, &ParkedTask),
        id: &RecordId,
    ) -> Result<(), RpcError> {
        let Some(arguments) = self.policy.approvals().and_then(|all| all.arguments(&sender.caller, id))
        else {
            return Ok(());
        };
        let mut params = RawObject::default().with("name", string(&task.name));
        if let Ok(arguments) = RawValue::from_string(arguments) {
            params.set("arguments", arguments);
        }
        if !task.tags.is_empty() {
            params.set("_meta", raw(&BTreeMap::from([(TAGS, &task.tags)])));
        }
        if !task.purpose.is_empty() {
            params.set_meta(PURPOSE, string(&task.purpose));
        }
        let mut target = Target::read(Method::CallTool, params, sender.caller.server.as_deref()).ok();
        if let Some(target) = &mut target {
            self.catalog.resolve_tool(sender, target).await;
        }
        let mut target = target.filter(|target| target.item == item).ok_or_else(|| {
            RpcError::unknown("task_unknown", "ask for this task at the address at which you called its tool")
        })?;
        if let Some(upstream) =
            target.upstream.as_ref().and_then(|id| self.directory.upstream(&sender.caller.tenant, id))
            && self.catalog.check_tool(sender, &upstream, &target, None).await?
        {
            target.params.set("task", RawObject::default().to_raw());
        }
        // The key of a client's id begins otherwise.
        let request = RequestId { raw: string(id.as_str()), key: format!("task {id}") };
        let Sender { caller, session, is_leaving, .. } = sender.clone();
        let max = self.config.requests_per_session_max;
        let Ok(flight) = self.store.flights.enter(sender.id, &request, &caller, max) else { return Ok(()) };
        let Some(cancelled) = self.results.set(&caller.tenant, id, Stage::Running) else { return Ok(()) };
        let sink = match &session {
            Some(session) => session.open_stream(&self.config),
            None => EventLog::new(0, Bounds::of_request(&self.config)),
        };
        let (reader, client) =
            (sink.reader(None), Client::Task(id.clone(), task.changes.clone().map(Arc::new)));
        // Like a client without a session it knows no tasks of 2025-11-25, so those of its upstream are waited for.
        let call = GatewayCall {
            caller,
            session,
            id: request,
            target,
            sink,
            flight,
            is_leaving,
            is_sessionless: true,
            version: sender.version,
            client,
            task_created: None,
        };
        self.lifecycle.calls.spawn(self.clone().finish_parked(call, id.clone(), reader, cancelled));
        Ok(())
    }

    async fn finish_parked(
        self: Arc<Self>,
        mut call: GatewayCall,
        id: RecordId,
        mut reader: EventReader,
        cancelled: CancellationToken,
    ) {
        let (tenant, session, request) = (call.caller.tenant.clone(), call.session.clone(), call.id.clone());
        let (of, item) = (call.caller.session, call.target.item.clone());
        // A standing approval would let two nodes run it. Each has claimed the task before it asks, so one at least yields.
        if self.exchange_stage(&tenant, &id, None).await.is_some() {
            call.sink.finish();
            return self.results.forget_unsent(&tenant, &id);
        }
        if cancelled.is_cancelled() {
            return call.sink.finish();
        }
        let beside = async {
            let questions = async {
                while let Some(event) = reader.next().await {
                    let asked = Message::of_line(event.message).filter(|one| one.request_id().is_some());
                    if let Some((session, question)) = session.clone().zip(asked.map(Arc::new)) {
                        self.results.ask(&tenant, &id, (session, question, event.origins.passed_by(&item)));
                    }
                }
            };
            cancelled.run_until_cancelled(questions).await;
            cancelled.cancelled().await;
            of.map(|session| self.store.flights.cancel(session, &request, None));
            std::future::pending::<Answered>().await
        };
        let (line, outcome) = tokio::select! {
            answered = answer(&self.runner, &mut call) => answered,
            answered = beside => answered,
        };
        call.sink.finish();
        if let Some(session) = &session {
            session.remove_server_requests(call.sink.stream);
            session.forget_stream(call.sink.stream);
        }
        let passed = call.sink.origins().passed_by(&item);
        drop(call);
        let answer = String::from_utf8_lossy(&line.into_bytes()).into_owned();
        if outcome.is_err_and(|reason| is_retryable(reason, &answer)) {
            return self.results.forget_unsent(&tenant, &id);
        }
        if cancelled.is_cancelled() {
            return;
        }
        let ended =
            Stage::Answered { at_ms: self.cluster.now_ms(), answer, passed, is_refusal: outcome.is_err() };
        self.share_result(&tenant, &id, ended).await;
    }

    /// Ends a task. The other nodes learn it first, so an end that a client has seen outlasts this node.
    pub(super) async fn share_result(&self, tenant: &TenantId, id: &RecordId, ended: Stage) {
        let mut shared = std::pin::pin!(self.exchange_stage(tenant, id, Some(ended.clone())));
        let is_late = timeout(SHARED_WITHIN, &mut shared).await.is_err();
        self.results.set(tenant, id, ended);
        if is_late {
            shared.await;
        }
    }
}

/// Whether a task outlasts this refusal: another rule has asked, another node has run the call, or this one cannot at the moment.
fn is_retryable(reason: Reason, answer: &str) -> bool {
    let error = RawObject::parse(answer).ok().and_then(|answer| answer.object("error"));
    let data = error.and_then(|error| error.object("data")).unwrap_or_default();
    let is_open = data.source("approval").is_some() && reason == Reason::ApprovalRequired;
    is_open || data.is_true("retry") || reason == Reason::Withdrawn
}
