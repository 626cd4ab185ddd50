//! Tests the host of a URL. A URL that parsers could split differently has no host here. Names are not resolved.
//! Source: RFC 3986, section 3.2; the WHATWG URL Standard, "Host parsing".

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::IpNet;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Host {
    /// In lower case, without a final dot.
    Name(String),
    Address(IpAddr),
}

/// One entry of a `hosts` condition.
#[derive(Clone, Debug)]
pub enum HostPattern {
    Name(String),
    /// The suffix, with its leading dot.
    Subdomains(String),
    Network(IpNet),
}

impl HostPattern {
    /// Reads a name, `*.domain`, an IP address or a CIDR range.
    pub fn new(text: &str) -> Option<Self> {
        if let Ok(network) =
            text.parse().or_else(|_| text.parse::<IpAddr>().map(|ip| ip.to_canonical().into()))
        {
            return Some(Self::Network(network));
        }
        let domain = text.strip_prefix("*.");
        let Host::Name(name) = name_or_ipv4(domain.unwrap_or(text))? else { return None };
        Some(if domain.is_some() { Self::Subdomains(format!(".{name}")) } else { Self::Name(name) })
    }

    pub(super) fn matches(&self, host: &Host) -> bool {
        match (self, host) {
            (Self::Name(expected), Host::Name(name)) => expected == name,
            (Self::Subdomains(suffix), Host::Name(name)) => name.ends_with(suffix),
            (Self::Network(network), Host::Address(address)) => network.contains(address),
            (Self::Name(_) | Self::Subdomains(_), Host::Address(_)) | (Self::Network(_), Host::Name(_)) => {
                false
            }
        }
    }
}

pub(super) fn host_of(url: &str) -> Option<Host> {
    let consists_of =
        |text: &str, more: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || more.contains(c));
    let (scheme, rest) = url.split_once("://")?;
    let authority = rest.split(['/', '?', '#']).next()?;
    let (user, address) = authority.split_once('@').unwrap_or(("", authority));
    (!scheme.is_empty() && consists_of(scheme, "+-.") && consists_of(user, "-._~%:+=!*")).then_some(())?;
    let (host, port) = match address.strip_prefix('[') {
        Some(rest) => {
            let (ip, port) = rest.split_once(']')?;
            (Host::Address(ip.parse::<Ipv6Addr>().ok()?.to_canonical()), port)
        }
        None => {
            let (name, port) = address.split_at(address.find(':').unwrap_or(address.len()));
            (name_or_ipv4(name)?, port)
        }
    };
    let is_port = port.is_empty() || port.strip_prefix(':')?.bytes().all(|byte| byte.is_ascii_digit());
    is_port.then_some(host)
}

fn name_or_ipv4(text: &str) -> Option<Host> {
    let name = text.strip_suffix('.').unwrap_or(text).to_ascii_lowercase();
    let is_label = |label: &str| {
        !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    name.split('.').all(is_label).then_some(())?;
    // Resolvers take `2130706433`, `0x7f.1` and `0177.0.0.1` for addresses too.
    let last = name.rsplit('.').next()?;
    if last.starts_with("0x") || last.bytes().all(|byte| byte.is_ascii_digit()) {
        return name.parse::<Ipv4Addr>().ok().map(|ip| Host::Address(ip.into()));
    }
    Some(Host::Name(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matches(pattern: &str, url: &str) -> Option<bool> {
        host_of(url).map(|host| HostPattern::new(pattern).unwrap().matches(&host))
    }

    #[test]
    fn hosts_match_by_name_subdomain_and_network() {
        for (pattern, url, expected) in [
            ("example.com", "HTTPS://Example.COM.:8443/a?b#c", true),
            ("example.com", "postgres://ann:p%40ss@example.com/db", true),
            ("example.com", "https://example.com.other.example/", false),
            ("example.com", "https://example.com@other.example/", false),
            ("example.com", "https://other.example?@example.com", false),
            ("*.example.com", "https://a.b.example.com", true),
            ("*.example.com", "https://example.com", false),
            ("*.example.com", "https://badexample.com", false),
            ("192.0.2.0/24", "http://192.0.2.7", true),
            ("192.0.2.0/24", "http://[::ffff:192.0.2.7]:80/", true),
            ("2001:db8::1", "http://[2001:DB8:0::1]/", true),
        ] {
            assert_eq!(matches(pattern, url), Some(expected), "{pattern} {url}");
        }
    }

    #[test]
    fn ambiguous_urls_have_no_host() {
        for url in [
            "example.com/a",
            "//example.com",
            "https:///example.com",
            r"https://other.example\@example.com",
            "https://a@b@example.com",
            "https://exa\tmple.com",
            "https://%65xample.com",
            "https://ｅxample.com",
            "https://example.com:80x",
            "http://3221225991",
            "http://0xc0.0.2.7",
            "http://0300.0.2.7",
        ] {
            assert_eq!(host_of(url), None, "{url}");
        }
    }

    #[test]
    fn patterns_are_hosts_alone() {
        for text in
            ["", "*", "https://example.com", "example.com:443", "example.com/a", "a.*.com", "*.1.2.3.4"]
        {
            assert!(HostPattern::new(text).is_none(), "{text}");
        }
    }
}
