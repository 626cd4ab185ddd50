//! An upstream over Streamable HTTP: every request is a POST of its own, answered by JSON or by an event stream.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use http::HeaderMap;
use only1mcp_mcp_protocol::json::{Line, Message, RawObject};
use tokio::sync::mpsc;
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};
use tokio_util::task::TaskTracker;

use crate::error::UpstreamError;
use crate::exchange::{Exchange, Inbound, Inbox, NOTIFY_WITHIN};
use crate::http::listen::listen;
use crate::http::post::post;
use crate::http::session_check::Check;
use crate::http::wire::{Wire, status_error};

/// The longest time for notifying the upstream of the session's end.
const DELETE_WITHIN: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub(crate) struct HttpLink {
    pub(crate) wire: Arc<Wire>,
    tasks: TaskTracker,
    closed: CancellationToken,
}

impl HttpLink {
    pub(crate) fn new(wire: Wire, tasks: TaskTracker, closed: CancellationToken) -> Self {
        Self { wire: Arc::new(wire), tasks, closed }
    }

    pub(crate) fn exchange(&self, id: u64, body: Line, headers: HeaderMap) -> Exchange {
        let inbox = Arc::<Inbox>::default();
        let (wire, closed, to) = (self.wire.clone(), self.closed.clone(), inbox.clone());
        let post = async move {
            if closed.is_cancelled() {
                return to.put(Inbound::Failed(UpstreamError::Closed));
            }
            let end = tokio::select! {
                // An answer that has arrived counts, even if the link was closed meanwhile.
                biased;
                end = post(&wire, id, body, headers, &to) => end,
                () = closed.cancelled() => Err(UpstreamError::Closed),
            };
            if let Err(error) = end {
                to.put(Inbound::Failed(error));
            }
        };
        Exchange::Posted { post: post.boxed().fuse(), inbox }
    }

    /// Sends a notification or an answer, for which no message comes back.
    pub(crate) async fn send(&self, object: &RawObject) -> Result<(), UpstreamError> {
        let sent = tokio::time::timeout(NOTIFY_WITHIN, self.wire.post(object.to_line())).await;
        let response = sent.map_err(|_| UpstreamError::TimedOut)??;
        let status = response.status();
        if status.is_success() {
            return Ok(());
        }
        if self.wire.has_lost_session(status, false).await {
            return Err(UpstreamError::SessionLost { status: status.as_u16() });
        }
        Err(status_error(&response))
    }

    /// Sets the agreed protocol version, which every further request states.
    pub(crate) fn set_version(&self, version: &str) {
        if let Ok(value) = http::HeaderValue::from_str(version) {
            let _ = self.wire.version.set(value);
        }
        self.wire.check.get_or_init(Check::ping);
    }

    /// Reads the upstream's unsolicited messages in the background, and ends its session when the connection closes.
    /// The future resolves when the upstream has opened or refused the stream, or the connection closes.
    pub(crate) fn listen_in_background(
        &self,
        unsolicited: mpsc::Sender<Message>,
    ) -> WaitForCancellationFutureOwned {
        let (wire, closed, tried) = (self.wire.clone(), self.closed.clone(), self.closed.child_token());
        let outcome = tried.clone().cancelled_owned();
        self.tasks.spawn(async move {
            tokio::select! {
                () = listen(&wire, unsolicited, tried) => closed.cancelled().await,
                () = closed.cancelled() => {}
            }
            let is_kept = wire.keeps_session.load(std::sync::atomic::Ordering::Relaxed);
            if wire.session.get().is_some() && !is_kept && !wire.session_lost.is_cancelled() {
                let _ = tokio::time::timeout(DELETE_WITHIN, wire.send_empty(http::Method::DELETE)).await;
            }
        });
        outcome
    }
}
