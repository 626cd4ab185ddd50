//! Sends requests with an OAuth token or a personal key, and once more with another where the upstream refuses that.
//! Source: RFC 6750.

use std::sync::{Arc, OnceLock};

use http::header::WWW_AUTHENTICATE;
use http::{HeaderName, HeaderValue, Request, Response, StatusCode};
use hyper::body::Incoming;
use only1mcp_cluster::{Challenge, NoToken, TokenRequest};
use only1mcp_domain::model::Flow;
use only1mcp_mcp_protocol::json::Line;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::client::HttpClient;
use crate::error::UpstreamError;
use crate::ports::UpstreamAccess;

#[derive(Clone)]
pub(crate) struct Bearer {
    access: Arc<dyn UpstreamAccess>,
    request: TokenRequest,
    /// Of the personal key with which the connection began, or of the login that it lacked. Unset if its session has state to keep.
    key_revision: Arc<OnceLock<Option<u64>>>,
    session: Arc<OnceLock<BoundSession>>,
}

/// Some servers tie a session to the token that opened it, and reject every later one.
struct BoundSession {
    lost: CancellationToken,
    /// The last rejection, unless a request has been accepted since.
    rejection: Mutex<Option<Challenge>>,
}

impl Bearer {
    pub(crate) fn new(access: Arc<dyn UpstreamAccess>, request: TokenRequest) -> Self {
        Self { access, request, key_revision: Arc::default(), session: Arc::default() }
    }

    /// From now on, the rejection of a renewed token ends the session instead of the login.
    pub(crate) fn enter_session(&self, lost: CancellationToken) {
        self.session.get_or_init(|| BoundSession { lost, rejection: Mutex::default() });
    }

    /// Reports the rejection that ended the session, because a new session did not help.
    /// Errors: the login that is needed.
    pub(crate) async fn report_rejection(&self) -> Result<(), UpstreamError> {
        let Some(rejection) = self.session.get().and_then(|session| session.rejection.lock().take()) else {
            return Ok(());
        };
        self.token(Some(rejection)).await.map(drop)
    }

    /// Whether the person has replaced or removed their key. The connection's session and lists belong to the old one.
    pub(crate) fn has_key_changed(&self) -> bool {
        self.key_revision.get().is_some_and(|first| *first != self.access.login_revision(&self.request))
    }

    /// `insists`: false for background requests, which would otherwise refresh tokens in a loop.
    /// `record` gets each token before it is sent.
    pub(crate) async fn send(
        &self,
        client: &HttpClient,
        request: Request<Line>,
        insists: bool,
        mut record: impl FnMut(&str),
    ) -> Result<Response<Incoming>, UpstreamError> {
        let handling = &self.request.upstream.handling;
        let Some(oauth) = &handling.oauth else { return client.send(request).await };
        let name = HeaderName::try_from(oauth.key.header_name())
            .map_err(|_| UpstreamError::Connect { why: "one of its headers is not valid" })?;
        let is_key = oauth.flow == Flow::PersonalKey;
        let mut token = self.token(None).await?;
        if (is_key || token.is_none()) && !handling.stateful {
            self.key_revision.get_or_init(|| self.access.login_revision(&self.request));
        }
        for is_repeated in [false, true] {
            let mut request = request.clone();
            if let Some(mut value) =
                token.as_ref().and_then(|token| HeaderValue::try_from(oauth.key.header_value(token)).ok())
            {
                value.set_sensitive(true);
                request.headers_mut().insert(&name, value);
            }
            if let Some(token) = &token {
                record(token);
            }
            let response = client.send(request).await?;
            let challenges = response
                .headers()
                .get_all(WWW_AUTHENTICATE)
                .iter()
                .map(|value| String::from_utf8_lossy(value.as_bytes()));
            let header = challenges.collect::<Vec<_>>().join(", ");
            let lacks_scope =
                response.status() == StatusCode::FORBIDDEN && header.contains("insufficient_scope");
            let status = response.status();
            // Many servers reject a key with 403. From an HTTP API, that is also the result of one operation.
            let rejects_key = is_key && status == StatusCode::FORBIDDEN && handling.openapi.is_empty();
            let rejects_token = status == StatusCode::UNAUTHORIZED
                || (status.is_client_error() && header.contains("invalid_token"));
            if !insists || !(lacks_scope || rejects_key || rejects_token) {
                if let Some(session) = self.session.get().filter(|_| insists) {
                    *session.rejection.lock() = None;
                }
                return Ok(response);
            }
            let challenge = Challenge { header, token, lacks_scope, is_repeated };
            if let Some(session) = self.session.get() {
                let earlier = session.rejection.lock().replace(challenge.clone());
                let is_renewed =
                    is_repeated || earlier.is_some_and(|earlier| earlier.token != challenge.token);
                if is_renewed && !lacks_scope {
                    session.lost.cancel();
                    return Err(UpstreamError::SessionLost { status: status.as_u16() });
                }
            }
            token = self.token(Some(challenge)).await?;
        }
        Err(UpstreamError::Status { status: StatusCode::UNAUTHORIZED.as_u16(), retry_after: None })
    }

    async fn token(&self, challenge: Option<Challenge>) -> Result<Option<String>, UpstreamError> {
        let found = self.access.upstream_token(TokenRequest { challenge, ..self.request.clone() }).await;
        found.map_err(|none| match none {
            NoToken::LogIn(url) => UpstreamError::LoginRequired { url },
            NoToken::Failed(why) => UpstreamError::NoToken { why },
        })
    }
}
