//! Asks a client with a session whether it waits. The question belongs to the node that runs the call, which need not be the
//! session's home; an answer that arrives elsewhere finds it as a cancellation does.

use std::collections::HashMap;

use only1mcp_domain::ids::McpSessionId;
use only1mcp_mcp_protocol::json::{CANCELLED, Kind, Message, notification, raw, request, string, string_of};
use only1mcp_mcp_runtime::random;
use only1mcp_pipeline::ports::PendingApproval;
use parking_lot::{Mutex, MutexGuard};
use serde_json::json;
use tokio::sync::oneshot;

use super::messages::ApprovalMessages as _;
use super::state::WaitingCalls;
use super::wait::WaitOutcome;
use crate::request::{GatewayCall, WaitMode};

/// Begins the id of such a question. A random number follows.
const ID: &str = "only1mcp-approval-";

type OpenQuestions = HashMap<(McpSessionId, u64), oneshot::Sender<bool>>;

#[derive(Default)]
pub(crate) struct Questions(Mutex<OpenQuestions>);

/// Returns the number of the question that a client's message answers.
pub(crate) fn own_question(message: &Message) -> Option<u64> {
    let Kind::Response { id } = &message.kind else { return None };
    string_of(&id.as_ref()?.raw)?.strip_prefix(ID)?.parse().ok()
}

impl Questions {
    fn lock(&self) -> MutexGuard<'_, OpenQuestions> {
        self.0.lock()
    }

    pub(crate) fn holds(&self, session: McpSessionId, number: u64) -> bool {
        self.lock().contains_key(&(session, number))
    }

    pub(crate) fn answer(&self, session: McpSessionId, message: &Message) {
        if let Some(asker) = own_question(message).and_then(|number| self.lock().remove(&(session, number))) {
            let result = message.object.object("result");
            let _ = asker.send(result.is_some_and(|result| result.sorted("action") == "accept"));
        }
    }
}

impl WaitingCalls {
    /// The answer decides only whether this request stays open. An approved call continues without one.
    pub(crate) async fn ask_and_wait(
        &self,
        call: &GatewayCall,
        pending: &PendingApproval,
        way: WaitMode,
    ) -> WaitOutcome {
        let place = self.waiters.enter(&call.caller.tenant);
        let (Some(_place), Some(session), Some(number)) =
            (place, call.caller.session, random().map(u64::from_le_bytes))
        else {
            return WaitOutcome::GaveUp;
        };
        let (id, (asker, answer)) = (format!("{ID}{number}"), oneshot::channel());
        self.questions.lock().insert((session, number), asker);
        let question = raw(&pending.question(&call.target.item, way));
        call.sink.push(request(string(&id), "elicitation/create", question).to_line());
        let declined = async {
            if answer.await == Ok(true) {
                std::future::pending::<()>().await;
            }
        };
        let waited = tokio::select! {
            waited = self.wait_for_decision(call, &pending.id) => waited,
            () = declined => WaitOutcome::GaveUp,
        };
        let notify_client =
            |method, params| call.sink.push(notification(method, Some(raw(&params))).to_line());
        if self.questions.lock().remove(&(session, number)).is_some() {
            notify_client(CANCELLED, json!({"requestId": id}));
        }
        if way == WaitMode::Page && matches!(waited, WaitOutcome::Decided | WaitOutcome::Gone) {
            notify_client(
                "notifications/elicitation/complete",
                json!({"elicitationId": pending.id.as_str()}),
            );
        }
        waited
    }
}
