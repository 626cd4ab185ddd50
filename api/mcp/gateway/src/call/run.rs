//! Runs one call: admission, dispatch, answer. Everything that the upstream sends is held back until the admission is
//! sealed.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::model::{Handling, SessionMode, Upstream};
use only1mcp_mcp_protocol::json::{Line, Message, RawObject, RpcError, SendState, request_line};
use only1mcp_mcp_protocol::{Method, trace};
use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_sessions::{ActiveCall, EndReason, IdleTimeout, Slot};
use only1mcp_mcp_upstreams::{Connection, Received, Reconnect, UpstreamError};
use only1mcp_pipeline::held::{Final, Held};
use only1mcp_pipeline::{Accepted, Admitted, NeedsApproval, Origin};
use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::time::{Instant, timeout_at};

use crate::call::approval::with_approval;
use crate::call::failover::PendingCall;
use crate::call::interim::forward_interim;
use crate::call::runner::CallRunner;
use crate::metrics::Names;
use crate::ports::{CallInspection, Refused};
use crate::request::GatewayCall;
use crate::trace::{begin_span, end_span};

/// The largest arguments that are kept with a stream or result, to decide on a later read.
const KEPT_ARGUMENTS_BYTES_MAX: usize = 16 << 10;

/// The answer, and the outcome or the reason of a refusal.
pub(crate) type Answered = (Line, Result<CallOutcome, Reason>);

/// How one attempt to have a call admitted and answered ended.
pub(crate) enum Attempt {
    Over(Answered),
    NeedsApproval(Box<NeedsApproval>),
    /// Its approval was gone, or its key was exposed to more, when its admission was applied. So it was not sent.
    Overtaken,
}

/// How the work on an admitted call ended.
pub(super) enum End {
    Answered {
        message: Held<Message, Final>,
        connection: Arc<Connection>,
        /// The time since the request was sent.
        took: Duration,
        error_code: Option<i64>,
    },
    Failed(UpstreamError),
    /// The upstream's `limit` of `ms` milliseconds has ended it.
    TimedOut {
        limit: &'static str,
        ms: u64,
    },
    Stopped(EndReason),
    /// The enforcer refused to let anything leave.
    Withheld(Refused),
    Overloaded,
    /// The upstream does not support the request, and nothing was sent.
    NotOffered {
        why: &'static str,
    },
}

/// Where the request was sent, and how far it got.
pub(super) struct SentTo {
    /// Its connection and id, which a cancellation must name.
    pub(super) request: Mutex<Option<(Arc<Connection>, u64)>>,
    pub(super) state: SendState,
}

pub(crate) async fn run(runner: Arc<CallRunner>, mut call: GatewayCall) {
    let (answer, _) = answer(&runner, &mut call).await;
    // The call is recorded and its upstream permit is released.
    // INVARIANT: P4 (no answer leaves after its authority was revoked)
    let answer = tokio::select! {
        biased;
        () = runner.policy.pace(&call.caller.tenant, answer.len() as u64) => answer,
        ended = call.flight.ended() => match ended {
            EndReason::AuthorityLost => RpcError::reason(Reason::RevokedInFlight).to_response(Some(&call.id.raw)).into(),
            EndReason::SessionClosed => RpcError::reason(Reason::SessionClosed).to_response(Some(&call.id.raw)).into(),
            // Neither a client that gave up nor a node that shuts down waits for bandwidth.
            EndReason::ByClient { .. } | EndReason::Shutdown => answer,
        },
    };
    call.flight.answer(&call.sink, answer);
    if let Some(session) = &call.session {
        session.touch();
        session.remove_server_requests(call.sink.stream);
    }
}

pub(crate) async fn answer(runner: &Arc<CallRunner>, call: &mut GatewayCall) -> Answered {
    let span = begin_span(&runner.tracer, &mut call.target.params);
    let first = if call.client.round().is_some() { None } else { Some(attempt(runner, call).await) };
    let answered = match first {
        Some(Attempt::Over(answered)) => answered,
        first => Box::pin(with_approval(runner, call, first)).await,
    };
    if let Some(span) = span {
        end_span(&runner.tracer, &span, call, answered.1);
    }
    answered
}

pub(crate) async fn attempt(runner: &Arc<CallRunner>, call: &GatewayCall) -> Attempt {
    let started = Instant::now();
    let Accepted { admitted, upstream, policy_version, until, hints, .. } =
        match runner.admission.admit_call(runner, call).await {
            Ok(admitted) => admitted,
            Err(attempt) => return attempt,
        };
    let target = &call.target;
    let input =
        runner.pipeline.input_of(&call.as_received(), admitted.handle(), hints, KEPT_ARGUMENTS_BYTES_MAX);
    call.sink.add_origin(Origin::of_call(&admitted, input));
    let sent = SentTo { request: Mutex::default(), state: SendState::tracked() };
    call.sink.track(&sent.state);
    let mut end = tokio::select! {
        // Checked first: a closed session closes its connections too, which is not the upstream's failure.
        biased;
        ended = call.flight.ended() => End::Stopped(ended),
        end = timeout_at(until, dispatch(runner, call, &upstream, &admitted, policy_version, &sent)) => {
            end.unwrap_or(End::TimedOut { limit: "call_timeout", ms: upstream.call_timeout_ms })
        }
    };
    if matches!(end, End::Failed(UpstreamError::Closed)) && runner.pool.connector.is_superseded(&upstream) {
        end = End::Failed(UpstreamError::Superseded);
    }
    // Under a long call timeout, it is the clients that give up on a hung upstream.
    let seems_hung = matches!(end, End::Stopped(EndReason::ByClient { .. }))
        && !sent.state.has_started()
        && started.elapsed() >= ms(runner.config.hung_after_ms);
    if (seems_hung || matches!(end, End::TimedOut { .. }))
        && let Some(state) = runner.pool.find_state(&upstream.tenant, &upstream.id)
    {
        sent.record_timeout(&state);
    }
    let is_overtaken = matches!(&end, End::Withheld(refused) if admitted.is_overtaken(refused));
    let (answer, outcome) = call.conclude(runner, admitted, end, &sent).await;
    let tool = (target.method == Method::CallTool).then_some(target.own_name.as_str());
    let names = Names { tenant: call.caller.tenant.as_str(), upstream: upstream.id.as_str(), tool };
    runner.metrics.ended(names, outcome, started.elapsed());
    if (target.method, outcome) == (Method::CallTool, CallOutcome::Success) {
        runner.catalog.uses.count(&call.caller.tenant, &target.item);
    }
    if is_overtaken { Attempt::Overtaken } else { Attempt::Over((answer, Ok(outcome))) }
}

async fn dispatch(
    runner: &Arc<CallRunner>,
    call: &GatewayCall,
    upstream: &Arc<Upstream>,
    admitted: &Admitted<'_>,
    policy_version: u64,
    sent: &SentTo,
) -> End {
    let dispatchable = match admitted.dispatchable().await {
        Ok(dispatchable) => dispatchable,
        Err(refused) => return End::Withheld(refused),
    };
    let shared = upstream.session_mode == SessionMode::SharedStateless;
    if shared && call.target.method.is_subscription() {
        return End::NotOffered { why: "a shared upstream does not support subscriptions" };
    }
    let session = call.session.as_ref().filter(|_| !shared);
    let Some(slot) = runner.pool.slot(upstream, session) else {
        return End::Failed(UpstreamError::NoSession);
    };
    slot.record_admission(policy_version);
    let pending = PendingCall { runner, call, session, dispatchable: &dispatchable, sent };
    pending.send(&slot).await
}

pub(super) async fn exchange(pending: &PendingCall<'_>, slot: &Arc<Slot>) -> End {
    let PendingCall { runner, call, session, dispatchable, sent } = *pending;
    let admitted = dispatchable.handle();
    let connection = match runner.pool.connect(slot, session).await {
        Ok(connection) => connection,
        Err(error) => return End::Failed(error),
    };
    if !connection.offers.serves(call.target.method) {
        return End::NotOffered { why: "this upstream does not support the method" };
    }
    // INVARIANT: P1 (usage stands in the result, so a metered call lasts until there is one)
    // Masks, inspection rules and the search for data subjects need the result too.
    let needs_result = admitted.is_metered()
        || admitted.guards_answers()
        || admitted.records_subjects()
        || !admitted.masks().is_empty()
        || call.client.is_task();
    let awaits_task = call.target.params.source("task").is_some() && (call.is_sessionless || needs_result);
    let Handling { stateful, silence_timeout_ms, .. } = connection.upstream.handling;
    if let Some(session) = session.filter(|_| stateful) {
        match session.stateful.bind(&connection) {
            Ok(true) => runner.store.session_changed(session).await,
            Ok(false) => {}
            Err(error) => {
                // A client without a session cannot reconnect, so it is notified once.
                if session.is_implied() {
                    session.stateful.forget(&connection);
                }
                return End::Failed(error);
            }
        }
    }
    let silence = IdleTimeout::new(silence_timeout_ms);
    let has_open_question =
        || session.is_some_and(|session| session.has_open_question(&connection, call.sink.stream));
    let id = connection.next_id();
    let _active = slot.enter(ActiveCall {
        admitted: admitted.clone(),
        sink: call.sink.clone(),
        request: id,
        progress: call.target.progress.clone(),
        silence: silence.clone(),
    });
    if call.is_sessionless
        && call.target.method == Method::CallTool
        && let Some(question) = slot.hold_question(None)
    {
        call.sink.push(question);
    }
    let mut params = call.target.params_for_upstream(id, silence_timeout_ms > 0);
    if admitted.inspection().is_some_and(CallInspection::has_changed_arguments) {
        let (arguments, _) = call.as_received().arguments_after(admitted.inspection());
        let Ok(arguments) = RawValue::from_string(arguments.to_string()) else {
            return End::NotOffered { why: "the arguments are not JSON after they were masked" };
        };
        params.set(if call.target.method == Method::Complete { "argument" } else { "arguments" }, arguments);
    }
    if needs_result && call.target.method == Method::CallTool && connection.is_modern() {
        params.set("task", RawObject::default().to_raw());
    }
    let mut headers = trace::headers(&call.target.params);
    if let Err(error) = runner.pool.add_caller_headers(&call.caller, &connection.upstream, &mut headers) {
        return End::Failed(error);
    }
    runner.pool.renew_identity(&call.caller, &connection.upstream, &sent.state);
    let message = request_line(id, call.target.method.name(), &params).tracked_by(sent.state.clone());
    let permit = dispatchable.permit(message.len() as u64).await;
    *sent.request.lock() = Some((connection.clone(), id));
    let sent_at = Instant::now();
    let mut exchange = connection.call(permit, id, message, headers).await;
    if awaits_task {
        let (pipeline, admitted, created) =
            (runner.pipeline.clone(), admitted.clone(), call.task_created.clone());
        let on_task = |id| async move {
            // INVARIANT: P2
            if let Some(created) = created
                && pipeline.wait_for_seal(&admitted).await
            {
                let _ = created.set(id);
            }
        };
        let (pool, slot, session) = (runner.pool.clone(), slot.clone(), session.cloned());
        let reconnect: Reconnect = Box::new(move || {
            let (pool, slot, session) = (pool.clone(), slot.clone(), session.clone());
            Box::pin(async move { pool.connect(&slot, session.as_ref()).await })
        });
        exchange =
            exchange.through_task((connection.clone(), reconnect), runner.lifecycle.tasks.clone(), on_task);
    }
    loop {
        let inbound = tokio::select! {
            biased;
            inbound = exchange.next() => inbound,
            () = silence.too_long(has_open_question) => {
                return End::TimedOut { limit: "silence_timeout", ms: silence_timeout_ms };
            }
        };
        match inbound {
            Received::Interim(message) => {
                let (pool, policy) = (&runner.pool, &*runner.policy);
                if let Err(refused) =
                    Box::pin(forward_interim(pool, policy, call, session, &connection, admitted, message))
                        .await
                {
                    return End::Withheld(refused);
                }
            }
            Received::Answer { message, has_result, error_code } => {
                connection.record_answer(&sent.state);
                slot.record_answer(admitted);
                if call.target.method == Method::CallTool {
                    connection.drop_cached_resources();
                }
                record_subscription(call, slot, has_result);
                if let Some(session) = session.filter(|_| call.target.method.is_subscription()) {
                    runner.store.session_changed(session).await;
                }
                return End::Answered { message, connection, took: sent_at.elapsed(), error_code };
            }
            Received::Failed(error) => {
                connection.record_failure(&error);
                return End::Failed(error);
            }
        }
    }
}

/// Records a subscription or its end, so that subscriptions survive a broken connection.
fn record_subscription(call: &GatewayCall, slot: &Slot, accepted: bool) {
    match call.target.method {
        Method::Subscribe if accepted => {
            slot.add_subscription(&call.target.own_name);
        }
        Method::Unsubscribe => slot.remove_subscription(&call.target.own_name),
        Method::Subscribe
        | Method::CallTool
        | Method::GetPrompt
        | Method::ReadResource
        | Method::Complete
        | Method::GetSkill
        | Method::ReadDirectory => {}
    }
}
