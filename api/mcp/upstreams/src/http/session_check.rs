//! Checks whether the result of a handshake still holds, or the upstream has lost the session or changed its protocol
//! version. Servers report that with the same statuses as a bad request. Where the specification leaves it open, the
//! gateway sends a request that cannot be bad: if that is answered, nothing is lost.

use std::sync::atomic::Ordering;
use std::time::Duration;

use http::{HeaderMap, StatusCode};
use only1mcp_mcp_protocol::json::{RawObject, code, request, string};

use crate::error::UpstreamError;
use crate::exchange::error_code;
use crate::http::wire::{Wire, is_event_stream, is_json};

/// The longest wait for an answer. Without one, the session is not taken for lost.
const CHECK_WITHIN: Duration = Duration::from_secs(3);
const PING: &str = "ping";

/// The request that checks a session.
pub(crate) struct Check {
    pub(crate) method: &'static str,
    pub(crate) params: RawObject,
    pub(crate) headers: HeaderMap,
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
            && !self.profile.misreports_lost_sessions.load(Ordering::Relaxed)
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
