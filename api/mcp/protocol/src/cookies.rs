//! The cookies of one upstream session or one call. A jar serves a single origin, so `Secure` restricts
//! nothing further. `cookie_store` reads and matches each cookie, but its own store has no bounds.

use std::fmt;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;

use cookie_store::{Cookie, CookieExpiration, CookiePath};
use http::header::{COOKIE, SET_COOKIE};
use http::{HeaderMap, HeaderValue};
use parking_lot::Mutex;
use url::Url;

/// The oldest cookies are dropped beyond either bound.
const COOKIES_MAX: usize = 50;
/// Names, values and paths together. Common servers refuse a header of more than 8 KiB.
const JAR_BYTES_MAX: usize = 7 << 10;
/// For the library, where the host does not matter.
const ANY_HOST: &str = "localhost";

#[derive(Default)]
pub struct CookieJar {
    cookies: Mutex<Vec<StoredCookie>>,
    /// Most jars stay empty, and their requests skip the lock.
    is_used: AtomicBool,
    is_shared: AtomicBool,
}

struct StoredCookie {
    name: String,
    value: String,
    path: CookiePath,
    expires: CookieExpiration,
}

impl StoredCookie {
    /// `None` if it is malformed, too large, or for a domain that has none of the `hosts`.
    fn parse(text: &str, hosts: &[&str]) -> Option<Self> {
        let cookie = hosts.iter().find_map(|host| Cookie::parse(text, &url(host, "/")?).ok())?;
        let (name, value) = (cookie.name().to_owned(), cookie.value().to_owned());
        let stored = Self { name, value, path: cookie.path, expires: cookie.expires };
        (stored.bytes() <= JAR_BYTES_MAX).then_some(stored)
    }

    fn bytes(&self) -> usize {
        self.name.len() + self.value.len() + self.path.len()
    }

    fn is_live(&self) -> bool {
        !self.expires.is_expired()
    }
}

fn url(host: &str, path: &str) -> Option<Url> {
    Url::parse(&format!("https://{host}{path}")).ok()
}

impl CookieJar {
    /// Stores the cookies that a response sets. `hosts` are the names of its server.
    pub fn store(&self, response: &HeaderMap, hosts: &[&str]) {
        let texts = response.get_all(SET_COOKIE).iter().filter_map(|value| value.to_str().ok());
        texts.for_each(|text| self.set(text, hosts));
    }

    /// Stores the cookies of a `Cookie` header.
    pub fn restore(&self, header: &str) {
        header.split(';').for_each(|pair| self.set(pair, &[ANY_HOST]));
    }

    fn set(&self, text: &str, hosts: &[&str]) {
        let Some(new) = StoredCookie::parse(text, hosts).filter(|_| !self.is_shared()) else { return };
        let mut cookies = self.cookies.lock();
        cookies.retain(|old| old.is_live() && (&old.name, &*old.path) != (&new.name, &*new.path));
        cookies.extend(Some(new).filter(StoredCookie::is_live));
        while cookies.len() > COOKIES_MAX
            || cookies.iter().map(StoredCookie::bytes).sum::<usize>() > JAR_BYTES_MAX
        {
            cookies.remove(0);
        }
        self.is_used.store(true, SeqCst);
    }

    /// Adds the cookies for `path` to a request. A name that the request already has keeps its value.
    pub fn add_to(&self, path: &str, request: &mut HeaderMap) {
        if !self.is_used.load(SeqCst) {
            return;
        }
        let Some(url) = url(ANY_HOST, path) else { return };
        let mut header = request.get(COOKIE).map(|own| own.as_bytes().to_vec()).unwrap_or_default();
        for cookie in
            self.cookies.lock().iter().rev().filter(|cookie| cookie.is_live() && cookie.path.matches(&url))
        {
            let start = format!("{}=", cookie.name);
            if !header.split(|byte| *byte == b';').any(|pair| pair.trim_ascii().starts_with(start.as_bytes()))
            {
                let separator = if header.is_empty() { "" } else { "; " };
                header.extend([separator, &start, &cookie.value].concat().bytes());
            }
        }
        if let Some(mut value) = HeaderValue::from_bytes(&header).ok().filter(|value| !value.is_empty()) {
            value.set_sensitive(true);
            request.insert(COOKIE, value);
        }
    }

    /// Stops storing cookies, before the jar serves several callers. Those of the gateway's own handshake stay only if
    /// they lead to a session. INVARIANT: P7
    pub fn share(&self, has_session: bool) {
        self.is_shared.store(true, SeqCst);
        self.cookies.lock().retain(|_| has_session);
    }

    pub fn is_shared(&self) -> bool {
        self.is_shared.load(SeqCst)
    }
}

impl fmt::Debug for CookieJar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CookieJar").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(set: &[impl AsRef<str>]) -> String {
        let (jar, mut request) = (CookieJar::default(), HeaderMap::new());
        set.iter().for_each(|text| jar.set(text.as_ref(), &["10.0.0.1", "mcp.acme.test:8443"]));
        request.insert(COOKIE, HeaderValue::from_static("own=1"));
        jar.add_to("/v1/mcp", &mut request);
        request[COOKIE].to_str().unwrap().strip_prefix("own=1").unwrap().to_owned()
    }

    #[test]
    fn cookies_are_replaced_deleted_and_scoped() {
        for (set, expected) in [
            (["a=1", "a=\"2==\"; HttpOnly"], "; a=\"2==\""),
            (["a=1", "a=; Max-Age=0"], ""),
            (["a=1", "a=; Expires=Thu, 01-Jan-1970 00:00:01 GMT; path=/"], ""),
            (["a=1; Domain=.ACME.test", "b=1; Domain=me.test"], "; a=1"),
            (["a=1; Domain=10.0.0.1", "b=1; Domain=0.0.1"], "; a=1"),
            (["a=1; Domain=", "a=2; Domain=other.test"], "; a=1"),
            (["own=2", "nonsense"], ""),
            (["a=1; Path=/v1; Max-Age=99999999999999999999", "b=1; Path=/v"], "; a=1"),
        ] {
            assert_eq!(sent(&set), expected, "{set:?}");
        }
    }

    #[test]
    fn jar_is_bounded() {
        let many = |count| sent(&(0..count).map(|n| format!("c{n}=1")).collect::<Vec<_>>());
        assert!(many(COOKIES_MAX).contains("c0=") && !many(COOKIES_MAX + 1).contains("c0="));
        let with_large = |bytes: usize| sent(&["a=1".to_owned(), format!("b={}", "x".repeat(bytes - 2))]);
        assert!(with_large(JAR_BYTES_MAX - 3).ends_with("x; a=1"));
        assert!(with_large(JAR_BYTES_MAX - 2).ends_with('x'));
        assert_eq!(with_large(JAR_BYTES_MAX + 1), "; a=1");
    }
}
