//! The cookies of sessions and logins.

use cookie::time::Duration;
use cookie::{CookieBuilder, SameSite};
use http::HeaderMap;
use only1mcp_login::set_cookie;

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
        // `Strict` would leave it out after a provider's redirect, or a link in an email.
        let cookie = CookieBuilder::new(self.0, value).path(ROOT).same_site(SameSite::Lax).secure(is_secure);
        set_cookie(response, if value.is_empty() { cookie.max_age(Duration::ZERO) } else { cookie });
    }
}
