//! Checks whether the result of a handshake still holds, or the upstream has lost the session or changed its protocol
//! version. Servers report that with the same statuses as a bad request. Where the specification leaves it open, the
//! gateway sends a request that cannot be bad: if that is answered, nothing is lost.

use std::sync::atomic::Ordering;
use std::time::Duration;

use http::{HeaderMap, StatusCode};

use crate::json::{Message, RawObject, code, request, string};
use crate::upstream::handshake::result_of;
use crate::upstream::wire::{Wire, is_event_stream, is_json};
use crate::upstream::{Connection, UpstreamError};

/// The longest wait for an answer. Without one, the session is not taken for lost.
const CHECK_WITHIN: Duration = Duration::from_secs(3);
const PING: &str = "ping";

/// The request that checks a session.
pub(super) struct Check {
    pub(super) method: &'static str,
    pub(super) params: RawObject,
    pub(super) headers: HeaderMap,
}

impl Check {
    pub(super) fn ping() -> Self {
        Self { method: PING, params: RawObject::default(), headers: HeaderMap::new() }
    }
}

impl Wire {
    /// Whether a response with `status` means that a new handshake is needed, which it records. `is_answered` says that
    /// the refusal is a JSON-RPC answer to the request itself.
    pub(super) async fn has_lost_session(&self, status: StatusCode, is_answered: bool) -> bool {
        // The specification's status for a lost session. It is trusted until this upstream turns out to use it for
        // something else.
        if status == StatusCode::NOT_FOUND
            && self.session.get().is_some()
            && !is_answered
            && !self.state.misreports_lost_sessions.load(Ordering::Relaxed)
        {
            self.session_lost.cancel();
            return true;
        }
        self.may_mean_loss(status) && self.fails_check().await
    }

    /// Whether the upstream refuses the [`Check`], which it records.
    pub(super) async fn fails_check(&self) -> bool {
        let Some(check) = self.check.get() else { return false };
        let fails = tokio::time::timeout(CHECK_WITHIN, self.is_refused(check)).await.unwrap_or(false);
        if fails {
            self.session_lost.cancel();
        }
        fails
    }

    async fn is_refused(&self, Check { method, params, headers }: &Check) -> bool {
        let id = string(&format!("session-check-{}", self.checks.fetch_add(1, Ordering::Relaxed)));
        let line = request(id, method, params.to_raw()).to_line();
        let response = match self.post_with(line, headers.clone()).await {
            Ok(response) => response,
            Err(error) => return matches!(error, UpstreamError::SessionLost { .. }),
        };
        let status = response.status();
        if is_event_stream(&response) || !(status.is_success() || self.may_mean_loss(status)) {
            return false;
        }
        let messages = if is_json(&response) { self.messages(response).await.ok() } else { None };
        match messages.iter().flatten().find_map(error_code) {
            // A server that does not support `ping` has looked up the session before it said so.
            Some(code::METHOD_NOT_FOUND) => *method != PING,
            code => code.is_some() || !status.is_success(),
        }
    }

    /// Temporary limits, unreachable servers behind proxies, and redirects say nothing about a session. Without one, only
    /// the version can have changed.
    fn may_mean_loss(&self, status: StatusCode) -> bool {
        match status.as_u16() {
            400 | 404..=406 => true,
            408 | 413 | 429 => false,
            200 | 401..=500 => self.session.get().is_some(),
            _ => false,
        }
    }
}

pub(super) fn error_code(message: &Message) -> Option<i64> {
    match result_of(message) {
        Err(UpstreamError::Refused { code, .. }) => Some(code),
        _ => None,
    }
}

impl Connection {
    /// Returns the error of a request that was sent again in a new session. That cannot be lost already, so the
    /// upstream rejects the token itself, or uses the status for something else.
    pub(super) async fn explain_second_loss(&self, error: UpstreamError) -> UpstreamError {
        if !matches!(error, UpstreamError::SessionLost { .. }) {
            return error;
        }
        if let Some(bearer) = self.wire.as_ref().and_then(|wire| wire.bearer.as_ref())
            && let Err(rejected) = bearer.report_rejection().await
        {
            return rejected;
        }
        self.state.misreports_lost_sessions.store(true, Ordering::Relaxed);
        error.without_session_loss()
    }
}
