//! The GET stream of an HTTP upstream, which carries its unsolicited messages.

use std::time::Duration;

use only1mcp_mcp_protocol::json::{Kind, Message};
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::error::UpstreamError;
use crate::exchange::{PendingExchanges, parse_messages, report_gap, route};
use crate::http::wire::Wire;
use crate::retry::Retry;

/// The wait before the stream is opened again, unless the server states one.
const REOPEN_AFTER: Duration = Duration::from_millis(500);
/// After this many internal errors, a server that has never opened the stream is taken to offer none.
const INTERNAL_ERRORS_MAX: u32 = 3;

/// Listens until the session is lost. If the upstream refuses the first stream, it offers none, which says nothing about
/// its other requests. `tried` is cancelled when the first attempt has an outcome.
pub(crate) async fn listen(wire: &Wire, unsolicited: mpsc::Sender<Message>, tried: CancellationToken) {
    let (mut last_event_id, mut has_listened, mut internal_errors) = (None::<String>, false, 0);
    let (mut retry, mut reopen_after, mut has_gap) = (Retry::endless(), REOPEN_AFTER, false);
    loop {
        let opened = wire.events(last_event_id.as_deref(), None).await;
        let pending = PendingExchanges::default();
        if opened.is_ok() {
            *wire.listening.lock() = Some(pending.clone());
        }
        tried.cancel();
        let mut events = match opened {
            Ok(events) => events,
            Err(error) => {
                internal_errors += u32::from(error.is_internal() && !has_listened);
                // An outage before the first stream may have ended the session too.
                let may_be_lost = (has_listened || has_gap) && (!error.is_transient() || error.is_internal());
                if may_be_lost && wire.fails_check().await {
                    return;
                }
                if !has_listened && (!error.is_transient() || internal_errors == INTERNAL_ERRORS_MAX) {
                    return;
                }
                // The session lives, so the upstream may have refused to resume.
                last_event_id.take_if(|_| !error.is_transient());
                has_gap = true;
                retry.pause(error.retry_after().max(reopen_after)).await;
                continue;
            }
        };
        has_listened = true;
        if std::mem::take(&mut has_gap) && last_event_id.is_none() {
            report_gap(&unsolicited, None).await;
        }
        let opened_at = Instant::now();
        loop {
            let event = match events.next().await {
                Ok(Some(event)) => event,
                Ok(None) => break,
                Err(error) => {
                    tracing::debug!(%error, "skipped an unreadable event of an upstream");
                    continue;
                }
            };
            reopen_after = event.retry_ms.map_or(reopen_after, Duration::from_millis);
            if let Some(id) = event.id {
                retry.reset();
                last_event_id = Some(id).filter(|id| !id.is_empty());
            }
            let Some(data) = event.data.filter(|data| !data.trim().is_empty()) else { continue };
            for message in parse_messages(data).unwrap_or_default() {
                if matches!(message.kind, Kind::Response { .. }) {
                    route(message, &pending, &unsolicited);
                } else if unsolicited.send(message).await.is_err() {
                    return;
                }
            }
        }
        pending.end(&UpstreamError::Closed);
        retry.reset_if_lasted(opened_at);
        has_gap = !retry.is_flapping();
        retry.pause(reopen_after).await;
    }
}
