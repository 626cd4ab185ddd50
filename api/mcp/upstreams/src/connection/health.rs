//! Records how the requests on a connection end, and decides when its session moves to a new one.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};

use only1mcp_mcp_protocol::json::{RawObject, SendState};
use only1mcp_mcp_runtime::ms;
use tokio::time::timeout;

use crate::connection::state::Connection;
use crate::error::UpstreamError;
use crate::retry::Retry;

/// Consecutive timeouts after which a connection is pinged.
const PING_AFTER: u32 = 5;

#[derive(Default)]
pub(crate) struct ConnectionHealth {
    timeouts: AtomicU32,
    is_retired: AtomicBool,
}

impl Connection {
    fn is_api(&self) -> bool {
        !self.upstream.handling.openapi.is_empty()
    }

    pub fn record_answer(&self, sent: &SendState) {
        // For an HTTP API, the gateway answers lists itself and turns every status into a result.
        if self.is_api() {
            let Some(status) = sent.status() else { return };
            let error = UpstreamError::Status { status, retry_after: None };
            if error.is_outage() {
                return self.record_failure(&error);
            }
        }
        self.health.timeouts.store(0, Relaxed);
        self.replica.answered();
        self.state.succeeded();
    }

    pub fn record_failure(&self, error: &UpstreamError) {
        if error.is_outage() {
            self.replica.request_failed(error);
            // A proxy in front of a dead server may pass the health checks.
            if self.replica.keeps_failing() {
                self.leave_replica();
            }
        }
        self.state.request_failed(error);
    }

    /// A timeout may be a slow tool, so a ping decides. It finds what a health check cannot: a hung process, or a hung
    /// server behind a balancer.
    pub fn record_timeout(self: &Arc<Self>) {
        if self.replica.is_out() {
            self.replica.request_failed(&UpstreamError::TimedOut);
        }
        let is_due = self.health.timeouts.fetch_add(1, Relaxed) == PING_AFTER - 1 && !self.is_api();
        let Some(connector) = self.state.connector.get().filter(|_| is_due) else { return };
        // Longer than a health check, so that sessions survive while their whole server pauses.
        let (connection, within) = (self.clone(), ms(connector.config.failover_ms_max()));
        connector.tasks.spawn(async move {
            let is_silent =
                timeout(within, connection.ask("ping", RawObject::default().to_raw())).await.is_err();
            let has_answered = connection.health.timeouts.swap(0, Relaxed) < PING_AFTER;
            if is_silent && !has_answered && !connection.replica.is_out() {
                connection.replica.request_failed(&UpstreamError::TimedOut);
                connection.state.failed(&UpstreamError::TimedOut);
                connection.health.is_retired.fetch_or(!connection.upstream.handling.stateful, Relaxed);
            }
        });
    }

    /// Has the next request open a connection to another replica. False if there is none, or state would be lost.
    pub fn leave_replica(&self) -> bool {
        let leaves =
            !self.upstream.handling.stateful && self.state.replicas.has_alternative_to(&self.replica);
        self.health.is_retired.fetch_or(leaves, Relaxed);
        leaves
    }

    /// Whether new requests belong on another connection. Running ones continue.
    pub fn is_retired(&self) -> bool {
        let is_down =
            if self.upstream.handling.stateful { self.replica.is_gone() } else { self.replica.is_out() };
        self.health.is_retired.load(Relaxed)
            || (is_down && self.state.replicas.has_alternative_to(&self.replica))
    }

    /// Waits until the next attempt of a request that failed here is due, for a caller that reconnects.
    /// Errors: what to report, if there is no next attempt.
    pub async fn wait_to_retry(&self, retry: &mut Retry, error: UpstreamError) -> Result<(), UpstreamError> {
        if retry.wait_to_reconnect(&error).await {
            return Ok(());
        }
        Err(Box::pin(self.explain_second_loss(error)).await)
    }

    /// Returns the error of a request that was sent again in a new session. That cannot be lost already, so the
    /// upstream rejects the token itself, or uses the status for something else.
    async fn explain_second_loss(&self, error: UpstreamError) -> UpstreamError {
        if !matches!(error, UpstreamError::SessionLost { .. }) {
            return error;
        }
        if let Some(bearer) = self.wire.as_ref().and_then(|wire| wire.bearer.as_ref())
            && let Err(rejected) = bearer.report_rejection().await
        {
            return rejected;
        }
        self.state.profile.misreports_lost_sessions.store(true, Relaxed);
        error.without_session_loss()
    }
}
