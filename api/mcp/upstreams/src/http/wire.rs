//! Sends single HTTP requests to an upstream and reads their responses as messages, without the secrets that it was sent.

use std::borrow::Cow;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use bytestring::ByteString;
use futures_util::FutureExt as _;
use http::header::{
    ACCEPT, ACCEPT_ENCODING, CONTENT_TYPE, HOST, HeaderMap, HeaderName, HeaderValue, LOCATION, RETRY_AFTER,
    USER_AGENT,
};
use http::{Method, Request, Response, StatusCode, Uri};
use http_body_util::{BodyExt as _, Limited};
use hyper::body::{Body, Incoming};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_inspection::Redactor;
use only1mcp_mcp_protocol::cookies::CookieJar;
use only1mcp_mcp_protocol::json::{Line, Message, SendState};
use only1mcp_mcp_runtime::Config;
use only1mcp_outbound::host_header;
use only1mcp_sse::{SseEvent, SseFramer};
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::client::HttpClient;
use crate::error::UpstreamError;
use crate::exchange::{PendingExchanges, parse_messages};
use crate::http::bearer::Bearer;
use crate::http::inflate::{Inflated, inflated};
use crate::http::profile::Profile;
use crate::http::redirect;
use crate::http::redirect::REDIRECTS_MAX;
use crate::http::sent_tokens::SentTokens;
use crate::http::session_check::Check;

pub(crate) const SESSION: HeaderName = HeaderName::from_static("mcp-session-id");
pub(crate) const VERSION: HeaderName = HeaderName::from_static("mcp-protocol-version");
const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
/// How soon after its answer a stream has to end for its connection to be kept.
const END_WITHIN: Duration = Duration::from_secs(1);
/// The names of the events that carry messages.
const MESSAGES: &[&[u8]] = &[b"", b"message"];
/// Shorter data of an event is copied, so that a queued message keeps no large read buffer alive.
const SHARED_BYTES_MIN: usize = 64 << 10;

/// The address of an upstream, and the headers that every request to it carries.
pub(crate) struct Wire {
    pub(crate) client: HttpClient,
    pub(crate) uri: Uri,
    pub(crate) bearer: Option<Bearer>,
    pub(crate) cookies: Arc<CookieJar>,
    /// The session is not ended with the connection, because another node may ask for its tasks.
    pub(crate) keeps_session: AtomicBool,
    pub(crate) secrets: Vec<(HeaderName, HeaderValue)>,
    tokens: Arc<SentTokens>,
    /// The headers of a POST before and after the upstream has assigned a session, once the version is agreed.
    post_headers: [OnceLock<HeaderMap>; 2],
    pub(crate) profile: Arc<Profile>,
    pub(crate) config: Arc<Config>,
    pub(crate) session: OnceLock<HeaderValue>,
    pub(crate) version: OnceLock<HeaderValue>,
    pub(crate) message_bytes_max: usize,
    /// Cancelled once a new handshake is needed. Running requests continue, and no new ones are sent.
    pub(crate) session_lost: CancellationToken,
    /// The requests that may be answered on the listening stream. `None` until the upstream has opened one.
    pub(super) listening: Mutex<Option<PendingExchanges>>,
    /// Set by the handshake.
    pub(crate) check: OnceLock<Check>,
    /// The number of the next check.
    pub(crate) checks: AtomicU64,
}

impl Wire {
    pub(crate) fn new(
        client: HttpClient,
        url: &str,
        profile: Arc<Profile>,
        config: Arc<Config>,
        message_bytes_max: usize,
    ) -> Result<Self, UpstreamError> {
        profile.upstream.ensure_resolved().map_err(|why| UpstreamError::NoSecret { why })?;
        let uri: Uri = url.parse().map_err(|_| UpstreamError::Connect { why: "its URL is not valid" })?;
        let mut headers = Vec::with_capacity(profile.upstream.headers.len());
        for secret in &profile.upstream.headers {
            let why = "one of its headers is not valid";
            let name =
                HeaderName::from_bytes(secret.name.as_bytes()).map_err(|_| UpstreamError::Connect { why })?;
            let mut value =
                HeaderValue::from_str(&secret.value).map_err(|_| UpstreamError::Connect { why })?;
            value.set_sensitive(true);
            headers.push((name, value));
        }
        Ok(Self {
            client,
            uri,
            secrets: headers,
            tokens: Arc::default(),
            bearer: None,
            cookies: Arc::default(),
            keeps_session: AtomicBool::new(false),
            post_headers: Default::default(),
            profile,
            config,
            session: OnceLock::new(),
            version: OnceLock::new(),
            message_bytes_max,
            session_lost: CancellationToken::new(),
            listening: Mutex::default(),
            check: OnceLock::new(),
            checks: AtomicU64::new(1),
        })
    }

    pub(crate) async fn post(&self, body: Line) -> Result<Response<Incoming>, UpstreamError> {
        self.post_with(body, HeaderMap::new()).await
    }

    /// Returns the wire to the address that an upstream has named for messages.
    /// Errors: it has another origin, which must not get the headers.
    pub(super) fn to_endpoint(&self, endpoint: &str) -> Result<Self, UpstreamError> {
        let location = HeaderMap::from_iter(endpoint.parse().ok().map(|value| (LOCATION, value)));
        let uri = redirect::next(&Method::POST, &self.uri, StatusCode::TEMPORARY_REDIRECT, &location)
            .ok()
            .flatten();
        let uri =
            uri.ok_or(UpstreamError::Protocol { why: "its endpoint for messages is not at its own origin" })?;
        Self::new(
            self.client.clone(),
            &uri.to_string(),
            self.profile.clone(),
            self.config.clone(),
            self.message_bytes_max,
        )
        .map(|wire| Self {
            bearer: self.bearer.clone(),
            cookies: self.cookies.clone(),
            tokens: self.tokens.clone(),
            ..wire
        })
    }

    /// Posts with `more` headers. The upstream's configured ones win.
    pub(super) async fn post_with(
        &self,
        body: Line,
        mut more: HeaderMap,
    ) -> Result<Response<Incoming>, UpstreamError> {
        let build = || {
            let accept = HeaderValue::from_static("application/json, text/event-stream");
            self.headers(&[(ACCEPT, accept), (CONTENT_TYPE, HeaderValue::from_static("application/json"))])
        };
        let kept = self.version.get().and(self.post_headers.get(usize::from(self.session.get().is_some())));
        let headers = match kept {
            Some(kept) => kept.get_or_init(build),
            None => &build(),
        };
        if !more.is_empty() {
            more.extend(headers.clone());
        }
        self.send(Method::POST, body, if more.is_empty() { headers } else { &more }, true).await
    }

    /// Opens or resumes a stream. Only one on which a `call` waits renews its token, or asks for a login.
    pub(crate) async fn events(
        &self,
        last_event_id: Option<&str>,
        call: Option<&SendState>,
    ) -> Result<SseBody, UpstreamError> {
        let mut headers = self.headers(&[(ACCEPT, HeaderValue::from_static("text/event-stream"))]);
        headers.extend(last_event_id.and_then(|id| Some((LAST_EVENT_ID, HeaderValue::from_str(id).ok()?))));
        if let Some(call) = call {
            self.add_cookies(self.uri.path(), call, &mut headers);
        }
        let response = self.send(Method::GET, Line::default(), &headers, call.is_some()).await?;
        if response.status().is_success() && is_event_stream(&response) {
            Ok(SseBody::new(response, self))
        } else {
            Err(status_error(&response))
        }
    }

    pub(crate) async fn send_empty(&self, method: Method) -> Result<Response<Incoming>, UpstreamError> {
        self.send(method, Line::default(), &self.headers(&[]), false).await
    }

    /// Sends a request and follows redirects within the origin, with the same method and body.
    async fn send(
        &self,
        method: Method,
        body: Line,
        headers: &HeaderMap,
        insists: bool,
    ) -> Result<Response<Incoming>, UpstreamError> {
        let mut uri = self.uri.clone();
        for _ in 0..=REDIRECTS_MAX {
            let mut request = Request::new(body.clone());
            *request.method_mut() = method.clone();
            *request.uri_mut() = uri.clone();
            *request.headers_mut() = headers.clone();
            // Web application firewalls refuse a request without one.
            request.headers_mut().entry(USER_AGENT).or_insert(HeaderValue::from_static("only1mcp"));
            let response = self.send_once(request, insists).await?;
            match redirect::next(&method, &uri, response.status(), response.headers())? {
                Some(next) => uri = next,
                None => return Ok(response),
            }
        }
        Err(UpstreamError::Redirected { why: "redirects too many times" })
    }

    /// Sends a request with its cookies, and a token if the upstream wants one. See [`Bearer::send`]. The response has a
    /// [`Redactor`] among its extensions, unless no secret was sent.
    pub(super) async fn send_once(
        &self,
        request: Request<Line>,
        insists: bool,
    ) -> Result<Response<Incoming>, UpstreamError> {
        let call = request.body().send_state.clone();
        let request = self.with_cookies(request);
        let mut sent = self.profile.redactor.clone();
        // The claims of the caller's identity are no secret, and are useless without their signature.
        let identity = request.headers().get(&self.profile.upstream.handling.identity_header);
        if let Some(signature) = identity.and_then(|token| token.to_str().ok()?.rsplit('.').next()) {
            self.tokens.record(signature, &mut sent);
        }
        let mut response = match &self.bearer {
            Some(bearer) => {
                let record = |token: &str| self.tokens.record(token, &mut sent);
                Box::pin(bearer.send(&self.client, request, insists, record)).await?
            }
            None => self.client.send(request).await?,
        };
        self.tokens.add_to(&mut sent);
        if !sent.is_empty() {
            response.extensions_mut().insert(sent);
        }
        let of_call = call.cookies().filter(|_| self.cookies.is_shared());
        let configured =
            self.secrets.iter().find(|(name, _)| *name == HOST).and_then(|(_, host)| host.to_str().ok());
        let hosts = [self.uri.host(), configured].map(Option::unwrap_or_default);
        of_call.unwrap_or(&self.cookies).store(response.headers(), &hosts);
        Ok(response)
    }

    fn with_cookies(&self, request: Request<Line>) -> Request<Line> {
        let (mut head, body) = request.into_parts();
        self.add_cookies(head.uri.path(), &body.send_state, &mut head.headers);
        Request::from_parts(head, body)
    }

    pub(crate) fn add_cookies(&self, path: &str, call: &SendState, headers: &mut HeaderMap) {
        for jar in call.cookies().into_iter().chain([&*self.cookies]) {
            jar.add_to(path, headers);
        }
    }

    /// Returns `own` with the headers that every request carries.
    fn headers(&self, own: &[(HeaderName, HeaderValue)]) -> HeaderMap {
        let host = host_header(&self.uri);
        let known = [(HOST, host.as_ref()), (SESSION, self.session.get()), (VERSION, self.version.get())];
        let known = known.into_iter().filter_map(|(name, value)| Some((name, value?.clone())));
        let mut headers = HeaderMap::from_iter([(ACCEPT_ENCODING, HeaderValue::from_static("identity"))]);
        for (name, value) in own.iter().cloned().chain(known).chain(self.secrets.iter().cloned()) {
            headers.insert(name, value);
        }
        headers
    }

    /// Reads a bounded JSON body: one message, or a batch of an old server.
    pub(crate) async fn messages(&self, response: Response<Incoming>) -> Result<Vec<Message>, UpstreamError> {
        let body = whole_body(inflated(response), self.message_bytes_max).await?;
        parse_messages(text_of(body))
    }
}

pub(super) async fn whole_body(
    mut response: Response<impl Body<Data = Bytes, Error: std::error::Error + Send + Sync + 'static> + Unpin>,
    bytes_max: usize,
) -> Result<Bytes, UpstreamError> {
    let sent = take_redactor(&mut response);
    let body = read_to_end(Limited::new(response.into_body(), bytes_max)).await.map_err(|error| {
        if error.is::<http_body_util::LengthLimitError>() {
            UpstreamError::TooLarge { bytes_max }
        } else {
            UpstreamError::Closed
        }
    })?;
    Ok(sent.bytes(body))
}

pub(super) fn take_redactor<B>(response: &mut Response<B>) -> Redactor {
    response.extensions_mut().remove().unwrap_or_default()
}

/// With a known length, each frame is copied as it arrives, so that the connection reuses its read buffer and the body is
/// not in memory twice. A single frame is not copied.
async fn read_to_end<B: Body<Data = Bytes> + Unpin>(mut body: B) -> Result<Bytes, B::Error> {
    let Some(length) = body.size_hint().exact().and_then(|length| usize::try_from(length).ok()) else {
        return Ok(body.collect().await?.to_bytes());
    };
    let mut joined = Vec::new();
    while let Some(frame) = body.frame().await {
        let data = frame?.into_data().unwrap_or_default();
        if joined.is_empty() {
            if body.is_end_stream() {
                return Ok(data);
            }
            joined.reserve_exact(length);
        }
        joined.extend_from_slice(&data);
    }
    Ok(joined.into())
}

/// Copies only what is not UTF-8, to repair it.
fn text_of(bytes: Bytes) -> ByteString {
    ByteString::try_from(bytes.clone())
        .unwrap_or_else(|_| String::from_utf8_lossy(&bytes).into_owned().into())
}

pub(crate) fn is_event_stream(response: &Response<Incoming>) -> bool {
    media_type(response).is_some_and(|kind| kind.eq_ignore_ascii_case("text/event-stream"))
}

pub(crate) fn is_json(response: &Response<Incoming>) -> bool {
    media_type(response).is_some_and(|kind| kind.eq_ignore_ascii_case("application/json"))
}

pub(crate) fn media_type(response: &Response<Incoming>) -> Option<&str> {
    Some(response.headers().get(CONTENT_TYPE)?.to_str().ok()?.split(';').next()?.trim())
}

/// Returns the error for an unsuccessful status, with the delay that the upstream asks for.
pub(crate) fn status_error(response: &Response<Incoming>) -> UpstreamError {
    let wait = response.headers().get(RETRY_AFTER).and_then(|wait| wait.to_str().ok()?.trim().parse().ok());
    UpstreamError::Status { status: response.status().as_u16(), retry_after: wait.map(Duration::from_secs) }
}

/// What MCP uses of an event.
#[derive(PartialEq, Eq, Debug, Default)]
pub(crate) struct McpEvent {
    pub(crate) data: Option<ByteString>,
    pub(crate) id: Option<String>,
    pub(crate) retry_ms: Option<u64>,
}

impl McpEvent {
    /// Ignores the data of an event that has none of the `names`. `None` if nothing is left.
    fn of(event: &SseEvent, names: &[&[u8]]) -> Option<Self> {
        let fields = event.fields();
        let data = fields.data.filter(|_| names.contains(&fields.name.unwrap_or_default()));
        let data = data.map(|data| match data {
            Cow::Borrowed(line) if line.len() >= SHARED_BYTES_MIN => event.bytes().slice_ref(line),
            other => other.into_owned().into(),
        });
        let id = fields.id.map(|id| String::from_utf8_lossy(id).into_owned());
        Some(Self { data: data.map(text_of), id, retry_ms: fields.retry_ms })
            .filter(|found| *found != Self::default())
    }
}

/// A response body that is read as events.
pub(crate) struct SseBody {
    body: Inflated,
    framer: SseFramer,
    sent: Redactor,
    tokens: Arc<SentTokens>,
    bytes_max: usize,
}

impl SseBody {
    pub(crate) fn new(mut response: Response<Incoming>, wire: &Wire) -> Self {
        let (sent, tokens, bytes_max) =
            (take_redactor(&mut response), wire.tokens.clone(), wire.message_bytes_max);
        Self {
            sent,
            tokens,
            body: inflated(response).into_body(),
            framer: SseFramer::new(bytes_max),
            bytes_max,
        }
    }

    /// Returns the address with which a stream of HTTP+SSE begins.
    pub(super) async fn endpoint(&mut self) -> Option<ByteString> {
        loop {
            // It may repeat the key in the upstream's URL.
            if let Some(endpoint) = self.next_unredacted(&[b"endpoint"]).await.ok()??.data {
                return Some(endpoint);
            }
        }
    }

    /// Waits for the first bytes. Returns true if the stream ends regularly without any.
    pub(crate) async fn is_empty(&mut self) -> bool {
        let Some(frame) = self.body.frame().await else { return true };
        self.framer.push(frame.ok().and_then(|frame| frame.into_data().ok()).unwrap_or_default());
        false
    }

    /// Reads the end of the stream after its answer, because a connection is used again only then.
    pub(crate) fn finish(mut self) {
        let mut end = Box::pin(async move { drop(self.body.frame().await) });
        if (&mut end).now_or_never().is_none() {
            tokio::spawn(tokio::time::timeout(END_WITHIN, end));
        }
    }

    /// Returns the next event. `None` at the end of the stream, which can be resumed even if it broke.
    /// Errors: an event is too long. The events after it can be read.
    pub(crate) async fn next(&mut self) -> Result<Option<McpEvent>, UpstreamError> {
        let Some(mut event) = self.next_unredacted(MESSAGES).await? else { return Ok(None) };
        // A copy, because a stream can outlive any number of tokens.
        let mut sent = self.sent.clone();
        self.tokens.add_to(&mut sent);
        event.data = event.data.map(|data| sent.text(data));
        Ok(Some(event))
    }

    async fn next_unredacted(&mut self, names: &[&[u8]]) -> Result<Option<McpEvent>, UpstreamError> {
        let bytes_max = self.bytes_max;
        loop {
            while let Some(event) =
                self.framer.next_event().map_err(|_| UpstreamError::TooLarge { bytes_max })?
            {
                if let Some(found) = McpEvent::of(&event, names) {
                    return Ok(Some(found));
                }
            }
            match self.body.frame().await {
                Some(Ok(frame)) => self.framer.push(frame.into_data().unwrap_or_default()),
                Some(Err(_)) | None => return Ok(None),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_mcp_protocol::json::RawObject;

    use super::*;

    #[tokio::test]
    async fn a_body_in_several_frames_is_read_whole_or_refused() {
        let text = format!(r#"{{"a":"{}","b":1}}"#, "x".repeat(10_000));
        let line = RawObject::parse(text.as_str()).unwrap().to_line();
        let first_bytes = line.clone().pieces().next().unwrap().len();
        assert_eq!(read_to_end(Limited::new(line.clone(), text.len())).await.unwrap(), text);
        for bytes_max in [first_bytes, text.len() - 1] {
            assert!(read_to_end(Limited::new(line.clone(), bytes_max)).await.is_err(), "{bytes_max}");
        }
    }

    #[test]
    fn only_events_called_message_carry_data() {
        let read = |raw: &'static [u8]| McpEvent::of(&SseEvent::from_bytes(raw.into()), MESSAGES);
        for raw in [&b"data: caf\xe9"[..], b"event: message\ndata: caf\xe9", b"event\ndata: caf\xe9"] {
            assert_eq!(read(raw).unwrap().data.unwrap(), "caf\u{fffd}");
        }
        assert_eq!(read(b": ping\nevent: Message\ndata: a"), None);
        let other = McpEvent { data: None, id: Some("1".to_owned()), retry_ms: Some(30) };
        assert_eq!(read(b"event: ping\nid: 1\nretry: 30\ndata: a"), Some(other));
    }

    #[test]
    fn only_short_data_is_copied() {
        for (bytes, is_shared) in [(SHARED_BYTES_MIN - 1, false), (SHARED_BYTES_MIN, true)] {
            let event = SseEvent::new(None, &vec![b'x'; bytes]);
            let data = McpEvent::of(&event, MESSAGES).unwrap().data.unwrap();
            assert_eq!(
                (data.len(), event.bytes().as_ptr_range().contains(&data.as_ptr())),
                (bytes, is_shared)
            );
        }
    }

    #[tokio::test]
    async fn a_single_frame_is_not_copied() {
        let frame = Bytes::from_static(b"{}");
        assert_eq!(
            read_to_end(Limited::new(Line::from(frame.clone()), 2)).await.unwrap().as_ptr(),
            frame.as_ptr()
        );
    }

    #[test]
    fn invalid_messages_of_a_batch_are_skipped() {
        let ping = r#"{"jsonrpc":"2.0","id":1,"method":"ping"}"#;
        assert_eq!(parse_messages(format!("[{ping},7,{{}},{ping}]")).unwrap().len(), 2);
        assert!(parse_messages("{}").is_err());
    }

    #[test]
    fn byte_order_mark_is_ignored() {
        assert!(parse_messages("\u{feff}{\"jsonrpc\":\"2.0\",\"id\":1,\"result\":{}}").is_ok());
    }
}
