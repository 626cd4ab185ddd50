//! The cookies of sessions and logins.

use http::HeaderMap;
use http::header::{HeaderValue, SET_COOKIE};

use crate::dispatch::ROOT;

/// A cookie that lasts until the browser closes. Its path keeps it away from MCP requests, which may be proxied.
#[derive(Clone, Copy)]
pub(crate) struct Cookie(&'static str);

impl Cookie {
    pub(crate) const SESSION: Self = Self("only1mcp-console");
    /// The time of the user's last request in the session.
    pub(crate) const ACTIVITY: Self = Self("only1mcp-console-activity");
    /// A random value that ties the steps of a login to one browser.
    pub(crate) const LOGIN: Self = Self("only1mcp-console-login");

    pub(crate) fn get(self, request: &HeaderMap) -> Option<&str> {
        crate::context::cookie(request, self.0)
    }

    /// An empty value deletes the cookie.
    pub(crate) fn set(self, response: &mut HeaderMap, value: &str, is_secure: bool) {
        let secure = if is_secure { "; Secure" } else { "" };
        let expiry = if value.is_empty() { "; Max-Age=0" } else { "" };
        // `Strict` would leave it out after a provider's redirect, or a link in an email.
        let cookie = format!("{}={value}; Path={ROOT}; HttpOnly; SameSite=Lax{secure}{expiry}", self.0);
        if let Ok(cookie) = HeaderValue::from_str(&cookie) {
            response.append(SET_COOKIE, cookie);
        }
    }
}
