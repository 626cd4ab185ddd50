//! Errors between the gateway and an upstream.

use std::time::Duration;

use only1mcp_mcp_protocol::json::code;
use only1mcp_mcp_runtime::ms;
use only1mcp_outbound::Cause;

/// The longest delay that an upstream may ask for.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(30);

/// An error of an upstream. Its text is for callers and operators. It names what failed, but never a header, a body or
/// an address.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum UpstreamError {
    #[error("cannot be reached ({why})")]
    Connect { why: &'static str },
    #[error("cannot be reached ({0})")]
    Transport(only1mcp_outbound::OutboundError),
    /// `stderr` is what the process wrote to its standard error before the handshake. Only operators see it. `None` if
    /// the process was never started.
    #[error("cannot be reached ({why})")]
    Program { why: String, stderr: Option<String> },
    #[error("failed before; retrying in {retry_ms} ms: {last}")]
    BackingOff { retry_ms: u64, last: String },
    #[error("is unavailable, so the request was not sent: it {cause}")]
    Unavailable { cause: String },
    #[error("fails its health check")]
    TakenOut,
    #[error("is still starting; its lists are announced once it is ready")]
    Starting,
    #[error("answered HTTP {status}")]
    Status { status: u16, retry_after: Option<Duration> },
    #[error("{why}")]
    Redirected { why: &'static str },
    #[error("broke the protocol ({why})")]
    Protocol { why: &'static str },
    #[error("broke the protocol (answered a request with {kind}, which is neither JSON nor an event stream)")]
    NotMcp { kind: String },
    #[error("sent more than {bytes_max} bytes in one message")]
    TooLarge { bytes_max: usize },
    #[error("closed the connection")]
    Closed,
    #[error("closed the connection ({how})")]
    Ended { how: String },
    #[error("was changed, reset or deleted during the call, or one of its secrets was")]
    Superseded,
    #[error("ended its session (HTTP {status})")]
    SessionLost { status: u16 },
    #[error("has lost the state of this session; reconnect to start a new one")]
    StateLost,
    #[error("keeps your data on node {node}, which is not available; try again later, or ask an operator")]
    HomeUnavailable { node: String },
    #[error(
        "has lost your data on node {node}; an operator can let you start again with `ctl upstream reset --principal`"
    )]
    HomeLost { node: String },
    #[error("needs your login")]
    LoginRequired { url: String },
    #[error("cannot be used: {why}")]
    NoSecret { why: String },
    #[error("has no token: {why}")]
    NoToken { why: String },
    #[error("has no usable OpenAPI document: {why}")]
    Document { why: String },
    #[error("needs input that the client did not give")]
    NoInput,
    #[error("has reached the limit of subscriptions for this session; end one first")]
    TooManySubscriptions,
    #[error("needs a connection for each session, and this request belongs to no session")]
    NoSession,
    #[error("did not answer in time")]
    TimedOut,
    #[error("speaks protocol version {version:?} only")]
    Version { version: String },
    #[error("refused ({code}): {message}")]
    Refused { code: i64, message: String },
}

impl UpstreamError {
    /// Whether this error of one request means that the upstream cannot be reached. All other errors concern only that
    /// request.
    pub fn is_outage(&self) -> bool {
        match self {
            Self::Connect { .. } | Self::Program { .. } | Self::Closed | Self::Ended { .. } => true,
            Self::Transport(_) | Self::TakenOut => true,
            // Proxies answer so for a server that they cannot reach.
            Self::Status { status, .. } => matches!(status, 502..=504),
            Self::BackingOff { .. }
            | Self::Starting
            | Self::Superseded
            | Self::Unavailable { .. }
            | Self::Redirected { .. }
            | Self::Protocol { .. }
            | Self::NotMcp { .. }
            | Self::TooLarge { .. }
            | Self::SessionLost { .. }
            | Self::StateLost
            | Self::HomeUnavailable { .. }
            | Self::HomeLost { .. }
            | Self::LoginRequired { .. }
            | Self::NoSecret { .. }
            | Self::NoToken { .. }
            | Self::Document { .. }
            | Self::NoInput
            | Self::TooManySubscriptions
            | Self::NoSession
            | Self::TimedOut
            | Self::Version { .. }
            | Self::Refused { .. } => false,
        }
    }

    /// Whether a handshake that failed with this error might succeed at another replica.
    pub fn depends_on_replica(&self) -> bool {
        !self.concerns_one_caller() && !matches!(self, Self::NoToken { .. })
    }

    /// Whether other callers would not get this error, so that it says nothing about the upstream's health.
    pub fn concerns_one_caller(&self) -> bool {
        matches!(self, Self::LoginRequired { .. } | Self::HomeUnavailable { .. } | Self::HomeLost { .. })
    }

    /// Returns the text with the details that only operators may see.
    pub fn detailed(&self) -> String {
        match self {
            Self::Program { why, stderr: Some(stderr) } if stderr.is_empty() => {
                format!("cannot be reached ({why} and printed nothing)")
            }
            Self::Program { why, stderr: Some(stderr) } => {
                format!("cannot be reached ({why}; it printed: {stderr})")
            }
            other => other.to_string(),
        }
    }

    /// Turns a lost session into a plain HTTP status. A session that has only just begun cannot be lost, so the status
    /// means something else.
    pub(crate) fn without_session_loss(self) -> Self {
        match self {
            Self::SessionLost { status } => Self::Status { status, retry_after: None },
            other => other,
        }
    }

    /// Whether the same request may succeed later.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Transport(error) => {
                use Cause::{Broken, NoConnection, ProxyFailed, ProxyUnreachable, Refused, Unresolved};
                error.is_timeout()
                    || matches!(
                        error.cause(),
                        Unresolved
                            | Refused
                            | NoConnection(_)
                            | Broken
                            | ProxyUnreachable(_)
                            | ProxyFailed(_)
                    )
            }
            Self::Status { status: 408 | 429 | 520..=530, .. } | Self::TimedOut | Self::BackingOff { .. } => {
                true
            }
            _ => self.is_outage() || self.is_internal(),
        }
    }

    /// Whether a running server has failed. That is often permanent, so a waiting client gets only one retry.
    pub(crate) fn is_internal(&self) -> bool {
        matches!(
            self,
            Self::Status { status: 500, .. }
                | Self::Refused { code: code::UPSTREAM, .. }
                | Self::Program { .. }
                | Self::NoToken { .. }
        )
    }

    /// Whether the upstream has said that it does not know what the request is about.
    pub(crate) fn is_final(&self) -> bool {
        match self {
            Self::Refused { code, .. } => {
                [code::INVALID_PARAMS, code::METHOD_NOT_FOUND, code::RESOURCE_NOT_FOUND].contains(code)
            }
            Self::Status { status, .. } => matches!(status, 400 | 404 | 405 | 410),
            Self::SessionLost { .. } | Self::TooLarge { .. } => true,
            other => other.concerns_one_caller(),
        }
    }

    /// Returns it as the error of a poll. Only a JSON-RPC answer says that a task is gone: during a deployment, a proxy
    /// or another version may answer with any status.
    pub(crate) fn of_poll(self) -> Self {
        match self {
            Self::Status { .. } | Self::SessionLost { .. } if self.is_final() => Self::Closed,
            other => other,
        }
    }

    /// Returns the delay that the upstream has asked for, or zero.
    pub fn retry_after(&self) -> Duration {
        match self {
            Self::Status { retry_after: Some(asked), .. } => RETRY_AFTER_MAX.min(*asked),
            Self::BackingOff { retry_ms, .. } => ms(*retry_ms),
            _ => Duration::ZERO,
        }
    }
}

/// An empty cursor is valid, but some servers send one on their last page, and refuse it.
pub(crate) fn is_end_of_list(cursor: Option<&str>, error: &UpstreamError) -> bool {
    cursor == Some("")
        && matches!(error, UpstreamError::Refused { .. } | UpstreamError::Status { status: 400, .. })
}

#[cfg(test)]
mod tests {
    use super::UpstreamError;

    #[test]
    fn only_transport_failures_are_outages() {
        let status = |status| UpstreamError::Status { status, retry_after: None }.is_outage();
        assert!([502, 503, 504].into_iter().all(status));
        assert!(![400, 401, 403, 404, 408, 429, 500, 501, 505].into_iter().any(status));
        assert!(UpstreamError::Closed.is_outage());
        assert!(!UpstreamError::Refused { code: -32603, message: String::new() }.is_outage());
    }
}
