//! What one request gets of a call: notifications, and then the result, or a question with which the call is parked.

use std::sync::Arc;

use futures_util::stream::{self, StreamExt as _};
use http::StatusCode;
use only1mcp_mcp_protocol::json::{CANCELLED, Line, Message, RequestId, RpcError};
use only1mcp_mcp_protocol::modern::{ALL_QUESTIONS, QUESTIONS};
use only1mcp_mcp_protocol::{Envelope, Target, missing_capability, severity};
use only1mcp_mcp_sessions::{EventReader, Flights, reject_server_request, server_request_number};
use serde_json::json;

use super::Steps;
use super::result::Step;
use super::state::SessionlessHandler;
use crate::request::Sender;

/// A longer answer is a result, which its call has completed already. It is not read again.
const SHORT_BYTES_MAX: usize = 64 << 10;

/// A call whose client waits, or is being asked. Dropping it cancels the call.
pub(super) struct OpenCall {
    pub(super) flights: Flights,
    pub(super) sender: Sender,
    pub(super) id: RequestId,
    pub(super) reader: EventReader,
    /// `None` for requests that cannot be answered with a question.
    pub(super) target: Option<Target>,
}

impl Drop for OpenCall {
    fn drop(&mut self) {
        self.flights.cancel(self.sender.id, &self.id, None);
        self.sender.session.iter().for_each(|session| session.forget_stream(self.reader.stream()));
    }
}

impl SessionlessHandler {
    pub(super) fn round(self: &Arc<Self>, envelope: Arc<Envelope>, call: OpenCall) -> Steps {
        let steps =
            stream::unfold((self.clone(), envelope, Some(call)), |(handler, envelope, call)| async move {
                let (step, call) = handler.next_step(&envelope, call?).await;
                Some((step, (handler, envelope, call)))
            });
        steps.fuse().boxed()
    }

    async fn next_step(&self, envelope: &Envelope, mut call: OpenCall) -> (Step, Option<OpenCall>) {
        let failed = |problem: RpcError| (self.last_step(envelope, problem.to_response(None)), None);
        while let Some(event) = call.reader.next().await {
            if event.last {
                let is_complete =
                    event.message.is_sessionless_result || event.message.len() > SHORT_BYTES_MAX;
                let is_ready = is_complete && call.id.raw.get() == envelope.id.get();
                return (
                    if is_ready {
                        (event.message, Some(StatusCode::OK))
                    } else {
                        self.last_step(envelope, event.message)
                    },
                    None,
                );
            }
            let Some(message) = Message::of_line(event.message) else { continue };
            let Some(id) = message.request_id() else {
                match for_request(envelope, &call.sender, &message) {
                    Some(line) => return ((line, None), Some(call)),
                    None => continue,
                }
            };
            let needed = QUESTIONS
                .iter()
                .find(|(method, _)| *method == message.method())
                .map(|(_, capability)| *capability);
            if let Some(capability) = needed.filter(|capability| !envelope.declares(capability)) {
                return failed(missing_capability(json!({capability: {}})));
            }
            if call.target.is_some() && (needed.is_some() || message.method() == ALL_QUESTIONS) {
                return (self.park(envelope, call, message), None);
            }
            if let Some((session, number)) = call.sender.session.as_ref().zip(server_request_number(&id.raw))
            {
                reject_server_request(session, number).await;
            }
        }
        // The session has ended, or the client has read too slowly.
        failed(match self.session_control.evaluate_session(&call.sender.caller) {
            Err(reason) => RpcError::reason(reason),
            Ok(()) => RpcError::overloaded("unread_events", self.config.stream_unread_events_max),
        })
    }
}

/// Returns a notification if it belongs on the request's stream. Changes go to those who listen for them.
fn for_request(envelope: &Envelope, sender: &Sender, message: &Message) -> Option<Line> {
    let (params, line) = (message.params()?, message.object.to_line());
    match message.method() {
        "notifications/progress" => Some(
            message.object.to_line_with("params", &params.with("progressToken", envelope.progress.clone()?)),
        ),
        "notifications/message" => (severity(&params.text("level")?)? >= envelope.log_level?).then_some(line),
        CANCELLED | "notifications/elicitation/complete" => None,
        method if method.ends_with("/list_changed") || method == "notifications/resources/updated" => {
            sender.session.as_ref()?.notify_client(line);
            None
        }
        _ => Some(line),
    }
}
