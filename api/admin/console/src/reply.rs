//! What a handler returns, and the HTTP response for it.

use std::convert::Infallible;
use std::time::Duration;

use axum::body::Body;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use cookie::{CookieBuilder, SameSite};
use futures_util::StreamExt as _;
use futures_util::stream::{BoxStream, poll_fn};
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use maud::{Markup, html};
use only1mcp_design::zone;
use only1mcp_login::set_cookie;
use only1mcp_proto::admin::WriteResult;

use crate::context::Context;
use crate::dispatch::ROOT;
use crate::error::ConsoleError;
use crate::layout;
use crate::page::Page;
use crate::params::{decode_segment, segment};
use crate::records::warnings;

/// Carries a confirmation from a form's response to the next page.
const NOTICE_COOKIE: &str = "only1mcp-notice";
const NOTICE_CHARS_MAX: usize = 300;
/// Keeps load balancers from closing an idle stream.
const KEEP_ALIVE: Duration = Duration::from_secs(15);

pub(crate) type Outcome = Result<Reply, ConsoleError>;

pub(crate) enum Reply {
    Page(Box<Page>),
    /// Leads to `url`, which shows `notice` once unless it is empty.
    Redirect {
        url: String,
        notice: String,
    },
    /// Part of a page, for [`crate::widgets::deferred`].
    Fragment(Markup),
    Download {
        file_name: String,
        content_type: &'static str,
        body: Body,
    },
    /// Rows for [`only1mcp_design::Table::live`], each with the id from which a reconnecting browser resumes.
    Rows(BoxStream<'static, (String, Markup)>),
}

impl Reply {
    pub(crate) fn redirect(url: String, notice: impl Into<String>) -> Outcome {
        Ok(Self::Redirect { url, notice: notice.into() })
    }

    /// Like [`Self::redirect`], after a write without a review. Its warnings are shown first.
    pub(crate) fn written(result: Option<WriteResult>, url: String, notice: impl Into<String>) -> Outcome {
        let (all, notice): (_, String) = (result.unwrap_or_default().warnings, notice.into());
        if all.is_empty() {
            return Self::redirect(url, notice);
        }
        let content = html! {
            div.stack.narrow { (warnings(&all)) div.actions { a.button.primary href=(url) { "Continue" } } }
        };
        Page::new("Saved, with warnings").description(notice).add(content).reply()
    }

    pub(crate) fn into_response(self, ctx: &Context) -> Response {
        match self {
            Self::Page(page) => {
                let notice = ctx.cookie(NOTICE_COOKIE).map(decode_segment);
                let html = layout::render(ctx, &page, notice.as_deref());
                let response = (page.status, Html(html.into_string())).into_response();
                if notice.is_some() { with_notice(response, "") } else { response }
            }
            Self::Redirect { url, notice } if notice.is_empty() => Redirect::to(&url).into_response(),
            Self::Redirect { url, notice } => with_notice(Redirect::to(&url).into_response(), &notice),
            Self::Fragment(markup) => Html(markup.into_string()).into_response(),
            Self::Download { file_name, content_type, body } => {
                let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
                let disposition =
                    format!("attachment; filename=\"{}\"", file_name.replace(|c| !is_plain(c), "_"));
                ([(CONTENT_TYPE, content_type), (CONTENT_DISPOSITION, &disposition)], body).into_response()
            }
            Self::Rows(mut rows) => {
                // The rows are rendered after the request's scope has ended.
                let zone = zone::current();
                let rows = poll_fn(move |context| zone::within(&zone, || rows.poll_next_unpin(context)));
                let events = rows.map(|(id, row)| {
                    let event = Event::default().id(id.replace(['\r', '\n', '\0'], ""));
                    Ok::<_, Infallible>(event.data(row.into_string().replace('\r', "")))
                });
                Sse::new(events).keep_alive(KeepAlive::new().interval(KEEP_ALIVE)).into_response()
            }
        }
    }
}

/// Sets the notice for the next page, or deletes it if `notice` is empty.
fn with_notice(mut response: Response, notice: &str) -> Response {
    let value = segment(&notice.chars().take(NOTICE_CHARS_MAX).collect::<String>());
    let age = cookie::time::Duration::seconds(if notice.is_empty() { 0 } else { 60 });
    let cookie = CookieBuilder::new(NOTICE_COOKIE, value).path(ROOT).max_age(age).same_site(SameSite::Strict);
    set_cookie(response.headers_mut(), cookie);
    response
}
