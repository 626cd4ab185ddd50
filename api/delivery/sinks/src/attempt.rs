//! One delivery attempt: its timeout, failure reason and HTTP requests. Only a 2xx status counts as accepted.

use std::time::Duration;

use bytes::Bytes;
use http::{HeaderMap, Method, Request};
use http_body_util::{BodyExt as _, Full, Limited};
use only1mcp_domain::limits::WEBHOOK_RETRY_AFTER_MS_MAX;
use only1mcp_outbound::{Outbound, retry_after};
use serde_json::Value;
use tokio::time::timeout;

/// Time within which an attempt must end.
/// Source: Standard Webhooks, "Request timeouts".
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// If the response body never ends, the status alone decides.
const BODY_TIMEOUT: Duration = Duration::from_secs(10);
const AGENT: &str = concat!("only1mcp/", env!("CARGO_PKG_VERSION"));

/// Why a delivery failed or has an unknown outcome.
#[derive(Default, Debug)]
pub(crate) struct Failure {
    /// The reason. It excludes secrets, URLs and the receiver's message, which could echo either.
    pub(crate) why: String,
    /// The response status; 0 if there was no response.
    pub(crate) status: u16,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
    /// The delay that the receiver requested, capped at the maximum.
    pub(crate) retry_after: Option<Duration>,
    pub(crate) is_late: bool,
}

pub(crate) type AttemptResult<T = ()> = Result<T, Failure>;

impl<T: Into<String>> From<T> for Failure {
    fn from(why: T) -> Self {
        Self { why: why.into(), ..Self::default() }
    }
}

impl Failure {
    pub(crate) fn too_large() -> Self {
        Self { status: 413, .."takes nothing so large".into() }
    }

    /// Whether the receiver rejected the content, so that a retry cannot succeed.
    pub(crate) fn is_final(&self) -> bool {
        matches!(self.status, 400 | 413 | 422) && self.retry_after.is_none()
    }

    pub(crate) fn advise(self, advice: &str) -> Self {
        Self { why: format!("{}: {advice}", self.why), ..self }
    }
}

pub(crate) async fn in_time<T>(attempt: impl Future<Output = AttemptResult<T>>) -> AttemptResult<T> {
    let late = |_| Failure {
        is_late: true,
        ..format!("did not answer within {} s", REQUEST_TIMEOUT.as_secs()).into()
    };
    timeout(REQUEST_TIMEOUT, attempt).await.map_err(late)?
}

pub(crate) struct Outgoing {
    pub(crate) method: Method,
    pub(crate) url: String,
    pub(crate) headers: Vec<(String, String)>,
    pub(crate) body: Bytes,
}

impl Outgoing {
    pub(crate) fn new(method: Method, url: &str) -> Self {
        Self { method, url: url.to_owned(), headers: Vec::new(), body: Bytes::new() }
    }

    pub(crate) fn post(url: &str, body: &Value) -> Self {
        Self::new(Method::POST, url).body("application/json", body.to_string())
    }

    pub(crate) fn body(self, kind: &str, body: impl Into<Bytes>) -> Self {
        Self { body: body.into(), ..self.header("content-type", kind) }
    }

    pub(crate) fn header(mut self, name: &str, value: impl ToString) -> Self {
        self.headers.push((name.to_owned(), value.to_string()));
        self
    }

    /// Returns the response's headers and body. The body is empty if it breaks off or has more than `bytes_max`.
    pub(crate) async fn send(
        self,
        http: &Outbound,
        now_ms: u64,
        bytes_max: usize,
    ) -> AttemptResult<(HeaderMap, Bytes)> {
        let request = Request::builder().method(self.method).uri(self.url).header("user-agent", AGENT);
        let request =
            self.headers.into_iter().fold(request, |request, (name, value)| request.header(name, value));
        let request = request
            .body(Full::new(self.body))
            .map_err(|_| "has an address that no request can be sent to")?;
        let (head, body) =
            http.send(request).await.map_err(|error| format!("cannot be reached ({error})"))?.into_parts();
        let body = timeout(BODY_TIMEOUT, Limited::new(body, bytes_max).collect()).await;
        let body = body.ok().and_then(Result::ok).map(|body| body.to_bytes()).unwrap_or_default();
        let status = head.status.as_u16();
        let retry_after = retry_after(&head.headers, now_ms, WEBHOOK_RETRY_AFTER_MS_MAX);
        let meaning = match (status, retry_after) {
            (200..300, _) => return Ok((head.headers, body)),
            (410, _) => ": it says that it is gone".to_owned(),
            (300..400, _) => ": redirects are not followed".to_owned(),
            (_, Some(pause)) => format!(": it asks for a pause of {} s", pause.as_secs()),
            (_, None) => String::new(),
        };
        Err(Failure {
            why: format!("answered HTTP {status}{meaning}"),
            status,
            headers: head.headers,
            body,
            retry_after,
            is_late: false,
        })
    }
}
