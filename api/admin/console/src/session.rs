//! The credentials of a request: a session cookie, or the bearer token of a tool.

use std::time::Duration;

use http::header::{ACCEPT, AUTHORIZATION, USER_AGENT};
use http::request::Parts;
use http::{HeaderMap, HeaderValue};
use only1mcp_domain::secret;
use only1mcp_login::{Browser, ConsoleSession, SessionError};
use subtle::ConstantTimeEq as _;

use crate::cookie::Cookie;
use crate::dispatch::{Console, FRAGMENT_HEADER};
use crate::error::ConsoleError;
use crate::origin::header;
use crate::params::Params;

/// The form field that holds the CSRF token.
pub(crate) const CSRF_FIELD: &str = "_csrf";
/// A browser reconnects after this time, which checks its session again.
const STREAM_TIME_MAX: Duration = Duration::from_secs(15 * 60);

pub(crate) struct Session {
    /// The `authorization` header of calls to the admin services.
    pub(crate) authorization: HeaderValue,
    /// `None` for a bearer token.
    cookie: Option<CookieState>,
}

struct CookieState {
    session: ConsoleSession,
    remaining: Duration,
    new_activity: Option<String>,
}

impl Session {
    /// A browser never adds an `Authorization: Bearer` header by itself, so such requests need no token.
    pub(crate) fn csrf_token(&self) -> &str {
        self.cookie.as_ref().map_or("", |cookie| cookie.session.csrf_token.as_str())
    }

    pub(crate) fn has_cookie(&self) -> bool {
        self.cookie.is_some()
    }

    pub(crate) fn check_form(&self, form: &Params) -> Result<(), ConsoleError> {
        if self.has_cookie() { check_token(form, self.csrf_token()) } else { Ok(()) }
    }

    /// Returns how long the session lasts without another request of the user.
    pub(crate) fn remaining(&self) -> Option<Duration> {
        self.cookie.as_ref().map(|cookie| cookie.remaining)
    }

    /// Returns how long a stream may stay open. It does not outlast the session.
    pub(crate) fn stream_time(&self) -> Option<Duration> {
        self.cookie.as_ref().map(|cookie| cookie.remaining.min(STREAM_TIME_MAX))
    }

    /// Postpones the idle timeout, if the user made this request.
    pub(crate) fn record_activity(&self, response: &mut HeaderMap) {
        if let Some(CookieState { session, new_activity: Some(activity), .. }) = &self.cookie {
            Cookie::ACTIVITY.set(response, activity, session.is_secure);
        }
    }
}

pub(crate) fn check_token(form: &Params, expected: &str) -> Result<(), ConsoleError> {
    let is_equal = bool::from(form.get(CSRF_FIELD).as_bytes().ct_eq(expected.as_bytes()));
    if is_equal && !expected.is_empty() { Ok(()) } else { Err(ConsoleError::Csrf) }
}

pub(crate) fn bearer_header(token: &str) -> Option<HeaderValue> {
    let mut value = HeaderValue::from_str(&format!("Bearer {token}")).ok()?;
    value.set_sensitive(true);
    Some(value)
}

/// Whether a page or the browser made the request by itself: a deferred load, a stream or a prefetch.
pub(crate) fn is_background(request: &Parts) -> bool {
    request.headers.contains_key(FRAGMENT_HEADER)
        || request.headers.contains_key("sec-purpose")
        || header(request, ACCEPT.as_str()).contains("text/event-stream")
}

impl Console {
    pub(crate) fn browser(&self, request: &Parts) -> Browser {
        Browser {
            source: self.port.source(&request.extensions).map(|address| address.to_canonical()),
            user_agent: header(request, USER_AGENT.as_str()).to_owned(),
        }
    }

    /// Returns the session in the request's cookies, which may have ended.
    pub(crate) fn stored_session(&self, request: &Parts) -> Option<ConsoleSession> {
        let activity = Cookie::ACTIVITY.get(&request.headers).unwrap_or_default();
        self.logins.open(Cookie::SESSION.get(&request.headers)?, activity)
    }

    /// Returns `None` if the request has no credentials. The cookie comes first, because a proxy may add a token of its own.
    pub(crate) async fn authenticate(&self, request: &Parts) -> Result<Option<Session>, SessionError> {
        let Some(session) = self.stored_session(request) else {
            let authorization =
                secret::bearer(header(request, AUTHORIZATION.as_str())).and_then(bearer_header);
            return Ok(authorization.map(|authorization| Session { authorization, cookie: None }));
        };
        let access = self.logins.authorize(&session, !is_background(request), &self.browser(request)).await?;
        let authorization = bearer_header(&access.bearer_token).ok_or(SessionError::Ended)?;
        let remaining = Duration::from_millis(access.remaining_ms);
        let cookie = Some(CookieState { session, remaining, new_activity: access.activity });
        Ok(Some(Session { authorization, cookie }))
    }
}
