//! Errors in the form that each API's clients display.

use bytes::Bytes;
use serde_json::json;

use crate::json::Value;
use crate::{Dialect, Endpoint, SseEvent};

const MESSAGE_CHARS_MAX: usize = 500;
/// How Anthropic and Bedrock begin errors of the status 400 that no change of the request would avoid.
const ACCOUNT_ERRORS: [&str; 5] = [
    "Your credit balance is too low",
    "You have reached your specified",
    "This organization has been disabled",
    "The provided model identifier is invalid",
    "Invocation of model ID",
];

/// The class of an error, which decides its status and its `type`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ErrorKind {
    InvalidRequest,
    Authentication,
    Permission,
    NotFound,
    TooLarge,
    /// A WebSocket was requested. At this status, Codex continues over HTTP.
    NoUpgrade,
    RateLimit,
    Budget,
    Internal,
    Provider,
    Unavailable,
    Timeout,
}

impl ErrorKind {
    pub fn status(self) -> u16 {
        self.forms().0
    }

    /// The value of `x-should-retry`. Without that header, the SDKs retry an exhausted budget.
    pub fn should_retry(self) -> bool {
        self == Self::RateLimit || self.status() >= 500
    }

    /// The status, OpenAI's type and Anthropic's type.
    fn forms(self) -> (u16, &'static str, &'static str) {
        match self {
            Self::InvalidRequest => (400, "invalid_request_error", "invalid_request_error"),
            Self::Authentication => (401, "authentication_error", "authentication_error"),
            Self::Permission => (403, "permission_error", "permission_error"),
            Self::NotFound => (404, "invalid_request_error", "not_found_error"),
            Self::TooLarge => (413, "invalid_request_error", "request_too_large"),
            Self::NoUpgrade => (426, "invalid_request_error", "invalid_request_error"),
            Self::RateLimit => (429, "rate_limit_error", "rate_limit_error"),
            Self::Budget => (429, "insufficient_quota", "billing_error"),
            Self::Internal => (500, "server_error", "api_error"),
            Self::Provider => (502, "server_error", "api_error"),
            Self::Unavailable => (503, "server_error", "api_error"),
            Self::Timeout => (504, "server_error", "timeout_error"),
        }
    }
}

/// What a client does by itself, if the error has the form that its vendor uses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Recovery {
    /// It compacts or trims the conversation.
    ShortenPrompt,
    /// It sends the whole conversation, without `thread`.
    DropThread,
}

/// An error of the gateway.
#[derive(Clone, Copy, Debug)]
pub struct ApiError<'a> {
    pub kind: ErrorKind,
    pub code: &'a str,
    pub message: &'a str,
    pub recovery: Option<Recovery>,
}

impl ApiError<'_> {
    /// The body of an error response.
    pub fn body(&self, dialect: Dialect) -> Bytes {
        let body = match dialect {
            Dialect::OpenAi => json!({"error": self.details(dialect)}),
            Dialect::Anthropic => json!({"type": "error", "error": self.details(dialect)}),
        };
        body.to_string().into()
    }

    /// The event that ends a stream whose status has been sent.
    pub fn event(&self, endpoint: Endpoint) -> SseEvent {
        let dialect = endpoint.dialect();
        match endpoint {
            Endpoint::Chat | Endpoint::Embeddings => SseEvent::new(None, &self.body(dialect)),
            Endpoint::Messages | Endpoint::CountTokens => SseEvent::new(Some("error"), &self.body(dialect)),
            Endpoint::Responses | Endpoint::InputTokens => {
                // The documented event is flat, but the SDK raises an exception only for a member `error`.
                let event = json!({
                    "type": "error", "code": self.code, "message": self.message, "param": null,
                    "error": self.details(dialect),
                });
                SseEvent::new(Some("error"), event.to_string().as_bytes())
            }
        }
    }

    fn details(&self, dialect: Dialect) -> serde_json::Value {
        let (_, openai, anthropic) = self.kind.forms();
        // Clients look for the vendor's words in the message. The code stays the gateway's.
        let message = match (self.recovery, dialect) {
            (Some(Recovery::ShortenPrompt), Dialect::OpenAi) => {
                format!("context_length_exceeded: {}", self.message)
            }
            (Some(Recovery::ShortenPrompt), Dialect::Anthropic) => {
                format!("prompt is too long: {}", self.message)
            }
            (Some(Recovery::DropThread) | None, _) => self.message.to_owned(),
        };
        match dialect {
            Dialect::OpenAi => json!({"message": message, "type": openai, "param": null, "code": self.code}),
            Dialect::Anthropic if self.recovery == Some(Recovery::DropThread) => {
                let details = json!({"error_code": "thread_unsupported_request"});
                json!({"type": anthropic, "message": message, "code": self.code, "details": details})
            }
            Dialect::Anthropic => json!({"type": anthropic, "message": message, "code": self.code}),
        }
    }
}

/// Returns the start of the message in a provider's error body, on one line.
pub fn error_message(body: &[u8]) -> Option<String> {
    let found = Value::root(body).pick(["error", "message", "detail"]).into_iter().flatten().next()?;
    let message = found.get("message").unwrap_or(found).as_str()?;
    Some(message.chars().take(MESSAGE_CHARS_MAX).map(|c| if c.is_control() { ' ' } else { c }).collect())
}

/// Whether an error of the status 400 is caused by the provider's account or the model's id.
pub fn blames_account(body: &[u8]) -> bool {
    error_message(body).is_some_and(|message| ACCOUNT_ERRORS.iter().any(|start| message.starts_with(start)))
}
