//! Sends a bucket's requests through the outbound layer.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::try_unfold;
use http::HeaderValue;
use http::header::USER_AGENT;
use http_body_util::{BodyExt as _, StreamBody};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse,
    HttpResponseBody, HttpService,
};
use object_store::{ClientConfigKey, ClientOptions};
use only1mcp_outbound::{Connector, Outbound, OutboundError, Requester, Settings};
use tokio::time::{Instant, timeout_at};

/// An upload at half a megabit per second does not count as silence.
const UPLOAD_BYTES_PER_MS_MIN: u64 = 64;

#[derive(Clone, Copy, Debug)]
pub struct Timeouts {
    pub connect: Duration,
    /// For a response that makes no progress.
    pub silence: Duration,
    /// For a request with its whole response.
    pub request: Duration,
}

impl HttpConnector for Timeouts {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let mut connector = Connector::new(self.connect).on_behalf_of(Requester::Operator);
        // `AWS_PROXY_URL` names a proxy for buckets alone.
        if let Some(url) = options.get_config_value(&ClientConfigKey::ProxyUrl).filter(|url| !url.is_empty())
        {
            connector = connector.with_settings(Arc::new(Settings::from_variables(|name| match name {
                "ALL_PROXY" => Some(url.clone()),
                "NO_PROXY" => options.get_config_value(&ClientConfigKey::ProxyExcludes),
                _ => None,
            })));
        }
        let allow_http = options.get_config_value(&ClientConfigKey::AllowHttp).unwrap_or_default();
        let allows_http = ["1", "on", "true", "y", "yes"].contains(&allow_http.to_ascii_lowercase().as_str());
        Ok(HttpClient::new(Transport { client: Outbound::with(connector), timeouts: *self, allows_http }))
    }
}

#[derive(Debug)]
struct Transport {
    client: Outbound<HttpRequestBody>,
    timeouts: Timeouts,
    allows_http: bool,
}

impl Transport {
    async fn send(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        if !self.allows_http && request.uri().scheme_str() != Some("https") {
            let problem = "the endpoint does not use TLS: use https, or set AWS_ALLOW_HTTP=true";
            return Err(HttpError::new_boxed(HttpErrorKind::Unknown, problem.into()));
        }
        request.headers_mut().entry(USER_AGENT).or_insert(HeaderValue::from_static("only1mcp"));
        let (silence, deadline) = (self.timeouts.silence, Instant::now() + self.timeouts.request);
        let upload = Duration::from_millis(request.body().content_length() as u64 / UPLOAD_BYTES_PER_MS_MIN);
        let sent = within(silence + upload, deadline, self.client.send(request)).await?;
        Ok(sent.map_err(|error| failure(error, HttpErrorKind::Request))?.map(|body| {
            HttpResponseBody::new(StreamBody::new(try_unfold(body, move |mut body| async move {
                match within(silence, deadline, body.frame()).await?.transpose() {
                    Ok(frame) => Ok(frame.map(|frame| (frame, body))),
                    Err(error) => Err(failure(OutboundError::of(&error), HttpErrorKind::Interrupted)),
                }
            })))
        }))
    }
}

impl HttpService for Transport {
    fn call<'a, 'b>(&'a self, request: HttpRequest) -> BoxFuture<'b, Result<HttpResponse, HttpError>>
    where
        'a: 'b,
        Self: 'b,
    {
        Box::pin(self.send(request))
    }
}

async fn within<T>(
    timeout: Duration,
    deadline: Instant,
    step: impl Future<Output = T>,
) -> Result<T, HttpError> {
    let result = timeout_at(deadline.min(Instant::now() + timeout), step).await;
    result
        .map_err(|_| HttpError::new_boxed(HttpErrorKind::Timeout, "the store does not answer in time".into()))
}

/// The kind decides whether the request is retried.
fn failure(error: OutboundError, if_sent: HttpErrorKind) -> HttpError {
    HttpError::new(if error.is_unsent() { HttpErrorKind::Connect } else { if_sent }, error)
}
