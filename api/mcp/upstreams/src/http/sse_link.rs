//! An upstream over HTTP+SSE (2024-11-05): all that it sends comes on one event stream, whose end is that of its session.

use std::sync::Arc;

use http::{HeaderMap, StatusCode};
use only1mcp_mcp_protocol::json::{Line, RawObject, SendState};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::error::UpstreamError;
use crate::exchange::{Exchange, LinkContext, NOTIFY_WITHIN, PendingExchanges, parse_messages, route};
use crate::http::post::read_explanation;
use crate::http::wire::{SseBody, Wire, status_error};

#[derive(Clone)]
pub(crate) struct SseLink {
    endpoint: Arc<Wire>,
    pending: PendingExchanges,
    closed: CancellationToken,
}

impl SseLink {
    /// `None` if the upstream does not support this transport.
    pub(crate) async fn open(wire: &Wire, link_context: &LinkContext) -> Option<Result<Self, UpstreamError>> {
        let mut events = match wire.events(None, Some(&SendState::default())).await {
            Ok(events) => events,
            Err(error) => return (error.is_transient() || !error.depends_on_replica()).then_some(Err(error)),
        };
        let Some(endpoint) = events.endpoint().await else { return Some(Err(UpstreamError::Closed)) };
        let endpoint = wire.to_endpoint(endpoint.trim());
        Some(endpoint.map(|endpoint| {
            let pending = PendingExchanges::default();
            link_context.tasks.spawn(read(events, pending.clone(), link_context.clone()));
            Self { endpoint: Arc::new(endpoint), pending, closed: link_context.closed.clone() }
        }))
    }

    pub(crate) fn exchange(&self, id: u64, line: Line, headers: HeaderMap) -> Exchange {
        let (mut exchange, link) = (self.pending.enter(id), self.clone());
        Exchange::of(|to| async move {
            // Some servers answer the POST only when the request is done.
            tokio::select! {
                biased;
                answer = exchange.relay_until_answer(&to) => answer,
                Err(error) = link.post(line, headers) => Err(error),
            }
        })
    }

    pub(crate) async fn send(&self, object: &RawObject) -> Result<(), UpstreamError> {
        timeout(NOTIFY_WITHIN, self.post(object.to_line(), HeaderMap::new()))
            .await
            .unwrap_or(Err(UpstreamError::TimedOut))
    }

    async fn post(&self, line: Line, headers: HeaderMap) -> Result<(), UpstreamError> {
        let state = line.send_state.clone();
        let response = self.endpoint.post_with(line, headers).await?;
        // The stream of a server that was restarted may still look open.
        if response.status() == StatusCode::NOT_FOUND {
            self.closed.cancel();
            return Err(UpstreamError::SessionLost { status: response.status().as_u16() });
        }
        let result = if response.status().is_success() { Ok(()) } else { Err(status_error(&response)) };
        read_explanation(response, &state).await;
        result
    }
}

async fn read(mut events: SseBody, pending: PendingExchanges, link_context: LinkContext) {
    let end = loop {
        match link_context.closed.run_until_cancelled(events.next()).await {
            Some(Ok(Some(event))) => {
                for message in event.data.and_then(|data| parse_messages(data).ok()).unwrap_or_default() {
                    route(message, &pending, &link_context.unsolicited);
                }
            }
            // Nobody knows whose answer it was.
            Some(Err(too_large)) => break too_large,
            Some(Ok(None)) | None => break UpstreamError::Closed,
        }
    };
    link_context.closed.cancel();
    pending.end(&end);
}
