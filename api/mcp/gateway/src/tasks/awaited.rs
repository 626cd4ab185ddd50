//! A call that asks for a task of 2025-11-25. If its result must be metered, masked or inspected, the call stays open until
//! the upstream's task has a result, and the client gets a task of the gateway meanwhile.

use std::future::pending;
use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::RecordId;
use only1mcp_mcp_protocol::Target;
use only1mcp_mcp_protocol::json::{Line, Message, RequestId, RpcError, response};
use only1mcp_mcp_runtime::random;
use only1mcp_mcp_sessions::{EndReason, EventLog, EventReader, Flight};
use tokio::sync::SetOnce;
use tokio_util::sync::CancellationToken;

use super::results::Stage;
use super::state::TaskHandler;
use crate::request::{Reply, Sender};

pub(crate) struct TaskCall {
    pub(crate) sender: Sender,
    pub(crate) id: RequestId,
    pub(crate) target: Target,
    pub(crate) sink: Arc<EventLog>,
}

/// The call behind the request. It has its own id and stream, because it may outlast the request.
struct InnerCall {
    task: RecordId,
    request: RequestId,
    reader: EventReader,
    task_created: Arc<SetOnce<String>>,
}

impl TaskHandler {
    pub(crate) async fn run_task_call(self: Arc<Self>, call: TaskCall, flight: Flight) {
        let TaskCall { sender, id, target, sink } = &call;
        let creating = sender.session.as_ref().map(|session| session.tasks.creating());
        let mut inner = match self.start_inner(&call) {
            Ok(inner) => inner,
            Err(answer) => return flight.answer(sink, answer),
        };
        let Some(own_id) = self.relay_until_task(&call, &flight, &mut inner).await else {
            return sink.finish();
        };
        let tenant = &sender.caller.tenant;
        let handed_out = self.waiting.hand_out_awaited(sender, target, &inner.task, &own_id);
        let cancelled =
            handed_out.as_ref().and_then(|_| self.results.set(tenant, &inner.task, Stage::Running));
        let (Some(result), Some(cancelled)) = (handed_out, cancelled) else {
            self.store.flights.cancel(sender.id, &inner.request, None);
            return flight.answer(sink, RpcError::reason(Reason::Stale).to_response(Some(&id.raw)).into());
        };
        flight.answer(sink, response(&id.raw, result).into());
        drop((flight, creating));
        if sink.is_canceled() {
            self.results.set(tenant, &inner.task, Stage::Cancelled);
        }
        self.keep_result(&call, inner, &cancelled).await;
    }

    /// Errors: the answer to give instead.
    fn start_inner(
        self: &Arc<Self>,
        TaskCall { sender, id, target, .. }: &TaskCall,
    ) -> Result<InnerCall, Line> {
        let overloaded = || Line::from(RpcError::reason(Reason::Overloaded).to_response(Some(&id.raw)));
        let name = random().map(|bytes| format!("task-{:032x}", u128::from_le_bytes(bytes)));
        let task = name.and_then(|name| RecordId::new(name).ok()).ok_or_else(overloaded)?;
        // The key of a client's id begins otherwise.
        let request = RequestId { raw: id.raw.clone(), key: task.to_string() };
        let task_created = Arc::new(SetOnce::new());
        match self.runner.start_call(sender, request.clone(), target.clone(), Some(task_created.clone())) {
            Reply::Later(reader, _in_its_own_task) => {
                sender.session.iter().for_each(|session| session.forget_stream(reader.stream()));
                Ok(InnerCall { task, request, reader, task_created })
            }
            Reply::Now(answer) => Err(answer.into()),
            Reply::Accepted | Reply::Refused(..) => Err(overloaded()),
        }
    }

    /// Passes the inner call's messages on. Returns the id of the upstream's task that it awaits, or `None` if the request
    /// has ended first.
    async fn relay_until_task(
        &self,
        call: &TaskCall,
        flight: &Flight,
        inner: &mut InnerCall,
    ) -> Option<String> {
        // Every other reason ends the inner call too, which then answers.
        let canceled = || async {
            match flight.ended().await {
                EndReason::ByClient { reason } => reason,
                EndReason::SessionClosed | EndReason::AuthorityLost | EndReason::Shutdown => pending().await,
            }
        };
        loop {
            let event = tokio::select! {
                biased;
                reason = canceled() => {
                    self.store.flights.cancel(call.sender.id, &inner.request, reason);
                    call.sink.cancel();
                    return None;
                }
                () = call.sink.abandoned() => return None,
                own_id = inner.task_created.wait() => return Some(own_id.clone()),
                event = inner.reader.next() => event?,
            };
            if event.last {
                event.origins.iter().for_each(|origin| call.sink.add_origin(origin.clone()));
                flight.answer(&call.sink, event.message);
                return None;
            }
            call.sink.push_from(event.message, &event.origins);
        }
    }

    /// Shows the upstream's questions in the task, sends its notifications on the session's stream, and keeps its answer.
    async fn keep_result(&self, call: &TaskCall, mut inner: InnerCall, cancelled: &CancellationToken) {
        let (Sender { caller, session, .. }, item) = (&call.sender, &call.target.item);
        let answer = loop {
            let event = match cancelled.run_until_cancelled(inner.reader.next()).await {
                Some(Some(event)) if event.last => break event.message.into_bytes(),
                Some(Some(event)) => event,
                Some(None) => {
                    break RpcError::overloaded("unread_events", self.config.stream_unread_events_max)
                        .to_response(None);
                }
                None => {
                    self.store.flights.cancel(call.sender.id, &inner.request, None);
                    return;
                }
            };
            let Some(session) = session else { continue };
            match Message::of_line(event.message.clone()).filter(|message| message.request_id().is_some()) {
                Some(question) => {
                    let question = (session.clone(), Arc::new(question), event.origins.passed_by(item));
                    self.results.ask(&caller.tenant, &inner.task, question);
                }
                None => session.notify_client_from(event.message, &event.origins),
            }
        };
        let ended = Stage::Answered {
            at_ms: self.cluster.now_ms(),
            answer: String::from_utf8_lossy(&answer).into_owned(),
            passed: inner.reader.origins().passed_by(item),
            is_refusal: false,
        };
        self.share_result(&caller.tenant, &inner.task, ended).await;
    }
}
