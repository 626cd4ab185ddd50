//! Dispatches the messages of a session's POST, and answers them as JSON or as an event stream.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::join_all;
use futures_util::stream::{self, StreamExt as _};
use http::StatusCode;
use only1mcp_mcp_protocol::json::{CANCELLED, Line, Message, RequestId, RpcError, notification, raw};
use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_sessions::{EndReason, EventReader, TokenText};
use serde_json::json;
use tokio::time::timeout;

use crate::http::Frontend;
use crate::http::access::{session_not_found, session_refused};
use crate::http::answer::{Answer, empty, error, json};
use crate::http::slow_json::{Accepted, before_keep_alive, slow_json};
use crate::http::stream::{Events, StreamOptions, event_of, events, streamed};
use crate::request::{Reply, Running, Sender};

impl Frontend {
    pub(super) async fn reply_to_one(
        self: &Arc<Self>,
        sender: &Sender,
        token: &TokenText,
        message: Message,
        accepted: Accepted,
    ) -> Result<Answer, Answer> {
        let request = Request::of(&message);
        let (mut reader, call) = match self.dispatcher.dispatch(sender, message).await {
            Reply::Accepted => return Ok(empty(StatusCode::ACCEPTED)),
            Reply::Now(answer) => return Ok(json(StatusCode::OK, answer)),
            Reply::Refused(status, problem) => return Err(error(status, &problem, None)),
            Reply::Later(reader, call) => (reader, call),
        };
        if !accepted.stream {
            return self.answer_as_json(sender, request, reader, call).await;
        }
        let (needs_stream, sink) = (request.needs_stream(sender, token), reader.log());
        let is_streamed = || !accepted.json || sink.is_streamed_by_upstream();
        let first = before_keep_alive(&self.config, reader.next(), || needs_stream && !is_streamed());
        let first = match call.until(first).await {
            Some(Some(event)) if event.last => {
                sender.session.iter().for_each(|session| session.forget_stream(reader.stream()));
                return Ok(json(StatusCode::OK, event.message));
            }
            Some(Some(event)) => Some(event),
            Some(None) if sink.is_canceled() => return Ok(streamed(stream::empty().boxed())),
            Some(None) => return Err(self.session_ended(sender)),
            None if needs_stream || is_streamed() => None,
            None => return Ok(self.slow_answer(sender, request, reader)),
        };
        Ok(streamed(events(self, reader, first, &stream_options(sender, token))))
    }

    async fn answer_as_json(
        self: &Arc<Self>,
        sender: &Sender,
        request: Request,
        mut reader: EventReader,
        call: Running,
    ) -> Result<Answer, Answer> {
        match call.until(timeout(ms(self.config.stream_after_ms), last_message(sender, &mut reader))).await {
            Ok(Some(answer)) => Ok(json(StatusCode::OK, answer)),
            Ok(None) if reader.log().is_canceled() => Ok(empty(StatusCode::ACCEPTED)),
            Ok(None) => Err(self.session_ended(sender)),
            Err(_) => Ok(self.slow_answer(sender, request, reader)),
        }
    }

    fn slow_answer(self: &Arc<Self>, sender: &Sender, request: Request, mut reader: EventReader) -> Answer {
        let (frontend, sender) = (self.clone(), sender.clone());
        slow_json(&self.config, async move {
            match last_message(&sender, &mut reader).await {
                Some(answer) => answer,
                None if reader.log().is_canceled() => no_answer(),
                None => {
                    let lost = frontend.session_control.check_session(&sender.caller).err();
                    let error =
                        lost.as_ref().map_or_else(|| EndReason::SessionClosed.error(), RpcError::refused);
                    error.to_response(request.id.as_ref().map(|id| &*id.raw)).into()
                }
            }
        })
    }

    /// If the session's authority was withdrawn, the answer says so.
    fn session_ended(&self, sender: &Sender) -> Answer {
        let lost = self.session_control.check_session(&sender.caller).err();
        lost.map_or_else(session_not_found, |refused| session_refused(&refused))
    }

    pub(super) async fn reply_to_batch(
        self: &Arc<Self>,
        sender: &Sender,
        token: &TokenText,
        messages: Vec<Message>,
        accepted: Accepted,
    ) -> Answer {
        let (mut now, mut later) = (Vec::new(), Vec::new());
        for message in messages {
            match self.dispatcher.dispatch(sender, message).await {
                Reply::Accepted => {}
                Reply::Now(answer) => now.push(answer),
                Reply::Later(reader, _in_its_own_task) => later.push(reader),
                Reply::Refused(_, problem) => now.push(problem.to_response(None)),
            }
        }
        if accepted.stream && !later.is_empty() {
            let options = stream_options(sender, token);
            let made: Vec<Events> =
                later.into_iter().map(|reader| events(self, reader, None, &options)).collect();
            let ready = stream::iter(now).map(|answer| Ok(event_of(&answer)));
            return streamed(ready.chain(stream::select_all(made)).boxed());
        }
        let sender = sender.clone();
        let mut all = Box::pin(async move {
            let answers = join_all(later.iter_mut().map(|reader| last_message(&sender, reader))).await;
            now.extend(answers.into_iter().flatten().map(Line::into_bytes));
            (!now.is_empty()).then(|| array(&now))
        });
        match timeout(ms(self.config.stream_after_ms), &mut all).await {
            Ok(Some(answers)) => json(StatusCode::OK, answers),
            Ok(None) => empty(StatusCode::ACCEPTED),
            Err(_) => slow_json(&self.config, async { all.await.unwrap_or_else(no_answer) }),
        }
    }
}

/// What the form of a response depends on.
struct Request {
    id: Option<RequestId>,
    wants_progress: bool,
}

impl Request {
    fn of(message: &Message) -> Self {
        let meta = message.object.inner("params").and_then(|params| params.object("_meta"));
        let wants_progress = meta.is_some_and(|meta| meta.source("progressToken").is_some());
        Self { id: message.request_id().cloned(), wants_progress }
    }

    /// Whether the client may get messages that the session's stream cannot carry: progress, which must not arrive after the
    /// answer, and questions while it does not read that stream.
    fn needs_stream(&self, sender: &Sender, token: &TokenText) -> bool {
        let has_other_stream = sender.session.as_ref().is_some_and(|session| session.stream.has_reader());
        self.wants_progress || (token.capabilities.can_be_asked() && !has_other_stream)
    }
}

fn stream_options(sender: &Sender, token: &TokenText) -> StreamOptions {
    StreamOptions {
        ids: sender.session.is_some(),
        primed: token.version.primes_streams(),
        later_reader: None,
    }
}

/// Ends a JSON body that has begun although its request was canceled. Clients report an empty body as an error, but must
/// ignore the cancellation of a request that they do not know.
fn no_answer() -> Line {
    notification(CANCELLED, Some(raw(&json!({"requestId": "only1mcp-none"})))).to_line()
}

/// Returns a call's answer for a response that is no stream. What comes before it goes to the session's own stream.
pub(super) async fn last_message(sender: &Sender, reader: &mut EventReader) -> Option<Line> {
    loop {
        let event = reader.next().await?;
        if event.last {
            sender.session.iter().for_each(|session| session.forget_stream(reader.stream()));
            return Some(event.message);
        }
        if let Some(session) = &sender.session {
            session.notify_client_from(event.message, &event.origins);
        }
    }
}

fn array(answers: &[Bytes]) -> Line {
    [b"[".as_slice(), &answers.join(b",".as_slice()), b"]"].concat().into()
}
