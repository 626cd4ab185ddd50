//! The faults, and the points of a session at which they are injected.

use std::time::Duration;

use serde_json::Value;

use super::server::{OLDER, SESSIONLESS, SESSIONS};

/// Begins the label of a pause in which the client sends nothing.
pub const IDLE: &str = "idle";
pub const LONG: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Transport {
    Http,
    /// HTTP without session ids, notifications or questions. All clients share one connection.
    Stateless,
    /// HTTP with the token of a login. A session accepts only the token that opened it.
    Login,
    Sse,
    Stdio,
}

/// How an upstream is reached, and the newest protocol version that it speaks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Dialect {
    pub transport: Transport,
    pub version: &'static str,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    Status(u16),
    /// 503 with `Retry-After`.
    RetryAfter,
    /// The connection is closed before the response begins.
    Closed,
    /// The connection is closed in the middle of the response.
    Cut,
    /// An event stream ends cleanly, but too early.
    Ended,
    InternalError,
    /// Afterwards, unknown sessions get this status.
    Restart(u16),
    OtherEra,
    OlderVersion,
    /// A restart that takes longer than any request may wait.
    Outage,
    /// Every request gets 503 for as long, but sessions and open streams survive.
    Overload,
    /// A restart after which subscriptions to the resource are refused for good.
    ResourceGone,
    TokenExpired,
    /// The upstream also ends the streams of the expired token.
    TokenAndStreamsExpired,
    /// Renewed tokens are rejected too, until the person logs in again.
    LoginRevoked,
    /// The token expires, and there is no refresh token.
    LoginExpired,
}

/// The `occurrence`th message with a label, counted from 1.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Point {
    pub label: String,
    pub occurrence: usize,
}

impl Fault {
    pub const ALL: [Self; 20] = [
        Self::Status(503),
        Self::Status(500),
        Self::Status(502),
        Self::Status(429),
        Self::RetryAfter,
        Self::Closed,
        Self::Cut,
        Self::Ended,
        Self::InternalError,
        Self::Restart(404),
        Self::Restart(400),
        Self::OtherEra,
        Self::OlderVersion,
        Self::Outage,
        Self::Overload,
        Self::ResourceGone,
        Self::TokenExpired,
        Self::TokenAndStreamsExpired,
        Self::LoginRevoked,
        Self::LoginExpired,
    ];

    pub fn can_happen(self, dialect: Dialect, point: &Point) -> bool {
        let is_http = dialect.transport == Transport::Http;
        let has_http = dialect.transport != Transport::Stdio;
        let is_stream = point.is_any(&[IDLE, "GET"]);
        let is_request = !is_stream && !point.is_any(&["notifications/", "response", "DELETE"]);
        let has_login = dialect.transport == Transport::Login;
        match self {
            // A session that rejects the renewed token within its handshake is a new one, so that ends the login.
            Self::TokenExpired | Self::TokenAndStreamsExpired => {
                has_login && point.label != "notifications/initialized"
            }
            Self::LoginRevoked | Self::LoginExpired => has_login && point.is_any(&[IDLE]),
            _ if has_login => false,
            Self::OtherEra | Self::Restart(404) => true,
            Self::OlderVersion => dialect.version == SESSIONS,
            // It would meet the other faults as any HTTP upstream does.
            _ if dialect.transport == Transport::Stateless => false,
            Self::Status(_) | Self::RetryAfter | Self::Closed => has_http && !point.is_any(&[IDLE]),
            Self::Cut | Self::Ended => (has_http && is_stream) || (is_http && is_request),
            Self::InternalError => is_request,
            Self::Restart(_) => has_http && dialect.version == SESSIONS,
            Self::Outage | Self::Overload => {
                has_http && (is_stream || point.is_any(&["tasks/", "resources/sub", "subscriptions/"]))
            }
            Self::ResourceGone => point.label == "idle before an update",
        }
    }

    /// Returns how long the upstream refuses connections, if it restarts.
    pub fn downtime(self) -> Option<Duration> {
        match self {
            Self::Restart(_) | Self::OtherEra | Self::OlderVersion | Self::ResourceGone => {
                Some(Duration::from_millis(300))
            }
            Self::Outage => Some(LONG),
            _ => None,
        }
    }

    pub fn dialect_after(self, before: Dialect) -> Dialect {
        let transport = if before.transport == Transport::Sse { Transport::Http } else { before.transport };
        match self {
            Self::OtherEra if before.version == SESSIONLESS => Dialect { transport, version: SESSIONS },
            Self::OtherEra => Dialect { transport, version: SESSIONLESS },
            Self::OlderVersion => Dialect { version: OLDER, ..before },
            _ => before,
        }
    }

    /// Whether the gateway may give up.
    pub fn is_long(self) -> bool {
        matches!(self, Self::Outage | Self::Overload)
    }

    pub fn concerns_token(self) -> bool {
        matches!(
            self,
            Self::TokenExpired | Self::TokenAndStreamsExpired | Self::LoginRevoked | Self::LoginExpired
        )
    }

    /// Whether the upstream says that it did not take the request.
    pub fn is_refusal(self) -> bool {
        matches!(self, Self::Status(429 | 503) | Self::RetryAfter)
    }
}

impl Point {
    pub fn is_safe_to_repeat(&self) -> bool {
        !self.is_any(&["tools/call", "resources/read", "prompts/get", "completion/", "response"])
    }

    /// Whether a new connection waits for the upstream's answer to the message before it carries a request.
    pub fn is_awaited(&self, transport: Transport) -> bool {
        self.label != "subscriptions/listen"
            && (transport != Transport::Stdio || !self.is_any(&["notifications/"]))
    }

    /// Health checks keep their interval during an outage.
    pub fn may_be_health_check(&self) -> bool {
        self.is_any(&["ping", "server/discover"])
    }

    fn is_any(&self, prefixes: &[&str]) -> bool {
        prefixes.iter().any(|prefix| self.label.starts_with(prefix))
    }
}

/// Names a message by what stays the same from run to run.
pub fn label(message: &Value) -> String {
    let (method, params) = (message["method"].as_str().unwrap_or("response"), &message["params"]);
    let details = [
        params["name"].as_str(),
        params["cursor"].as_str(),
        params.get("inputResponses").map(|_| "with input"),
        params["notifications"].get("resourceSubscriptions").map(|_| "to a resource"),
    ];
    std::iter::once(method).chain(details.into_iter().flatten()).collect::<Vec<_>>().join(" ")
}
