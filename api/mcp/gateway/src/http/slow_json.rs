//! Keeps a slow JSON response alive with white space before its value. Some clients limit the size of an event but not
//! that of a JSON body, so a slow answer becomes an event stream only if something needs one.

use std::pin::pin;

use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::stream::{self, StreamExt as _};
use http::HeaderMap;
use only1mcp_mcp_protocol::json::Line;
use only1mcp_mcp_runtime::{Config, ms};
use tokio::time::timeout;

use crate::http::answer::Answer;
use crate::http::headers::accepts;
use crate::http::stream::unbuffered;

pub(super) const KEEP_ALIVE: Bytes = Bytes::from_static(b" ");

/// The forms of a response that a client accepts, at least one.
#[derive(Clone, Copy)]
pub(super) struct Accepted {
    pub(super) json: bool,
    pub(super) stream: bool,
}

impl Accepted {
    pub(super) fn by(headers: &HeaderMap) -> Self {
        Self {
            json: accepts(headers, &["application/json"]),
            stream: accepts(headers, &["text/event-stream"]),
        }
    }
}

/// Waits for `first`, the first message of a response, for as long as the response can stay silent. If `is_undecided` holds
/// by then, it waits one more keep-alive interval, within which the upstream may still answer with JSON.
pub(super) async fn before_keep_alive<T>(
    config: &Config,
    first: impl Future<Output = T>,
    is_undecided: impl FnOnce() -> bool,
) -> Option<T> {
    let mut first = pin!(first);
    match timeout(ms(config.stream_after_ms), &mut first).await {
        Ok(first) => Some(first),
        Err(_) if is_undecided() => timeout(ms(config.keep_alive_ms), first).await.ok(),
        Err(_) => None,
    }
}

/// Returns a response that begins now and ends with `answer`.
pub(super) fn slow_json(config: &Config, answer: impl Future<Output = Line> + Send + 'static) -> Answer {
    let keep_alive = ms(config.keep_alive_ms);
    let rest = stream::unfold(Some(answer.boxed()), move |answer| async move {
        let mut answer = answer?;
        Some(match timeout(keep_alive, &mut answer).await {
            Ok(line) => (line.pieces().collect(), None),
            Err(_) => (vec![KEEP_ALIVE], Some(answer)),
        })
    });
    let body = stream::iter([KEEP_ALIVE]).chain(rest.flat_map(stream::iter));
    unbuffered("application/json", body.map(Ok).boxed())
}
