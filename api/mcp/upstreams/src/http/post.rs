//! Sends one request to an HTTP upstream and reads until its answer.

use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use http::{HeaderMap, StatusCode};
use hyper::Response;
use hyper::body::Incoming;
use only1mcp_mcp_protocol::json::{Kind, Line, Message, SendState, code};

use crate::error::UpstreamError;
use crate::exchange::{Exchange, Inbound, Inbox, error_code, number_of, parse_messages};
use crate::http::wire::{
    SESSION, SseBody, VERSION, Wire, is_event_stream, is_json, media_type, status_error, whole_body,
};
use crate::retry::Retry;

/// The most attempts to resume a broken stream without a new event.
const RESUMES_MAX: u32 = 5;
/// The wait before resuming, unless the server states one.
const RESUME_AFTER: Duration = Duration::from_millis(250);
/// The shortest wait that a server may ask for. It avoids a busy loop.
const RESUME_AFTER_MIN: Duration = Duration::from_millis(10);
/// The longest wait that a server may ask for. Most calls end before.
const RESUME_AFTER_MAX: Duration = Duration::from_secs(600);
/// How long the answer to an empty stream is awaited on the listening stream, until one has come there.
const FIRST_DEFERRED_WITHIN: Duration = Duration::from_secs(2);
/// The longest media type that an error shows in full.
const KIND_CHARS_MAX: usize = 64;
/// A proxy explains a 503 in one line, which it sends with the headers.
const EXPLANATION_BYTES_MAX: usize = 4 << 10;
const EXPLANATION_WITHIN: Duration = Duration::from_secs(1);

/// Sends the request and forwards all messages for it to `to`, the answer last.
/// Errors: there is no answer. After `SessionLost` the request may be sent again, because the upstream has not read it.
pub(super) async fn post(
    wire: &Wire,
    id: u64,
    body: Line,
    headers: HeaderMap,
    to: &Inbox,
) -> Result<(), UpstreamError> {
    // Only requests of 2026-07-28 bring a version of their own.
    let has_sessions = !headers.contains_key(VERSION);
    let state = body.send_state.clone();
    // Before the request is sent, because an answer there may overtake the response.
    let listening = wire.listening.lock().as_ref().map(|pending| pending.enter(id));
    let response = wire.post_with(body, headers).await?;
    let status = response.status();
    if !status.is_success() {
        let error = status_error(&response);
        // The body of a 401 is not forwarded. It concerns the operator's key, and clients would take it for their own.
        // And an error in the body of a passing failure must not keep the gateway from retrying its own request.
        let is_retried = error.is_transient() && !error.is_internal() && !state.is_of_client();
        let readable = is_json(&response) && status != StatusCode::UNAUTHORIZED && !is_retried;
        let messages = if readable {
            wire.messages(response).await.unwrap_or_default()
        } else {
            read_explanation(response, &state).await;
            Vec::new()
        };
        return settle(wire, (id, &state), status, messages, error, to).await;
    }
    if let Some(session) = response.headers().get(SESSION).filter(|_| has_sessions) {
        let _ = wire.session.set(session.clone());
    }
    if is_event_stream(&response) {
        state.streamed();
        return Box::pin(stream(wire, id, SseBody::new(response, wire), listening, &state, to)).await;
    }
    let messages = if is_json(&response) {
        wire.messages(response).await
    } else {
        Err(UpstreamError::NotMcp { kind: kind_of(&response) })
    };
    let is_deferred =
        status == StatusCode::ACCEPTED && !messages.iter().flatten().any(|one| is_answer(one, id));
    if let Some(listening) = listening.filter(|_| is_deferred) {
        return await_on(listening, to).await;
    }
    let error = UpstreamError::Protocol { why: "no answer to the request" };
    settle(wire, (id, &state), status, messages?, error, to).await
}

/// Some servers only acknowledge a request, and answer it on the listening stream.
async fn await_on(mut listening: Exchange, to: &Inbox) -> Result<(), UpstreamError> {
    to.put(Inbound::Answer(listening.answer().await?));
    Ok(())
}

/// Reads the body of a 503, which may say that the server got the request.
pub(super) async fn read_explanation(response: Response<Incoming>, state: &SendState) {
    let status = response.status();
    if status == StatusCode::SERVICE_UNAVAILABLE
        && let Ok(Ok(body)) =
            Box::pin(tokio::time::timeout(EXPLANATION_WITHIN, whole_body(response, EXPLANATION_BYTES_MAX)))
                .await
    {
        state.explained(status, &body);
    }
}

fn kind_of(response: &Response<Incoming>) -> String {
    match media_type(response) {
        Some(kind) if !kind.is_empty() => kind.chars().take(KIND_CHARS_MAX).collect(),
        Some(_) | None => "a body without a content type".to_owned(),
    }
}

/// Handles a response with a single body. An answer with the id of a client's request is final, whatever the status, because the
/// tool may have run. `error` is returned if there is no answer at all.
async fn settle(
    wire: &Wire,
    (id, state): (u64, &SendState),
    status: StatusCode,
    mut messages: Vec<Message>,
    error: UpstreamError,
    to: &Inbox,
) -> Result<(), UpstreamError> {
    if let Some(answer) = messages.iter().find(|message| is_answer(message, id)) {
        let code = error_code(answer);
        let is_lost = !status.is_success()
            && code != Some(code::MISSING_CAPABILITY)
            && Box::pin(wire.has_lost_session(status, true)).await;
        let is_unread = matches!(code, Some(code::UNSUPPORTED_VERSION | code::HEADER_MISMATCH));
        if is_lost && (is_unread || !state.is_of_client()) {
            return Err(UpstreamError::SessionLost { status: status.as_u16() });
        }
        deliver(id, messages, to);
        return Ok(());
    }
    // Servers that refuse a request before they read it do not know its id.
    let refusal = messages.iter().position(is_nameless_error).map(|at| messages.swap_remove(at));
    let is_refused = !status.is_success() || refusal.is_some();
    if is_refused && Box::pin(wire.has_lost_session(status, false)).await {
        return Err(UpstreamError::SessionLost { status: status.as_u16() });
    }
    match refusal.filter(|_| !error.is_transient() || error.is_internal()) {
        Some(refusal) => {
            to.put(Inbound::Answer(refusal));
            Ok(())
        }
        None => Err(error),
    }
}

/// Reads events until the answer, and resumes a broken stream if the server sent event ids. Broken events are skipped,
/// and so are errors without a request id. If the stream ends after such an error, that error is the answer.
async fn stream(
    wire: &Wire,
    id: u64,
    mut events: SseBody,
    listening: Option<Exchange>,
    call: &SendState,
    to: &Inbox,
) -> Result<(), UpstreamError> {
    if let Some(listening) = listening
        && events.is_empty().await
    {
        // A stream that broke looks the same, unless the upstream is known to answer there.
        let defers = &wire.profile.defers_answers;
        let within = if defers.load(Relaxed) { Duration::MAX } else { FIRST_DEFERRED_WITHIN };
        tokio::time::timeout(within, await_on(listening, to)).await.unwrap_or(Err(UpstreamError::Closed))?;
        defers.store(true, Relaxed);
        return Ok(());
    }
    let (mut last_event_id, mut retry, mut resumes) = (None, RESUME_AFTER, 0);
    loop {
        let (mut broken, mut refusal) = (None, None);
        loop {
            let event = match events.next().await {
                Ok(Some(event)) => event,
                Ok(None) => break,
                Err(error) => {
                    broken = Some(error);
                    continue;
                }
            };
            if let Some(ms) = event.retry_ms {
                retry = Duration::from_millis(ms).clamp(RESUME_AFTER_MIN, RESUME_AFTER_MAX);
            }
            if let Some(id) = event.id {
                last_event_id = Some(id).filter(|id| !id.is_empty());
                resumes = 0;
            }
            let Some(data) = event.data.filter(|data| !data.trim().is_empty()) else { continue };
            match parse_messages(data) {
                Ok(messages) => {
                    broken = None;
                    refusal = messages.iter().find(|message| is_nameless_error(message)).cloned();
                    if deliver(id, messages, to) {
                        events.finish();
                        return Ok(());
                    }
                    to.emptied().await;
                }
                Err(error) => broken = Some(error),
            }
        }
        if let Some(error) = broken {
            return Err(error);
        }
        if let Some(refusal) = refusal {
            let error = UpstreamError::Protocol { why: "no answer to the request" };
            return settle(wire, (id, call), StatusCode::OK, vec![refusal], error, to).await;
        }
        let Some(last) = last_event_id.as_deref().filter(|_| resumes < RESUMES_MAX) else {
            return Err(UpstreamError::Closed);
        };
        resumes += 1;
        tokio::time::sleep(retry).await;
        // The upstream has accepted the request, so it is never sent again, whatever the refusal.
        call.started();
        events = Box::pin(resume(wire, last, call)).await.map_err(|_| UpstreamError::Closed)?;
    }
}

async fn resume(wire: &Wire, last_event_id: &str, call: &SendState) -> Result<SseBody, UpstreamError> {
    Retry::for_work(&wire.config)
        .run(&wire.session_lost, || wire.events(Some(last_event_id), Some(call)))
        .await
}

fn is_answer(message: &Message, id: u64) -> bool {
    matches!(&message.kind, Kind::Response { id: Some(known) } if number_of(&known.raw) == Some(id))
}

/// Whether the message is an error without an id of the gateway. In the response to a POST it refers to that POST.
fn is_nameless_error(message: &Message) -> bool {
    let is_nameless = match &message.kind {
        Kind::Response { id } => id.as_ref().is_none_or(|id| number_of(&id.raw).is_none()),
        Kind::Request { .. } | Kind::Notification { .. } => false,
    };
    is_nameless && message.object.object("error").is_some()
}

/// Forwards messages. Returns true after the answer.
fn deliver(id: u64, messages: Vec<Message>, to: &Inbox) -> bool {
    let mut answered = false;
    for message in messages {
        let inbound = match &message.kind {
            Kind::Response { .. } if is_answer(&message, id) => {
                answered = true;
                Inbound::Answer(message)
            }
            // An answer to an unknown request.
            Kind::Response { .. } => continue,
            Kind::Request { .. } | Kind::Notification { .. } => Inbound::Interim(message),
        };
        to.put(inbound);
    }
    answered
}
