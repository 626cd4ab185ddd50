//! Calls that wait for their client's input. All rounds are one call, with one admission. `requestState` is a sealed ticket
//! for the one node that has the call, which takes it back when it is shown: so it counts once in the whole cluster.

use std::collections::HashMap;
use std::sync::Arc;

use futures_util::stream::{self, StreamExt as _};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{McpSessionId, NodeId};
use only1mcp_mcp_protocol::json::{Message, RpcError, string};
use only1mcp_mcp_protocol::modern::ALL_QUESTIONS;
use only1mcp_mcp_protocol::{Envelope, Method, Target};
use only1mcp_mcp_runtime::{Config, ms, random};
use only1mcp_mcp_sessions::SERVER_REQUESTS_MAX;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Duration, Instant};

use super::Steps;
use super::result::{Step, input_required, result_step};
use super::round::OpenCall;
use super::state::SessionlessHandler;
use crate::call::tool_refusal;
use crate::ports::CallerInfo;

/// How long the answer of a call that has ended meanwhile is kept for its client.
const ENDED_KEPT: Duration = Duration::from_secs(60);
/// A client need not say that it has abandoned a question. Beyond this many, a session's oldest parked calls are canceled
/// after [`Config::abandoned_after_ms`], so that they cannot block new questions.
const PARKED_KEPT: usize = SERVER_REQUESTS_MAX / 2;
/// The key of a question that came without one.
const KEY: &str = "input";

/// The call's session, and a random number.
type Ticket = ([u8; 16], u64);

struct Parked {
    call: OpenCall,
    question: Message,
    since: Instant,
    last_running: Instant,
}

#[derive(Default)]
pub(crate) struct ParkedCalls(Mutex<HashMap<McpSessionId, HashMap<u64, Parked>>>);

impl ParkedCalls {
    fn lock(&self) -> MutexGuard<'_, HashMap<McpSessionId, HashMap<u64, Parked>>> {
        self.0.lock()
    }

    pub(crate) fn remove_abandoned(&self, config: &Config) {
        self.lock().retain(|session, calls| {
            let mut times: Vec<Instant> = calls.values().map(|parked| parked.since).collect();
            times.sort_unstable();
            if let Some(newest_surplus) = times.iter().rev().nth(PARKED_KEPT) {
                let is_recent = |since: &Instant| since.elapsed() < ms(config.abandoned_after_ms);
                calls.retain(|_, Parked { since, .. }| *since > *newest_surplus || is_recent(since));
            }
            calls.retain(|_, Parked { call, last_running, .. }| {
                if call.flights.holds(*session, &call.id) {
                    *last_running = Instant::now();
                }
                last_running.elapsed() < ENDED_KEPT
            });
            !calls.is_empty()
        });
    }
}

pub(crate) fn spent_state() -> RpcError {
    RpcError::unknown(
        "request_state_invalid",
        "requestState was already used, belongs to another request, or its call has ended: start again without it",
    )
}

fn bound_to(caller: &CallerInfo, target: &Target) -> String {
    let identity = caller.identity.binding();
    format!(
        "input {} {identity} {} {:?} {}",
        caller.tenant,
        target.method.name(),
        target.item,
        target.params.sorted("arguments")
    )
}

impl SessionlessHandler {
    pub(super) fn park(&self, envelope: &Envelope, call: OpenCall, question: Message) -> Step {
        let (questions, max) = (question.as_input_requests(KEY), self.config.requests_per_session_max);
        let park = || {
            let ticket: Ticket = (call.sender.id.0, u64::from_le_bytes(random()?));
            let bound = bound_to(&call.sender.caller, call.target.as_ref()?);
            let state =
                self.session_control.token_key()?.encrypt_value(&bound, &(self.cluster.node().0, ticket))?;
            let mut all = self.parked.lock();
            let calls = Some(all.entry(call.sender.id).or_default()).filter(|calls| calls.len() < max)?;
            calls.insert(
                ticket.1,
                Parked { call, question, since: Instant::now(), last_running: Instant::now() },
            );
            Some(state)
        };
        match park() {
            Some(state) => {
                result_step(envelope, input_required(&questions).with("requestState", string(&state)))
            }
            None => {
                self.last_step(envelope, RpcError::overloaded("requests_per_session", max).to_response(None))
            }
        }
    }

    /// Returns where the request's call is parked. `None` if its state was not made for this caller, item and arguments.
    pub(crate) fn open_state(&self, caller: &CallerInfo, target: &Target) -> Option<(NodeId, Ticket)> {
        let (node, ticket) = self
            .session_control
            .token_key()?
            .decrypt_value(&bound_to(caller, target), &target.params.text("requestState")?)?;
        Some((NodeId(node), ticket))
    }

    /// Passes the client's input on, or asks again if it has given none. `None` if the ticket is used up.
    pub(crate) async fn resume_parked(
        self: &Arc<Self>,
        caller: &CallerInfo,
        envelope: Arc<Envelope>,
        target: &Target,
        (session, number): Ticket,
    ) -> Option<Steps> {
        let Parked { call, question, .. } =
            self.parked.lock().get_mut(&McpSessionId(session))?.remove(&number)?;
        let only = |step| Some(stream::iter([step]).boxed());
        let mut target = target.clone();
        self.catalog.resolve_tool(&call.sender, &mut target).await;
        // INVARIANT: P4
        if target.upstream.is_none() || !self.policy.may_call(caller, &target.item) {
            let refused =
                self.policy.refuse(caller, target.kind, &target.item, Reason::RevokedInFlight).await;
            return only(self.last_step(&envelope, RpcError::refused(&refused).to_response(None)));
        }
        if let Err(error) = self.pool.deliveries.release_all(caller, &call.reader.origins()).await {
            return only(self.last_step(&envelope, error.to_response(None)));
        }
        if let Err(refused) = self.runner.check_input_responses(caller, &target.item, &target.params).await {
            return only(if target.method == Method::CallTool {
                result_step(&envelope, tool_refusal(&refused))
            } else {
                self.last_step(&envelope, RpcError::refused(&refused).to_response(None))
            });
        }
        let responses = target.params.object("inputResponses");
        let Some(input) = responses
            .and_then(|all| if question.method() == ALL_QUESTIONS { Some(all) } else { all.object(KEY) })
        else {
            return only(self.park(&envelope, call, question));
        };
        self.pool.forward_client_answer(
            call.sender.session.as_ref()?,
            question.request_id()?,
            Message::with_result(input.to_raw()).object,
        );
        Some(self.round(envelope, call))
    }
}
