//! The gateway's own errors, in the form of the caller's API.

use axum::response::Response;
use bytes::Bytes;
use http::header::{RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, StatusCode};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::model::Upstream;
use only1mcp_model_wire::{ApiError, Dialect, Endpoint, ErrorKind, Recovery};
use only1mcp_pipeline::ports::Refused;
use only1mcp_services::Rejection;

use crate::content::ContentError;
use crate::headers::{self, CODE, SHOULD_RETRY};

#[derive(Debug)]
pub(crate) struct Refusal {
    kind: ErrorKind,
    code: String,
    message: String,
    may_retry: bool,
    /// When the exhausted limit's next period begins.
    resets_at_ms: Option<u64>,
    recovery: Option<Recovery>,
}

impl Refusal {
    pub(crate) fn new(kind: ErrorKind, code: &str, message: String) -> Self {
        Self {
            kind,
            code: code.to_owned(),
            message,
            may_retry: kind.should_retry(),
            resets_at_ms: None,
            recovery: None,
        }
    }

    pub(crate) fn because(reason: Reason, why: &str) -> Self {
        Self::new(kind_of(reason), reason.code(), format!("refused ({}): {why}", reason.code()))
    }

    pub(crate) fn provider_failed(provider: &Upstream, why: impl std::fmt::Display) -> Self {
        Self::new(ErrorKind::Provider, "upstream_failed", format!("provider {} failed: {why}", provider.id))
    }

    pub(crate) fn without_retry(self) -> Self {
        Self { may_retry: false, ..self }
    }

    /// Both vendors give these errors the status 400.
    pub(crate) fn with_recovery(self, recovery: Option<Recovery>) -> Self {
        Self { kind: recovery.map_or(self.kind, |_| ErrorKind::InvalidRequest), recovery, ..self }
    }

    pub(crate) fn response(&self, dialect: Dialect, now_ms: u64) -> Response {
        let mut response = headers::json(self.as_error().body(dialect));
        *response.status_mut() = StatusCode::from_u16(self.kind.status()).unwrap_or(StatusCode::BAD_GATEWAY);
        let all = response.headers_mut();
        headers::set(all, CODE, &self.code);
        headers::set(all, SHOULD_RETRY, if self.may_retry { "true" } else { "false" });
        if let Some(resets_at_ms) = self.resets_at_ms {
            all.insert(RETRY_AFTER, resets_at_ms.saturating_sub(now_ms).div_ceil(1_000).max(1).into());
        }
        if self.kind == ErrorKind::Authentication {
            all.insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer realm=\"only1mcp\""));
        }
        response
    }

    /// Returns the event that ends a stream.
    pub(crate) fn event(&self, endpoint: Endpoint, is_codex: bool) -> Bytes {
        if is_codex && endpoint == Endpoint::Responses {
            return crate::codex::failure_event(&self.message, self.may_retry);
        }
        self.as_error().event(endpoint).into_bytes()
    }

    fn as_error(&self) -> ApiError<'_> {
        ApiError { kind: self.kind, code: &self.code, message: &self.message, recovery: self.recovery }
    }
}

fn kind_of(reason: Reason) -> ErrorKind {
    match reason {
        Reason::KeyUnknown | Reason::KeyRevoked | Reason::KeyExpired => ErrorKind::Authentication,
        Reason::InvalidRequest | Reason::UnsupportedRequest | Reason::ContextExceeded => {
            ErrorKind::InvalidRequest
        }
        Reason::ModelUnknown | Reason::UpstreamUnknown | Reason::ResponseUnknown => ErrorKind::NotFound,
        Reason::RequestTooLarge => ErrorKind::TooLarge,
        Reason::BudgetExceeded => ErrorKind::Budget,
        Reason::ConcurrencyExceeded => ErrorKind::RateLimit,
        reason if reason.is_temporary() => ErrorKind::Unavailable,
        _ => ErrorKind::Permission,
    }
}

impl From<Refused> for Refusal {
    fn from(refused: Refused) -> Self {
        let is_rate_limit = refused.rate_limit_ends_at().is_some();
        let kind = if is_rate_limit { ErrorKind::RateLimit } else { kind_of(refused.reason) };
        let is_exhausted = is_rate_limit || kind == ErrorKind::Budget;
        let resets_at_ms = refused.limit.map(|(_, at)| at.0).filter(|at| is_exhausted && *at < u64::MAX);
        let recovery = (refused.reason == Reason::ContextExceeded).then_some(Recovery::ShortenPrompt);
        Self { resets_at_ms, recovery, ..Self::new(kind, refused.reason.code(), refused.message) }
    }
}

impl From<Rejection> for Refusal {
    fn from(Rejection { status, code, message }: Rejection) -> Self {
        let kind = match status {
            StatusCode::BAD_REQUEST => ErrorKind::InvalidRequest,
            StatusCode::UNAUTHORIZED => ErrorKind::Authentication,
            StatusCode::SERVICE_UNAVAILABLE => ErrorKind::Unavailable,
            _ => ErrorKind::Permission,
        };
        Self::new(kind, &code, message)
    }
}

impl From<ContentError> for Refusal {
    fn from(error: ContentError) -> Self {
        let kind =
            if error.reason == Reason::Overloaded { ErrorKind::Unavailable } else { ErrorKind::Permission };
        Self::new(kind, error.reason.code(), error.message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_withheld_answer_is_retried_only_after_overload() {
        let may_retry = |reason| Refusal::from(ContentError { reason, message: String::new() }).may_retry;
        assert_eq!([Reason::Overloaded, Reason::InspectionFailed].map(may_retry), [true, false]);
    }
}
