//! Checks whether a browser's page may use the gateway, by the request's `Origin` header.
//!
//! The origin is compared with configured names only. The `Host` header proves nothing: a foreign page can reach any
//! address under its own name (DNS rebinding), and then `Host` and `Origin` match.

use std::net::IpAddr;

/// The origins from which requests are allowed.
pub(crate) struct Allowed<'a> {
    /// The origins that the tenant allows.
    pub(crate) origins: &'a [String],
    /// The configured addresses of the nodes and the tenant's domain, as `host` or `host:port`.
    pub(crate) hosts: &'a [String],
    /// The host and port that the request was sent to. Set only if that host and the client are on this machine.
    pub(crate) loopback: Option<&'a str>,
}

struct Origin<'a> {
    scheme: &'a str,
    host: &'a str,
    port: Option<u16>,
}

impl<'a> Origin<'a> {
    fn of(text: &'a str) -> Option<Self> {
        let (scheme, authority) = text.trim_end_matches('/').split_once("://")?;
        let (host, port) = split(authority, scheme);
        (!host.is_empty()).then_some(Self { scheme, host, port })
    }

    fn is(&self, other: &Self) -> bool {
        self.scheme.eq_ignore_ascii_case(other.scheme)
            && self.host.eq_ignore_ascii_case(other.host)
            && self.port == other.port
    }

    /// A configured name without a port stands for every port of that host.
    fn is_of(&self, name: &str) -> bool {
        let (host, port) = split(name, "");
        self.host.eq_ignore_ascii_case(host) && port.is_none_or(|port| self.port == Some(port))
    }
}

impl Allowed<'_> {
    /// Whether requests from `origin`, the header's value, are allowed.
    pub(crate) fn allows(&self, origin: &str) -> bool {
        // A tenant may also allow a value that is no address, such as `null`.
        if self.origins.iter().any(|one| one.trim_end_matches('/').eq_ignore_ascii_case(origin)) {
            return true;
        }
        let Some(origin) = Origin::of(origin) else { return false };
        let named = self.origins.iter().filter_map(|one| Origin::of(one)).any(|one| origin.is(&one));
        let own = || self.hosts.iter().any(|host| origin.is_of(host));
        let here = || {
            let sent_to = self.loopback.map(|authority| split(authority, origin.scheme));
            sent_to.is_some_and(|(_, port)| is_loopback(origin.host) && origin.port == port)
        };
        named || own() || here()
    }
}

/// Returns the host without its port.
pub(crate) fn host_of(authority: &str) -> &str {
    split(authority, "").0
}

/// Returns the host and port. The default port of `scheme` is used if `authority` has none.
fn split<'a>(authority: &'a str, scheme: &str) -> (&'a str, Option<u16>) {
    let usual = match scheme.to_ascii_lowercase().as_str() {
        "https" => Some(443),
        "http" => Some(80),
        _ => None,
    };
    // An IPv6 address has colons of its own, within brackets.
    let after_address = authority.rfind(']').map_or(0, |at| at + 1);
    let (address, rest) = authority.split_at(after_address);
    match rest.split_once(':') {
        Some((name, port)) if address.is_empty() => (name, port.parse().ok()),
        Some((_, port)) => (address, port.parse().ok()),
        None if address.is_empty() => (rest, usual),
        None => (address, usual),
    }
}

pub(crate) fn is_loopback(host: &str) -> bool {
    let address = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    host.eq_ignore_ascii_case("localhost") || address.is_ok_and(|ip| ip.to_canonical().is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(names: &[&str]) -> Vec<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn only_configured_origins_are_allowed() {
        let origins = names(&["https://app.example/", "http://dev.example:80"]);
        let hosts = names(&["mcp.acme.example", "10.0.0.1:7400", "[fd00::1]:7400", "gw.example:443"]);
        let allowed = Allowed { origins: &origins, hosts: &hosts, loopback: None };
        for good in [
            "https://APP.example",
            "https://app.example:443",
            "http://dev.example",
            "https://mcp.acme.example",
            "https://mcp.acme.example:8443",
            "https://10.0.0.1:7400",
            "http://[fd00::1]:7400",
            "https://gw.example",
        ] {
            assert!(allowed.allows(good), "{good}");
        }
        for bad in [
            "null",
            "",
            "https://",
            "http://app.example",
            "https://app.example:8443",
            "https://app.example.evil",
            "https://10.0.0.1",
            "https://gw.example:7400",
            "http://localhost:7400",
            "mcp.acme.example",
        ] {
            assert!(!allowed.allows(bad), "{bad}");
        }
    }

    #[test]
    fn local_pages_are_allowed_on_the_gateways_port() {
        let allowed = |loopback| Allowed { origins: &[], hosts: &[], loopback };
        for good in ["http://localhost:7400", "http://127.0.0.1:7400", "https://[::1]:7400"] {
            assert!(allowed(Some("127.0.0.1:7400")).allows(good), "{good}");
            assert!(!allowed(None).allows(good), "{good}");
        }
        for bad in ["http://localhost:5173", "http://localhost", "http://evil.example:7400"] {
            assert!(!allowed(Some("127.0.0.1:7400")).allows(bad), "{bad}");
        }
    }

    #[test]
    fn host_is_split_from_its_port() {
        assert_eq!(host_of("gw.example:1"), "gw.example");
        assert_eq!(host_of("[::1]:8080"), "[::1]");
        assert_eq!(host_of("[::1]"), "[::1]");
    }
}
