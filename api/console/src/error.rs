//! Why a page cannot be shown or a change was not made, and how that is presented.

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Icon, Tone, callout, icons};
use tonic::Status;

use crate::page::Page;
use crate::visit::Visit;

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
}

impl ConsoleError {
    pub(crate) fn status(&self) -> StatusCode {
        match self {
            Self::Api(status) => only1mcp_connect::http_status(status.code()),
            Self::Invalid(_) => StatusCode::BAD_REQUEST,
            Self::NotFound => StatusCode::NOT_FOUND,
            Self::Forbidden => StatusCode::FORBIDDEN,
        }
    }

    /// Returns the stable code, as the error reference lists it.
    pub(crate) fn code(&self) -> String {
        match self {
            Self::Api(status) => only1mcp_client::error_code(status),
            Self::Invalid(_) => "INVALID_ARGUMENT".to_owned(),
            Self::NotFound => "NOT_FOUND".to_owned(),
            Self::Forbidden => "NO_PERMISSION".to_owned(),
        }
    }

    /// Returns the message as a sentence.
    pub(crate) fn sentence(&self) -> String {
        let message = self.to_string();
        let mut letters = message.trim_end_matches('.').chars();
        letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).chain(['.']).collect()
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
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => ("You do not have access", icons::LuLock),
            StatusCode::NOT_FOUND => ("Not found", icons::LuSearchX),
            _ if self.is_temporary() => ("The cluster did not respond", icons::LuCloudOff),
            StatusCode::INTERNAL_SERVER_ERROR => ("Something went wrong", icons::LuCircleAlert),
            _ => ("The request was rejected", icons::LuCircleAlert),
        }
    }

    pub(crate) fn page(&self, visit: &Visit) -> Page {
        let (title, icon) = self.heading();
        let advice = match self.is_temporary() {
            true => "Reload this page to try again. A change that was already made is not made twice.",
            false => "",
        };
        let next = html! {
            div.stack {
                p.muted { code { (self.code()) } }
                a.button href=(visit.url("")) { "Go to the start page" }
            }
        };
        let state = Empty::new(icon, &self.sentence(), advice).action(next);
        Page::new(title).status(self.status()).add(Card::new("").flush(state))
    }
}
