//! Sends requests with an OAuth token, and once more with another where the upstream refuses that. Source: RFC 6750.

use std::sync::Arc;

use http::header::{AUTHORIZATION, WWW_AUTHENTICATE};
use http::{HeaderValue, Request, Response, StatusCode};
use hyper::body::Incoming;

use crate::json::Line;
use crate::ports::{Challenge, NoToken, TokenRequest, UpstreamAccess};
use crate::upstream::{HttpClient, UpstreamError};

#[derive(Clone)]
pub(super) struct Bearer {
    pub(super) access: Arc<dyn UpstreamAccess>,
    pub(super) request: TokenRequest,
}

impl Bearer {
    /// `insists`: false for background requests, which would otherwise refresh tokens in a loop.
    pub(super) async fn send(
        &self,
        client: &HttpClient,
        request: Request<Line>,
        insists: bool,
    ) -> Result<Response<Incoming>, UpstreamError> {
        let mut token = self.token(None).await?;
        for is_repeated in [false, true] {
            let mut request = request.clone();
            if let Some(mut value) =
                token.as_ref().and_then(|token| HeaderValue::from_str(&format!("Bearer {token}")).ok())
            {
                value.set_sensitive(true);
                request.headers_mut().insert(AUTHORIZATION, value);
            }
            let response = client.send(request).await?;
            let challenges =
                response.headers().get_all(WWW_AUTHENTICATE).iter().filter_map(|value| value.to_str().ok());
            let header = challenges.collect::<Vec<_>>().join(", ");
            let lacks_scope =
                response.status() == StatusCode::FORBIDDEN && header.contains("insufficient_scope");
            if !insists || !(lacks_scope || response.status() == StatusCode::UNAUTHORIZED) {
                return Ok(response);
            }
            token = self.token(Some(Challenge { header, token, lacks_scope, is_repeated })).await?;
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
