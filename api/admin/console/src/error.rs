//! Why a page cannot be shown or a change was not made, and how that is presented.

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_client::audit::AuditError;
use only1mcp_design::{Card, Empty, Icon, Tone, callout, icons};
use only1mcp_login::SessionError;
use tonic::Status;
use tonic_types::StatusExt as _;

use crate::context::Context;
use crate::page::Page;
use crate::text::as_sentence;

#[derive(Debug, thiserror::Error)]
pub(crate) enum ConsoleError {
    #[error("{}", .0.message())]
    Api(#[from] Status),
    /// The text says what is wrong with the user's input, and what to enter instead.
    #[error("{0}")]
    Invalid(String),
    #[error("This page does not exist, or what it showed was deleted.")]
    NotFound,
    #[error("Your roles do not allow this. Ask an administrator if you need access.")]
    Forbidden,
    #[error("You are not logged in, or your session has ended. Reload the page to log in.")]
    NoSession,
    #[error(
        "This form came from another site or an earlier session. Go back, reload the page and try again."
    )]
    Csrf,
}

impl From<SessionError> for ConsoleError {
    fn from(error: SessionError) -> Self {
        match error {
            SessionError::Idle | SessionError::Ended => Self::NoSession,
            SessionError::Unavailable => {
                Status::unavailable("your login cannot be checked at the moment; try again").into()
            }
        }
    }
}

impl From<AuditError> for ConsoleError {
    fn from(error: AuditError) -> Self {
        match error {
            AuditError::Api(status) => Self::Api(status),
            AuditError::NotFound(_) => Self::NotFound,
            AuditError::Other(text) => Self::Invalid(text),
        }
    }
}

impl ConsoleError {
    pub(crate) fn status(&self) -> StatusCode {
        match self {
            Self::Api(status) => only1mcp_connect::http_status(status.code()),
            Self::Invalid(_) => StatusCode::BAD_REQUEST,
            Self::NotFound => StatusCode::NOT_FOUND,
            Self::Forbidden | Self::Csrf => StatusCode::FORBIDDEN,
            Self::NoSession => StatusCode::UNAUTHORIZED,
        }
    }

    /// Returns the stable code, as the error reference lists it.
    pub(crate) fn code(&self) -> String {
        match self {
            Self::Api(status) => only1mcp_client::error_code(status),
            Self::Invalid(_) => "INVALID".to_owned(),
            Self::NotFound => "NOT_FOUND".to_owned(),
            Self::Forbidden => "NO_PERMISSION".to_owned(),
            Self::NoSession => "NO_CREDENTIALS".to_owned(),
            Self::Csrf => "CSRF_REJECTED".to_owned(),
        }
    }

    /// Returns the message as a sentence.
    pub(crate) fn sentence(&self) -> String {
        let message = match self {
            Self::Api(status) => crate::records::standalone_message(status),
            _ => self.to_string(),
        };
        as_sentence(&crate::advice::plain(&message))
    }

    /// Returns the error for a place within a page, such as above the form that caused it.
    pub(crate) fn callout(&self) -> Markup {
        callout(Tone::Danger, html! { (self.sentence()) " " code.muted { (self.code()) } })
    }

    /// Whether the cluster did not respond, so that trying again may help.
    pub(crate) fn is_temporary(&self) -> bool {
        matches!(self.status(), StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT)
    }

    pub(crate) fn heading(&self) -> (&'static str, Icon) {
        match self.status() {
            _ if matches!(self, Self::Csrf) => ("Nothing was changed", icons::LuShieldAlert),
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => ("You do not have access", icons::LuLock),
            StatusCode::NOT_FOUND => ("Not found", icons::LuSearchX),
            _ if self.is_temporary() => ("The cluster did not respond", icons::LuCloudOff),
            StatusCode::INTERNAL_SERVER_ERROR => ("Something went wrong", icons::LuCircleAlert),
            _ => ("The request was rejected", icons::LuCircleAlert),
        }
    }

    pub(crate) fn page(&self, ctx: &Context) -> Page {
        let (title, icon) = self.heading();
        let advice = match self.is_temporary() {
            true => "Reload this page to try again. A change that was already made is not made twice.",
            false => "",
        };
        let next = html! {
            div.stack {
                p.muted { code { (self.code()) } }
                a.button href=(ctx.url("")) { "Go to the start page" }
            }
        };
        let state = Empty::new(icon, &self.sentence(), advice).action(next);
        Page::new(title).status(self.status()).add(Card::new("").flush(state))
    }
}

/// Returns one entry of an error's metadata, or an empty text.
pub(crate) fn metadata(status: &Status, name: &str) -> String {
    let details = status.get_error_details();
    details.error_info().and_then(|info| info.metadata.get(name).cloned()).unwrap_or_default()
}

/// Returns an error's message without the name of its record.
pub(crate) fn message(status: &Status) -> &str {
    let prefix = format!("{} {:?}: ", metadata(status, "kind"), metadata(status, "name"));
    status.message().strip_prefix(prefix.as_str()).unwrap_or(status.message())
}
