//! POST: receives messages of a client and brings them to the node that answers them.

use std::sync::Arc;

use bytes::Bytes;
use bytestring::ByteString;
use futures_util::future::join_all;
use http::StatusCode;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use only1mcp_domain::decide::Reason;
use only1mcp_mcp_protocol::ClientCapabilities;
use only1mcp_mcp_protocol::json::{BadMessage, Kind, Message, RequestId, RpcError, code, too_deep};
use only1mcp_mcp_protocol::trace::take_headers;
use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_sessions::answered_number;
use serde_json::value::RawValue;
use tokio::time::timeout;

use crate::http::Frontend;
use crate::http::access::check_version;
use crate::http::answer::{Answer, empty, error};
use crate::http::headers::{accepts, is_json, without_credential};
use crate::http::home::{Home, unavailable};
use crate::http::incoming::{Incoming, IncomingBody};
use crate::http::slow_json::Accepted;
use crate::ports::CallerInfo;
use crate::request::{Client, Sender};
use crate::waiting::own_question;

fn bad(status: StatusCode, code: i64, why: &str) -> Answer {
    error(status, &RpcError::new(code, why), None)
}

/// A request's body: one message, or a batch of an old client.
enum Posted {
    One(Message),
    Batch(Vec<Message>),
}

impl Frontend {
    /// Authenticates the request and checks its headers.
    async fn receive(&self, incoming: &mut Incoming) -> Result<CallerInfo, Answer> {
        let caller = self.authenticator.authenticate(incoming).await?;
        if !is_json(&incoming.headers) {
            let why = "Content-Type must be application/json";
            return Err(bad(StatusCode::UNSUPPORTED_MEDIA_TYPE, code::BAD_REQUEST, why));
        }
        if !["application/json", "text/event-stream"].iter().any(|kind| accepts(&incoming.headers, &[kind])) {
            let why = "Accept must include application/json or text/event-stream";
            return Err(bad(StatusCode::NOT_ACCEPTABLE, code::BAD_REQUEST, why));
        }
        Ok(caller)
    }

    pub(crate) async fn post(self: &Arc<Self>, mut incoming: Incoming) -> Result<Answer, Answer> {
        let caller = match self.receive(&mut incoming).await {
            Ok(caller) => caller,
            Err(refusal) => {
                // An answer before the end of the body closes the connection, and a client that has begun its next
                // request there gets no answer to that. Most bodies are here already, or will be in a moment.
                incoming.body.read_rest().await;
                return Err(refusal);
            }
        };
        let (tenant, is_copy) = (caller.tenant.clone(), incoming.copy);
        let answered = self.post_as(caller, incoming).await;
        // An answer that another node gave is `Ok`, and is counted there.
        let has_failed = match &answered {
            Ok(answer) => answer.extensions().get::<super::forward::ForwardFailed>().is_some(),
            Err(answer) => answer.status() == StatusCode::SERVICE_UNAVAILABLE,
        };
        if has_failed && !is_copy {
            self.metrics.by_name().request_failed(tenant.as_str());
        }
        answered
    }

    async fn post_as(
        self: &Arc<Self>,
        mut caller: CallerInfo,
        mut incoming: Incoming,
    ) -> Result<Answer, Answer> {
        let body = self.body(&mut incoming).await?;
        let posted = self.parse(&body)?;
        caller.quotes_credential = without_credential(&incoming.headers, &body).is_some();
        if !incoming.copy && !self.placement.runs_here(&caller.tenant) {
            let id = if let Posted::One(message) = &posted { message.request_id() } else { None };
            return Box::pin(self.pass_to_own_node(&caller, &mut incoming, body, id)).await;
        }
        let posted = match posted {
            Posted::One(message)
                if self.is_sessionless(&caller, &incoming, &message)
                    && !self.requires_session(&caller, &message).await =>
            {
                return Box::pin(self.post_sessionless(caller, incoming, body, message)).await;
            }
            posted => posted,
        };
        check_version(&incoming)?;
        if let Posted::One(message) = &posted
            && let Kind::Request { id, method } = &message.kind
            && method == "initialize"
        {
            return Box::pin(self.initialize(caller, incoming, id, message)).await;
        }
        let token = self.verify_session(&incoming, &mut caller)?;
        let (mut messages, batch) = match posted {
            Posted::One(message) => (vec![message], false),
            Posted::Batch(messages) if token.version.has_batches() => (messages, true),
            Posted::Batch(_) => {
                let why = "batches are not part of this protocol version";
                return Err(bad(StatusCode::BAD_REQUEST, code::INVALID_REQUEST, why));
            }
        };
        for message in &mut messages {
            self.catalog.unwrap_call(&caller, message);
            take_headers(&incoming.headers, message);
        }
        let asker =
            |number| self.store.sessions.retired(token.session).filter(|retired| retired.has_given(number));
        let answered = messages.first().filter(|_| !batch).and_then(answered_number);
        let mut session = answered.and_then(asker).or_else(|| self.store.sessions.get(token.session));
        let mut is_leaving = self.lifecycle.is_draining();
        let request = messages.iter().find_map(Message::request_id);
        let lacks_home = session.is_none() && messages.iter().any(|m| self.dispatcher.needs_home(&caller, m));
        if !incoming.copy && (lacks_home || (is_leaving && request.is_some())) {
            let id = request.filter(|_| !batch);
            match Box::pin(self.reach_home(&token, &mut caller, &mut incoming, body, id)).await? {
                Home::Here(adopted) => (session, is_leaving) = (Some(adopted), false),
                Home::Elsewhere(answer) => return Ok(answer),
                Home::Nowhere if lacks_home => return Err(unavailable(Reason::Draining)),
                Home::Nowhere => {}
            }
        }
        if let Some(session) = &session {
            session.touch();
        }
        let held = |named: &RequestId| self.store.flights.holds(token.session, named);
        let asked = |number| session.as_ref().is_some_and(|session| session.has_given(number));
        let is_elsewhere = |m: &&Message| {
            m.cancels().is_some_and(|named| !held(&named))
                || answered_number(m).is_some_and(|number| !asked(number))
                || own_question(m).is_some_and(|number| !self.questions.holds(token.session, number))
        };
        let elsewhere: Vec<&Message> = messages.iter().filter(is_elsewhere).collect();
        if incoming.copy && !elsewhere.is_empty() {
            // The request does not run on this node either. The status tells the sending node to wait for other
            // members.
            return Ok(empty(StatusCode::NO_CONTENT));
        }
        if !elsewhere.is_empty() {
            let broadcasts: Vec<_> =
                elsewhere.into_iter().map(|message| self.forwarder.broadcast(&incoming, message)).collect();
            join_all(broadcasts).await;
        }
        let accepted = Accepted::by(&incoming.headers);
        // Without a stream only the session's home can put a question.
        let can_be_asked = accepted.stream || session.is_some();
        let sender = Sender {
            client: Client::Session(if can_be_asked {
                token.capabilities
            } else {
                ClientCapabilities::default()
            }),
            caller: Arc::new(caller),
            id: token.session,
            session,
            is_leaving,
            is_sessionless: false,
            version: token.version,
        };
        match messages.pop_if(|_| !batch) {
            Some(message) => self.reply_to_one(&sender, &token, message, accepted).await,
            None => Ok(self.reply_to_batch(&sender, &token, messages, accepted).await),
        }
    }

    /// Reads the whole body, within bounds of size and time.
    pub(super) async fn body(&self, incoming: &mut Incoming) -> Result<Bytes, Answer> {
        let empty_body = IncomingBody::Whole(Bytes::new());
        let body = match std::mem::replace(&mut incoming.body, empty_body) {
            IncomingBody::Whole(body) => return Ok(body),
            IncomingBody::Streamed(body) => body,
        };
        let too_large = || {
            let why = format!("the body must be at most {} bytes long", self.config.body_bytes_max);
            bad(StatusCode::PAYLOAD_TOO_LARGE, code::INVALID_REQUEST, &why)
        };
        let read = Limited::new(body, self.config.body_bytes_max).collect();
        match timeout(ms(self.config.body_read_ms_max), read).await {
            Ok(Ok(body)) => Ok(body.to_bytes()),
            Ok(Err(problem)) if problem.is::<LengthLimitError>() => Err(too_large()),
            Ok(Err(_)) => Err(bad(StatusCode::BAD_REQUEST, code::PARSE, "the body is incomplete")),
            Err(_) => Err(bad(StatusCode::REQUEST_TIMEOUT, code::PARSE, "the body did not arrive in time")),
        }
    }

    fn parse(&self, body: &Bytes) -> Result<Posted, Answer> {
        let broken = || bad(StatusCode::BAD_REQUEST, code::PARSE, "the body is not JSON");
        let whole = ByteString::try_from(body.clone()).map_err(|_| broken())?;
        let text = &*whole;
        if too_deep(text, self.config.json_depth_max) {
            let why = format!("JSON must be nested at most {} levels deep", self.config.json_depth_max);
            return Err(bad(StatusCode::BAD_REQUEST, code::INVALID_REQUEST, &why));
        }
        let message = |text: &str| {
            Message::parse(whole.slice_ref(text)).map_err(|problem| match problem {
                BadMessage::Syntax => broken(),
                BadMessage::Invalid { id, why } => {
                    let problem = RpcError::new(code::INVALID_REQUEST, why);
                    error(StatusCode::BAD_REQUEST, &problem, id.as_ref().map(|id| &*id.raw))
                }
            })
        };
        if !text.trim_start().starts_with('[') {
            return Ok(Posted::One(message(text)?));
        }
        let parts: Vec<&RawValue> = serde_json::from_str(text).map_err(|_| broken())?;
        if parts.is_empty() || parts.len() > self.config.batch_messages_max {
            let why = format!("a batch must contain 1 to {} messages", self.config.batch_messages_max);
            return Err(bad(StatusCode::BAD_REQUEST, code::INVALID_REQUEST, &why));
        }
        Ok(Posted::Batch(parts.into_iter().map(|part| message(part.get())).collect::<Result<_, _>>()?))
    }
}
