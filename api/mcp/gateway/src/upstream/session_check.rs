//! Checks whether an upstream has lost the session of a request or refuses only that request. Servers use the same
//! statuses for both. Where the specification leaves it open, the gateway sends a `ping`: a session that still answers
//! it is not lost.

use std::sync::atomic::Ordering;
use std::time::Duration;

use http::StatusCode;
use serde_json::value::RawValue;

use crate::json::{RawObject, request, string};
use crate::upstream::wire::{Wire, is_event_stream, is_json};

/// The longest wait for an answer. Without one, the session is not taken for lost.
const CHECK_WITHIN: Duration = Duration::from_secs(3);
const METHOD_NOT_FOUND: &str = "-32601";

impl Wire {
    /// Whether an answer with `status` means that the session is lost. `is_answered` says that the refusal is a
    /// JSON-RPC answer to the request itself.
    pub(super) async fn has_lost_session(&self, status: StatusCode, is_answered: bool) -> bool {
        if self.session.get().is_none() || !may_mean_loss(status) {
            return false;
        }
        // The specification's status for a lost session. It is trusted until this upstream turns out to use it for
        // something else.
        if status == StatusCode::NOT_FOUND && !is_answered && !self.state.misreports_lost_sessions() {
            return true;
        }
        self.refuses_ping().await
    }

    pub(super) async fn refuses_ping(&self) -> bool {
        if self.session.get().is_none() {
            return false;
        }
        let id = string(&format!("session-check-{}", self.checks.fetch_add(1, Ordering::Relaxed)));
        let ping = request(id, "ping", RawObject::default().to_raw());
        let Ok(Ok(response)) = tokio::time::timeout(CHECK_WITHIN, self.post(ping.to_line())).await else {
            return false;
        };
        let status = response.status();
        if is_event_stream(&response) || !(status.is_success() || may_mean_loss(status)) {
            return false;
        }
        let messages = if is_json(&response) {
            tokio::time::timeout(CHECK_WITHIN, self.messages(response)).await.ok().and_then(Result::ok)
        } else {
            None
        };
        let errors = messages.iter().flatten().filter_map(|message| message.object.object("error"));
        let codes: Vec<String> =
            errors.filter_map(|error| error.get("code").map(RawValue::get).map(str::to_owned)).collect();
        // A server that does not support `ping` has looked up the session before it said so.
        let knows_session = codes.iter().any(|code| code == METHOD_NOT_FOUND);
        !knows_session && (!status.is_success() || !codes.is_empty())
    }
}

/// Whether `status` can mean a lost session. Temporary limits, unreachable servers behind proxies, and redirects
/// cannot.
fn may_mean_loss(status: StatusCode) -> bool {
    let is_temporary = matches!(
        status,
        StatusCode::REQUEST_TIMEOUT | StatusCode::PAYLOAD_TOO_LARGE | StatusCode::TOO_MANY_REQUESTS
    );
    status == StatusCode::OK
        || status == StatusCode::INTERNAL_SERVER_ERROR
        || (status.is_client_error() && !is_temporary)
}
