//! An upstream over HTTP+SSE (2024-11-05): all that it sends comes on one event stream, whose end is that of its session.

use std::sync::Arc;

use http::{HeaderMap, StatusCode};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::json::{Line, RawObject};
use crate::upstream::exchange::{Pending, route};
use crate::upstream::http::NOTIFY_WITHIN;
use crate::upstream::link::Surroundings;
use crate::upstream::wire::{Events, Wire, is_event_stream, parse_messages, status_error};
use crate::upstream::{Exchange, UpstreamError};

#[derive(Clone)]
pub(super) struct SseLink {
    endpoint: Arc<Wire>,
    pending: Pending,
    closed: CancellationToken,
}

impl SseLink {
    /// `None` if the upstream does not speak this way.
    pub(super) async fn open(wire: &Wire, around: &Surroundings) -> Option<Result<Self, UpstreamError>> {
        let response = wire
            .get(None)
            .await
            .ok()
            .filter(|response| response.status().is_success() && is_event_stream(response))?;
        let mut events = Events::new(response, wire.message_bytes_max);
        let endpoint = wire.to_endpoint(events.endpoint().await?.trim());
        Some(endpoint.map(|endpoint| {
            let pending = Pending::default();
            around.tasks.spawn(read(events, pending.clone(), around.clone()));
            Self { endpoint: Arc::new(endpoint), pending, closed: around.closed.clone() }
        }))
    }

    pub(super) fn exchange(&self, id: u64, line: Line, headers: HeaderMap) -> Exchange {
        let (mut exchange, link) = (self.pending.enter(id), self.clone());
        Exchange::of(|to| async move {
            // Some servers answer the POST only when the request is done.
            tokio::select! {
                biased;
                answer = exchange.pass_on(&to) => answer,
                Err(error) = link.post(line, headers) => Err(error),
            }
        })
    }

    pub(super) async fn send(&self, object: &RawObject) -> Result<(), UpstreamError> {
        timeout(NOTIFY_WITHIN, self.post(object.to_line(), HeaderMap::new()))
            .await
            .unwrap_or(Err(UpstreamError::TimedOut))
    }

    async fn post(&self, line: Line, headers: HeaderMap) -> Result<(), UpstreamError> {
        let response = self.endpoint.post_with(line, headers).await?;
        // The stream of a server that was restarted may still look open.
        if response.status() == StatusCode::NOT_FOUND {
            self.closed.cancel();
            return Err(UpstreamError::SessionLost { status: response.status().as_u16() });
        }
        if response.status().is_success() { Ok(()) } else { Err(status_error(&response)) }
    }
}

async fn read(mut events: Events, pending: Pending, around: Surroundings) {
    let end = loop {
        match around.closed.run_until_cancelled(events.next()).await {
            Some(Ok(Some(event))) => {
                for message in event.data.and_then(|data| parse_messages(data).ok()).unwrap_or_default() {
                    route(message, &pending, &around.unsolicited);
                }
            }
            // Nobody knows whose answer it was.
            Some(Err(too_large)) => break too_large,
            Some(Ok(None)) | None => break UpstreamError::Closed,
        }
    };
    around.closed.cancel();
    pending.end(&end);
}
