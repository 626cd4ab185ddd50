//! The GET stream of an HTTP upstream, which carries its unsolicited messages.

use std::time::Duration;

use http::StatusCode;
use only1mcp_domain::backoff::Backoff;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use crate::json::Message;
use crate::upstream::UpstreamError;
use crate::upstream::wire::{SseBody, Wire, is_event_stream, parse_messages};

/// The wait before the stream is opened again, unless the server states one.
const RETRY_AFTER: Duration = Duration::from_millis(500);
/// The shortest wait that a server may ask for. It avoids a busy loop.
const RETRY_AFTER_MIN: Duration = Duration::from_millis(50);
/// The longest wait while the upstream cannot be reached, unless it asked for more.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(30);

/// Listens until the upstream refuses the stream. A refusal means that it offers none, and says nothing about its other
/// requests. If there was a stream before, the upstream may have lost the session, and this is checked.
/// `tried` is cancelled when the first attempt has an outcome.
pub(crate) async fn listen(wire: &Wire, unsolicited: mpsc::Sender<Message>, tried: CancellationToken) {
    let (mut last_event_id, mut has_listened) = (None::<String>, false);
    let (mut retry, mut wait) = (RETRY_AFTER, RETRY_AFTER);
    loop {
        let response = wire.get(last_event_id.as_deref(), None).await;
        tried.cancel();
        match response {
            Ok(response) if response.status() == StatusCode::OK && is_event_stream(&response) => {
                has_listened = true;
                let mut events = SseBody::new(response, wire);
                loop {
                    let event = match events.next().await {
                        Ok(Some(event)) => event,
                        Ok(None) => break,
                        Err(error) => {
                            tracing::debug!(%error, "skipped an unreadable event of an upstream");
                            continue;
                        }
                    };
                    if let Some(ms) = event.retry_ms {
                        retry = Duration::from_millis(ms).max(RETRY_AFTER_MIN);
                    }
                    wait = retry;
                    if let Some(id) = event.id {
                        last_event_id = Some(id).filter(|id| !id.is_empty());
                    }
                    let Some(data) = event.data.filter(|data| !data.trim().is_empty()) else { continue };
                    for message in parse_messages(data).unwrap_or_default() {
                        if unsolicited.send(message).await.is_err() {
                            return;
                        }
                    }
                }
            }
            Err(UpstreamError::Redirected { .. }) => return,
            Err(_) => {}
            Ok(response) if is_temporary(response.status()) => {}
            Ok(_) => {
                if has_listened && wire.refuses_ping().await {
                    wire.session_lost.cancel();
                }
                return;
            }
        }
        tokio::time::sleep(wait).await;
        wait = Backoff::new(retry, retry.max(RETRY_AFTER_MAX)).after(wait);
    }
}

/// Whether a status is temporary: a limit, or a proxy that cannot reach the upstream. It does not say whether there is
/// a stream.
fn is_temporary(status: StatusCode) -> bool {
    matches!(status.as_u16(), 408 | 429 | 502..=504)
}
