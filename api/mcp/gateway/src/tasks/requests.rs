//! Passes a client's requests about a task on to its upstream.

use std::sync::Arc;

use futures_util::future::join_all;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::UpstreamId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{SessionMode, Upstream};
use only1mcp_domain::tokens::DeliveredKind;
use only1mcp_mcp_protocol::json::{Kind, Message, RawObject, RequestId, RpcError, raw, string};
use only1mcp_mcp_protocol::links::{expose_content, expose_meta};
use only1mcp_mcp_protocol::older::adapt_result;
use only1mcp_mcp_protocol::tokens::task_tokens;
use only1mcp_mcp_protocol::{fit_result, forwarded};
use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_sessions::{EventLog, Flight, Task, expose_questions, notification_out, request_out};
use only1mcp_mcp_upstreams::{
    Connection, InitializeParams, Received, UpstreamError, UpstreamSession, outlives_session,
};
use only1mcp_pipeline::held::{Held, Later};
use only1mcp_pipeline::{Clearance, FollowUpPermit, Origin};
use tokio::time::timeout;

use super::state::TaskHandler;
use crate::failure::upstream_failure;
use crate::mask::check_task;
use crate::request::Sender;

pub(crate) struct TaskRequest {
    pub(crate) sender: Sender,
    pub(crate) id: RequestId,
    pub(crate) method: String,
    pub(crate) params: RawObject,
    pub(crate) sink: Arc<EventLog>,
}

pub(crate) fn unknown_task() -> RpcError {
    RpcError::unknown("task_unknown", "you have no such task, or its upstream no longer has it")
}

impl TaskHandler {
    pub(crate) async fn answer_about_task(self: Arc<Self>, request: TaskRequest, flight: Flight) {
        let TaskRequest { sender, id, method, params, sink } = &request;
        let work = async {
            let max = self.config.notifications_per_second_max;
            if sender.session.as_ref().is_some_and(|session| !session.allow_notification(max)) {
                return Err(RpcError::overloaded("task_requests_per_second", max as usize));
            }
            // INVARIANT: P4 (nothing is admitted here that would wait for fresh state)
            if !self.cluster.catch_up().await {
                return Err(RpcError::reason(Reason::Stale));
            }
            let answer = if method == "tasks/list" {
                self.list_tasks(&request).await
            } else {
                self.ask_for_task(&request, method, params.clone()).await?
            };
            let line = answer.with("id", id.raw.clone()).to_line();
            self.policy.pace(&sender.caller.tenant, line.len() as u64).await;
            Ok(line)
        };
        let answer = tokio::select! {
            answer = Box::pin(work) => answer,
            ended = flight.ended() => Err(ended.error()),
        };
        flight.answer(sink, answer.unwrap_or_else(|error| error.to_response(Some(&id.raw)).into()));
        sender.session.iter().for_each(|session| session.remove_server_requests(sink.stream));
    }

    /// An upstream's own list could hold the tasks of others, so it is never asked for.
    async fn list_tasks(self: &Arc<Self>, request: &TaskRequest) -> RawObject {
        let ids = request.sender.session.iter().flat_map(|session| session.tasks.ids());
        let get = |id: String| {
            self.ask_for_task(request, "tasks/get", RawObject::default().with("taskId", string(&id)))
        };
        let answers =
            join_all(ids.map(|id| timeout(ms(self.config.list_ms_max), get(id))).collect::<Vec<_>>()).await;
        let tasks: Vec<_> =
            answers.into_iter().filter_map(|answer| answer.ok()?.ok()?.object("result")).collect();
        Message::with_result(RawObject::default().with("tasks", raw(&tasks)).to_raw()).object
    }

    async fn ask_for_task(
        self: &Arc<Self>,
        request: &TaskRequest,
        method: &str,
        params: RawObject,
    ) -> Result<RawObject, RpcError> {
        let Sender { caller, session, is_sessionless, .. } = &request.sender;
        let shown = params.text("taskId").ok_or_else(unknown_task)?;
        let task = self.store.open_task(caller, &shown).ok_or_else(unknown_task)?;
        let upstream = task.upstream().and_then(|id| self.directory.upstream(&caller.tenant, &id));
        let upstream = upstream.filter(|found| task.is_of(found)).ok_or_else(unknown_task)?;
        let check_right = || async {
            let permit = self.pipeline.check_right(caller, &task.origin()).await?;
            check_task(&*self.policy, caller, &task.item, task.parked.as_ref()).map(|()| permit)
        };
        let mut permit = check_right().await?;
        session.iter().filter(|_| !is_sessionless).for_each(|session| session.tasks.add(&shown, &task));
        self.runner
            .check_input_responses(caller, &task.item, &params)
            .await
            .map_err(|refused| RpcError::refused(&refused))?;
        if let Some(parked) = &task.parked {
            let answer = self.answer_about_parked(request, (method, &shown), (&task, parked)).await?;
            return check_right().await.map(|_| answer);
        }
        // The result is waited for as long as the task takes.
        let within =
            ms(if method == "tasks/result" { limits::CALL_TIMEOUT_MS_MAX } else { upstream.call_timeout_ms });
        let params = forwarded::params(params)?.with("taskId", string(&task.id));
        // Requests about a task are safe to repeat.
        let mut retry = self.pool.upstream_state(&upstream).request_retry(&self.config);
        let mut resumed = task.session.as_ref();
        let answer = loop {
            let asking = self.exchange_about(permit, request, (&upstream, &task, resumed), method, &params);
            match timeout(within, asking).await {
                Ok(Err(error @ UpstreamError::SessionLost { .. }))
                    if outlives_session(&task.id) && retry.wait_to_reconnect(&error).await =>
                {
                    resumed = None;
                }
                Ok(Err(error)) if retry.wait(&error).await => {}
                Ok(Ok(Ok((_, error_code)))) if retry.wait_after_answer(error_code).await => {}
                answer => break answer,
            }
            permit = check_right().await?;
        };
        // An error can have the upstream's text too.
        let clearance = self.release_for(request, task.origin()).await?;
        let answer = answer.unwrap_or(Err(UpstreamError::TimedOut)).map_err(|error| match error {
            UpstreamError::SessionLost { .. } | UpstreamError::StateLost => unknown_task(),
            error => upstream_failure(&error, upstream.id.as_str(), session.as_deref()),
        })?;
        let mut answer = match answer {
            Ok((held, _)) => clearance.open(held).object,
            Err(withheld) => withheld.to_object(request.id.raw.clone()),
        };
        if let Some(note) = task.note.as_ref().filter(|_| method == "tasks/result") {
            note.add_to_outcome(&mut answer);
        }
        if let Some(mut result) = answer.object("result") {
            if let Some(note) = task.note.as_ref().filter(|_| method == "tasks/get") {
                note.add_to_outcome(&mut result);
            }
            if result.source("taskId").is_some() {
                result.set("taskId", string(&shown));
            }
            if caller.sees_prefixes() {
                self.store.remember_links(caller, &upstream.id, &result);
                expose_uris(&upstream.id, &mut result);
            }
            fit_result(&mut result);
            adapt_result(request.sender.version, &mut result);
            let mut items = std::iter::once_with(|| (&*task.item, task_tokens(&result)));
            self.policy.count_delivered(caller, DeliveredKind::TaskResult, &mut items);
            answer.set("result", result.to_raw());
        } else if let Some(error) = answer.source("error") {
            let mut items = std::iter::once_with(|| (&*task.item, only1mcp_pipeline::estimate_tokens(error)));
            self.policy.count_delivered(caller, DeliveredKind::TaskResult, &mut items);
        }
        session.iter().for_each(|session| session.tasks.show_related(&upstream.id, &mut answer, "result"));
        Ok(answer)
    }

    /// Lets content of a task into the request's stream.
    pub(crate) async fn release_for(
        &self,
        request: &TaskRequest,
        origin: Origin,
    ) -> Result<Clearance, RpcError> {
        let clearance = self.pipeline.release(&request.sender.caller, &origin).await?;
        request.sink.add_origin(origin);
        Ok(clearance)
    }

    /// Returns the answer and its error code, or the error with which a message before it was withheld. `resumed` is
    /// the session in which to ask; `None` for the current one.
    async fn exchange_about(
        self: &Arc<Self>,
        permit: FollowUpPermit,
        request: &TaskRequest,
        (upstream, task, resumed): (&Arc<Upstream>, &Task, Option<&UpstreamSession>),
        method: &str,
        params: &RawObject,
    ) -> Result<Result<(Held<Message, Later>, Option<i64>), RpcError>, UpstreamError> {
        let session =
            request.sender.session.as_ref().filter(|_| upstream.session_mode == SessionMode::PerSession);
        let slot = self.pool.slot(upstream, session).ok_or(UpstreamError::NoSession)?;
        let state = slot.state.clone();
        state.check_circuit()?;
        let replica =
            state.replicas.iter().find(|replica| task.affinity.replica.is_none_or(|id| id == replica.id));
        let replica = replica.ok_or(UpstreamError::StateLost)?;
        if replica.is_out() && state.replicas.has_alternative_to(replica) {
            let cause = "runs the task on a replica that fails its health check".to_owned();
            return Err(UpstreamError::Unavailable { cause });
        }
        let is_there =
            session.is_some() && slot.open_connection().is_some_and(|open| open.replica.id == replica.id);
        let slot = if is_there || !state.replicas.are_several() { slot } else { slot.pinned_to(replica) };
        let connection = if resumed.is_none()
            || resumed == slot.open_connection().and_then(|open| open.session()).as_ref()
        {
            self.pool.connect(&slot, session).await?
        } else {
            let initialize = InitializeParams {
                resumed: resumed.cloned(),
                replica: Some(replica.clone()),
                ..InitializeParams::plain(self.pool.token_holder(&request.sender.caller))
            };
            Connection::open(
                slot.state.clone(),
                &self.pool.connector,
                &initialize,
                self.lifecycle.stop.child_token(),
            )
            .await?
            .0
        };
        if connection.instance != task.instance {
            return Err(UpstreamError::StateLost);
        }
        let _permit = replica.permit(ms(upstream.call_timeout_ms)).await.ok_or(UpstreamError::TimedOut)?;
        let mut exchange = connection.follow_up(permit, method, params, &task.affinity).await;
        loop {
            let held = match exchange.next().await {
                Received::Answer { has_result: false, .. } if connection.is_lost() => {
                    return Err(UpstreamError::SessionLost { status: 404 });
                }
                Received::Answer { message, error_code, .. } => return Ok(Ok((message, error_code))),
                Received::Failed(error) => return Err(error),
                Received::Interim(held) => held,
            };
            let message = match self.release_for(request, task.origin()).await {
                Ok(clearance) => clearance.open(held),
                Err(error) => return Ok(Err(error)),
            };
            let outgoing = match &message.kind {
                Kind::Request { .. } => request_out(session, &connection, message, Some(request.sink.stream))
                    .await
                    .map(|asked| asked.message),
                Kind::Notification { .. } | Kind::Response { .. } => {
                    notification_out(&self.pool, session, &connection, message, None)
                }
            };
            if let Some(message) = outgoing {
                request.sink.push(message);
            }
        }
    }
}

/// The tool's result is the request's own up to 2025-11-25, and a member of the task since.
fn expose_uris(upstream: &UpstreamId, result: &mut RawObject) {
    let expose = |result: &mut RawObject| expose_meta(upstream, result) | expose_content(upstream, result);
    expose(result);
    expose_questions(upstream, result);
    if let Some(mut inner) = result.object("result")
        && expose(&mut inner)
    {
        result.set("result", inner.to_raw());
    }
}
