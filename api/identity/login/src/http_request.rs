//! A request as the steps of a login read it: its parameters, cookies, and where it comes from.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use axum::extract::{ConnectInfo, FromRequest, Request};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::HeaderMap;
use http::header::{AUTHORIZATION, CONTENT_TYPE, HOST, USER_AGENT};
use http::request::Parts;
use only1mcp_domain::{limits, secret};
use only1mcp_identity::Token;

use crate::answer::{Answer, refuse};
use crate::cookies::cookie_values;

/// How long the body of a request may take to arrive.
pub(crate) const BODY_TIME: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct HttpRequest {
    pub(crate) source: Option<IpAddr>,
    pub(crate) user_agent: String,
    pub(crate) host: String,
    pub(crate) body: Bytes,
    /// Query and form parameters. A parameter with conflicting values is omitted.
    parameters: BTreeMap<String, Option<String>>,
    headers: HeaderMap,
}

impl<S: Send + Sync> FromRequest<S> for HttpRequest {
    type Rejection = Answer;

    async fn from_request(request: Request, state: &S) -> Result<Self, Answer> {
        let (Parts { uri, headers, extensions, .. }, body) = request.into_parts();
        let source = extensions.get::<ConnectInfo<SocketAddr>>().map(|info| info.0.ip().to_canonical());
        let mut rest = Request::new(body);
        *rest.headers_mut() = headers.clone();
        *rest.extensions_mut() = extensions;
        let body = tokio::time::timeout(BODY_TIME, Bytes::from_request(rest, state)).await;
        let body = body.map_err(|_late| refuse("invalid_request", "the body did not arrive in time"))?;
        let body = body.map_err(axum::response::IntoResponse::into_response)?;
        let text =
            |name| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default().to_owned();
        let authority = uri.authority().map(ToString::to_string);
        let mut parameters = BTreeMap::new();
        let asked = url::form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes());
        for (name, value) in asked.chain(url::form_urlencoded::parse(&body)) {
            let value = Some(value.into_owned());
            parameters
                .entry(name.into_owned())
                .and_modify(|known| {
                    if *known != value {
                        *known = None
                    }
                })
                .or_insert(value);
        }
        let host = authority.unwrap_or_else(|| text(HOST));
        let user_agent = text(USER_AGENT);
        Ok(Self { source, host, body, parameters, headers, ..Self::default() }.with_user_agent(&user_agent))
    }
}

impl HttpRequest {
    /// A request that has only a source address.
    pub(crate) fn from(source: Option<IpAddr>) -> Self {
        Self { source, ..Self::default() }
    }

    /// Keeps as much of the name as an audit event holds.
    pub(crate) fn with_user_agent(self, name: &str) -> Self {
        Self { user_agent: name.chars().take(limits::EVENT_TEXT_BYTES_MAX / 4).collect(), ..self }
    }

    /// Returns a parameter; empty if there is none.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.parameters.get(name).and_then(Option::as_deref).unwrap_or_default()
    }

    /// Returns the resource indicator; `None` if there are several, because a token has one audience.
    pub(crate) fn resource(&self) -> Option<&str> {
        self.parameters.get("resource").map_or(Some(""), Option::as_deref)
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.parameters.keys().map(String::as_str)
    }

    /// Returns the name of a parameter that has conflicting values.
    pub(crate) fn conflict(&self) -> Option<&str> {
        self.parameters.iter().find(|(_, value)| value.is_none()).map(|(name, _)| name.as_str())
    }

    /// Returns the id and the secret of HTTP Basic, which are encoded like a form. Source: RFC 6749, 2.3.1.
    fn basic(&self) -> Option<[String; 2]> {
        let value = self.headers.get(AUTHORIZATION)?.to_str().ok()?;
        let (scheme, encoded) = value.split_once(' ')?;
        let decoded =
            STANDARD.decode(encoded.trim()).ok().filter(|_| scheme.eq_ignore_ascii_case("basic"))?;
        // Some clients do not encode an id that is a URL, so the last colon counts.
        let (id, secret) = std::str::from_utf8(&decoded).ok()?.rsplit_once(':')?;
        let decode = |text: &str| {
            let whole = text.replace('=', "%3D").replace('&', "%26");
            url::form_urlencoded::parse(whole.as_bytes()).next().map(|(text, _)| text.into_owned())
        };
        Some([id, secret].map(|text| decode(text).unwrap_or_default()))
    }

    /// Returns the id that a client claims, by any method that the metadata advertises. It is not authenticated.
    pub(crate) fn client_id(&self) -> String {
        let in_form = Some(self.get("client_id").to_owned()).filter(|id| !id.is_empty());
        let asserted = || Token::parse(self.get("client_assertion")).map(|token| token.issuer().clone());
        in_form.or_else(|| self.basic().map(|[id, _]| id)).or_else(asserted).unwrap_or_default()
    }

    pub(crate) fn client_secret(&self) -> String {
        let in_form = Some(self.get("client_secret").to_owned()).filter(|secret| !secret.is_empty());
        in_form.or_else(|| self.basic().map(|[_, secret]| secret)).unwrap_or_default()
    }

    /// Returns the bearer token; empty if there is none.
    pub(crate) fn bearer(&self) -> &str {
        self.headers
            .get(AUTHORIZATION)
            .and_then(|value| secret::bearer(value.to_str().ok()?))
            .unwrap_or_default()
    }

    /// Whether it is no form of a browser. Those may have a bearer token too, from a proxy.
    pub(crate) fn is_of_program(&self) -> bool {
        let kind = self.headers.get(CONTENT_TYPE).map_or(&[][..], |value| value.as_bytes());
        // `curl --data` calls everything a form.
        kind.starts_with(b"application/json") || self.body.trim_ascii_start().starts_with(b"{")
    }

    pub(crate) fn cookie(&self, name: &str) -> Option<&str> {
        cookie_values(&self.headers, name).next()
    }
}
