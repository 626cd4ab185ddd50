//! Shows the progress of a page whose node is catching up.
//!
//! The response begins before its handler has finished: a notice each second, and then the content. The style sheet shows
//! only the last of these. So nothing is kept between requests, and a load balancer sees no idle connection.

use std::convert::Infallible;
use std::pin::pin;

use axum::body::{Body, to_bytes};
use axum::response::{Html, IntoResponse as _, Response};
use futures_util::future::{BoxFuture, ready};
use futures_util::{StreamExt as _, stream};
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, LOCATION};
use http::{HeaderMap, HeaderValue, Method};
use maud::{Markup, html};
use only1mcp_client::AdminClient;
use only1mcp_client::progress::{POLL_INTERVAL, describe};
use only1mcp_design::{THEME_COOKIE, Tone, callout};
use only1mcp_proto::admin as pb;
use only1mcp_proto::grpc::progress::WAIT_HEADER;
use tokio::time::error::Elapsed;
use tokio::time::{Duration, Instant, sleep, timeout_at};

use crate::context::Context;
use crate::dispatch::FRAGMENT_HEADER;
use crate::text::capitalized;
use crate::{layout, route};

/// A page that is ready by then is sent as usual, with its own status.
const FIRST_NOTICE: Duration = Duration::from_secs(2);
/// How long progress can postpone a page's own time limit.
const POSTPONED_MAX: Duration = Duration::from_mins(10);
/// Follows each notice, for `console.js`.
const NOTICE_END: &str = "<!--progress-->";

/// Returns a request that does not wait for the node to catch up, for a detail that a page can do without.
pub(crate) fn without_waiting<T>(message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.metadata_mut().insert(WAIT_HEADER, 0_u64.into());
    request
}

/// Like tokio's `timeout`, but the time begins again whenever the context's admin calls report progress.
pub(crate) async fn timeout<F: Future>(
    ctx: &Context,
    limit: Duration,
    work: F,
) -> Result<F::Output, Elapsed> {
    let (began, mut work) = (Instant::now(), pin!(work));
    let mut deadline = began + limit;
    loop {
        let ended = timeout_at(deadline.min(Instant::now() + POLL_INTERVAL), &mut work).await;
        if ended.is_ok() || Instant::now() >= deadline {
            return ended;
        }
        if began.elapsed() < POSTPONED_MAX && Box::pin(ctx.admin.progress(&ctx.progress_id)).await.is_some() {
            deadline = Instant::now() + limit;
        }
    }
}

/// What is needed to begin the response to a request.
pub(crate) struct Watch {
    admin: AdminClient,
    id: String,
    /// A document without content; `None` for a fragment.
    frame: Option<String>,
    headers: HeaderMap,
}

impl Watch {
    /// Returns `None` if the response may be something else than markup. Such a request waits without notices.
    pub(crate) fn of(ctx: &Context, method: &Method) -> Option<Self> {
        let mut frame = None;
        if !ctx.headers.contains_key(FRAGMENT_HEADER) {
            let (route, _) = route::find(method, &ctx.path)?;
            // Reports offer their files under the page's path.
            if !route.shows_progress || !ctx.query.get("format").is_empty() {
                return None;
            }
            let appearance = ctx.port.appearance(&ctx.tenant).unwrap_or_default();
            frame = Some(layout::document("", &appearance, ctx.cookie(THEME_COOKIE), "").into_string());
        }
        let mut headers = HeaderMap::new();
        headers.insert("x-accel-buffering", HeaderValue::from_static("no"));
        ctx.session.record_activity(&mut headers);
        Some(Self { admin: ctx.admin.clone(), id: ctx.progress_id.clone(), frame, headers })
    }

    /// Returns the response of `work`, or one that begins with its progress.
    pub(crate) async fn respond(mut self, mut work: BoxFuture<'static, Response>) -> Response {
        let first = loop {
            tokio::select! {
                response = &mut work => return response,
                progress = self.progress_after(FIRST_NOTICE) => if let Some(progress) = progress { break progress },
            }
        };
        let head = self.frame.as_deref().and_then(split).map(|parts| parts.head).unwrap_or_default();
        let headers = std::mem::take(&mut self.headers);
        let rest = stream::unfold(Some((self, work)), |state| async move {
            let (watch, mut work) = state?;
            let progress = tokio::select! {
                response = &mut work => return Some((content(response, watch.frame.is_some()).await, None)),
                progress = watch.progress_after(POLL_INTERVAL) => progress,
            };
            Some((progress.as_ref().map_or_else(|| "\n".to_owned(), notice), Some((watch, work))))
        });
        let chunks = stream::once(ready(head + &notice(&first))).chain(rest).map(Ok::<_, Infallible>);
        (headers, Html(Body::from_stream(chunks))).into_response()
    }

    async fn progress_after(&self, pause: Duration) -> Option<pb::ReadProgress> {
        sleep(pause).await;
        Box::pin(self.admin.progress(&self.id)).await
    }
}

fn notice(progress: &pb::ReadProgress) -> String {
    let notice = html! {
        div.read-progress role="status" {
            span { (capitalized(&describe(progress))) }
            progress max="100" value=[progress.percent] aria-label="Progress" {}
        }
    };
    notice.into_string() + NOTICE_END
}

/// A document in two parts. The title is in the second, because only the handler knows it.
struct Parts {
    head: String,
    body: String,
}

fn split(document: &str) -> Option<Parts> {
    let (head, body) = document.split_once("<body>")?;
    let (before, rest) = head.split_once("<title>")?;
    let (title, after) = rest.split_once("</title>")?;
    Some(Parts { head: format!("{before}{after}<body>"), body: format!("<title>{title}</title>{body}") })
}

/// Returns what follows the notices.
async fn content(response: Response, is_page: bool) -> String {
    let (head, body) = response.into_parts();
    let header = |name| head.headers.get(name).and_then(|value: &HeaderValue| value.to_str().ok());
    let is_markup = header(CONTENT_TYPE).is_some_and(|kind| kind.starts_with("text/html"));
    if !is_markup || header(CONTENT_DISPOSITION).is_some() {
        return continuation(header(LOCATION).filter(|_| is_page)).into_string();
    }
    let text = String::from_utf8_lossy(&to_bytes(body, usize::MAX).await.unwrap_or_default()).into_owned();
    split(&text).filter(|_| is_page).map_or(text, |parts| parts.body)
}

fn continuation(url: Option<&str>) -> Markup {
    html! {
        @if let Some(url) = url { meta http-equiv="refresh" content={ "0; url=" (url) }; }
        (callout(Tone::Info, html! { "The result is ready. " a href=(url.unwrap_or_default()) { "Open it" } }))
    }
}

#[cfg(test)]
mod tests {
    use axum::response::Redirect;

    use super::*;
    use crate::port::Appearance;

    #[tokio::test]
    async fn content_continues_the_document_that_has_begun() {
        let document = layout::document("<body>", &Appearance::default(), None, "Text").into_string();
        let head = split(&document).unwrap().head;
        assert!(head.ends_with("</head><body>") && !head.contains("<title>"), "{head}");
        let rest = content(Html(document).into_response(), true).await;
        assert_eq!(rest, "<title>&lt;body&gt; · Only1MCP</title>Text</body></html>");
        assert_eq!(content(Html("<p>Text</p>").into_response(), false).await, "<p>Text</p>");
        assert!(content(Redirect::to("/console/").into_response(), true).await.contains("0; url=/console/"));
    }
}
