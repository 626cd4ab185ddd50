//! Writes event streams to clients.

use std::sync::Arc;

use axum::body::Body;
use bytes::Bytes;
use futures_util::stream::{self, BoxStream, StreamExt as _};
use http::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderName, HeaderValue};
use http::{Response, StatusCode};
use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_sessions::{Event, EventReader};
use tokio::time::timeout;

use crate::http::Frontend;
use crate::http::answer::Answer;
use crate::ports::CallerInfo;

const ACCEL_BUFFERING: HeaderName = HeaderName::from_static("x-accel-buffering");
const KEEP_ALIVE: Bytes = Bytes::from_static(b": keep-alive\n\n");
/// The default name of an event. The official servers state it, and some clients ignore events without it.
const EVENT_NAME: &str = "event: message\n";

/// Options for writing a stream.
pub(crate) struct StreamOptions {
    /// Whether events have ids, from which the session's home can replay them.
    pub(crate) ids: bool,
    /// Whether the stream begins with an id, so that a client can resume it before the first event.
    pub(crate) primed: bool,
    /// The caller, if its request is not the one that caused the events. Each event is then released as it is read.
    pub(crate) later_reader: Option<Arc<CallerInfo>>,
}

/// Counts an open stream until it is dropped.
struct OpenStreamGuard(Arc<Frontend>);

impl Drop for OpenStreamGuard {
    fn drop(&mut self) {
        self.0.metrics.stream_closed();
    }
}

pub(crate) type Events = BoxStream<'static, Result<Bytes, std::io::Error>>;

/// Returns the events of `reader` as they are written to the client. `ready` is an event that was already read and
/// comes first.
pub(crate) fn events(
    frontend: &Arc<Frontend>,
    reader: EventReader,
    ready: Option<Event>,
    options: &StreamOptions,
) -> Events {
    if options.ids {
        reader.make_resumable();
    }
    let first = (options.ids && options.primed).then(|| {
        Ok(Bytes::from(format!("id: {}-{}\ndata: \n\n", reader.stream(), reader.seen_before(&ready))))
    });
    let number = options.ids.then(|| reader.stream());
    let state = (reader, frontend.clone(), options.later_reader.clone());
    let rest = stream::unfold(state, |(mut reader, frontend, caller)| async move {
        let event = match &caller {
            Some(caller) => frontend.pool.deliveries.next_event(caller, &mut reader).await?,
            None => reader.next().await?,
        };
        Some((event, (reader, frontend, caller)))
    });
    stream::iter(first).chain(written(frontend, stream::iter(ready).chain(rest).boxed(), number)).boxed()
}

/// Writes events up to the last one, and comments while there are none. `number` begins their ids.
pub(super) fn written(
    frontend: &Arc<Frontend>,
    events: BoxStream<'static, Event>,
    number: Option<u64>,
) -> Events {
    frontend.metrics.stream_opened();
    let keep_alive = ms(frontend.config.keep_alive_ms);
    let pieces = stream::unfold(
        (events, false, OpenStreamGuard(frontend.clone())),
        move |(mut events, is_over, guard)| async move {
            if is_over {
                return None;
            }
            let (is_over, pieces) = match timeout(keep_alive, events.next()).await {
                Ok(event) => event.map(|event| (event.last, encode(number, event)))?,
                Err(_) => (false, vec![KEEP_ALIVE]),
            };
            Some((pieces, (events, is_over, guard)))
        },
    );
    pieces.flat_map(stream::iter).map(Ok).boxed()
}

/// Each message is a single line. One of several pieces is large, and is not copied.
fn encode(stream: Option<u64>, event: Event) -> Vec<Bytes> {
    let id = stream.map(|stream| format!("id: {stream}-{}\n", event.seq)).unwrap_or_default();
    let (before, after) = (Bytes::from([EVENT_NAME, &id, "data: "].concat()), Bytes::from_static(b"\n\n"));
    let pieces: Vec<Bytes> = [before].into_iter().chain(event.message.pieces()).chain([after]).collect();
    if let [_, _, _] = *pieces { vec![pieces.concat().into()] } else { pieces }
}

/// Returns the event of a message that cannot be resumed.
pub(super) fn event_of(message: &[u8]) -> Bytes {
    [EVENT_NAME.as_bytes(), b"data: ", message, b"\n\n"].concat().into()
}

pub(crate) fn streamed(events: Events) -> Answer {
    unbuffered("text/event-stream", events)
}

/// Returns a response whose body reaches the client as it is written.
pub(super) fn unbuffered(content_type: &'static str, events: Events) -> Answer {
    let mut answer = Response::new(Body::from_stream(events));
    *answer.status_mut() = StatusCode::OK;
    let headers = answer.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache, no-transform"));
    // Tells proxies not to buffer the stream.
    headers.insert(ACCEL_BUFFERING, HeaderValue::from_static("no"));
    answer
}

/// Turns a message in JSON into a stream of one event, for a client that accepts nothing else.
pub(crate) fn as_stream(mut answer: Answer) -> Answer {
    if answer.status() != StatusCode::OK
        || answer.headers().get(CONTENT_TYPE).is_none_or(|kind| kind != "application/json")
    {
        return answer;
    }
    answer.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/event-stream"));
    let text = |text: &'static str| stream::iter([Ok(Bytes::from(text))]);
    answer.map(|body| {
        let start = text(EVENT_NAME).chain(text("data: "));
        Body::from_stream(start.chain(body.into_data_stream()).chain(text("\n\n")))
    })
}

/// Returns the stream and sequence number of an event id.
pub(crate) fn parse_event_id(text: &str) -> Option<(u64, u64)> {
    let (stream, seq) = text.split_once('-')?;
    Some((stream.parse().ok()?, seq.parse().ok()?))
}
