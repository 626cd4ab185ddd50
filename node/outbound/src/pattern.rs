//! Patterns of destinations, for exceptions from the proxy and for TLS settings by host. Names are never resolved to
//! match them.

use std::net::IpAddr;

use ipnet::IpNet;

use crate::destination::{Destination, Host, split_port};

pub(crate) struct Pattern {
    hosts: Hosts,
    port: Option<u16>,
}

enum Hosts {
    All,
    /// Names without a dot.
    Unqualified,
    Network(IpNet),
    Domain {
        name: String,
        itself: bool,
        subdomains: bool,
    },
}

impl Pattern {
    /// A name matches only itself, and `*.NAME` only its subdomains.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        if let Ok(network) = text.replace(['[', ']'], "").parse() {
            return Some(Self { hosts: Hosts::Network(network), port: None });
        }
        let (host, port) = split_port(text)?;
        let parent = host.strip_prefix("*.").or_else(|| host.strip_prefix('.'));
        let hosts = match host {
            "*" => Hosts::All,
            "<local>" => Hosts::Unqualified,
            _ if host.ends_with(".*") => Hosts::Network(leading_octets(host.trim_end_matches(".*"))?),
            _ => match Host::parse(parent.unwrap_or(host))? {
                Host::Ip(ip) => Hosts::Network(ip.into()),
                Host::Name(name) if name.contains(['*', ',', ';']) => return None,
                Host::Name(name) => {
                    let name = name.trim_end_matches('.').to_owned();
                    Hosts::Domain { name, itself: parent.is_none(), subdomains: parent.is_some() }
                }
            },
        };
        Some(Self { hosts, port })
    }

    /// Reads an entry of `NO_PROXY`. As in curl, a name matches itself and its subdomains, however it is written.
    pub(crate) fn exception(text: &str) -> Option<Self> {
        let text = text.split_once("://").map_or(text, |(_, rest)| rest.trim_end_matches('/'));
        let mut pattern = Self::parse(text)?;
        if let Hosts::Domain { itself, subdomains, .. } = &mut pattern.hosts {
            (*itself, *subdomains) = (true, true);
        }
        Some(pattern)
    }

    /// Returns this exception as `NO_PROXY` entries for other programs. Each of them ignores the forms that it does not
    /// know, except httpx, which fails on IPv6 ranges and brackets.
    pub(crate) fn portable_entries(&self) -> Vec<String> {
        // httpx never matches a default port.
        let port = self
            .port
            .filter(|port| ![80, 443].contains(port))
            .map(|port| format!(":{port}"))
            .unwrap_or_default();
        let is_plain = |name: &str| {
            !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
        };
        match &self.hosts {
            Hosts::All if self.port.is_none() => vec!["*".to_owned()],
            // Node.js needs the dot to match subdomains; httpx needs the bare name to match the domain itself.
            Hosts::Domain { name, .. } if is_plain(name) => {
                vec![format!("{name}{port}"), format!(".{name}{port}")]
            }
            Hosts::Network(IpNet::V4(one)) if one.prefix_len() == 32 => vec![format!("{}{port}", one.addr())],
            Hosts::Network(IpNet::V6(one)) if one.prefix_len() == 128 => vec![one.addr().to_string()],
            // Node.js reads only the second form.
            Hosts::Network(IpNet::V4(range)) if self.port.is_none() => {
                vec![range.trunc().to_string(), format!("{}-{}", range.network(), range.broadcast())]
            }
            Hosts::All | Hosts::Unqualified | Hosts::Network(_) | Hosts::Domain { .. } => Vec::new(),
        }
    }

    pub(crate) fn matches(&self, to: &Destination) -> bool {
        let is_host = match (&self.hosts, &to.host) {
            (Hosts::All, _) => true,
            (Hosts::Unqualified, Host::Name(host)) => !host.contains('.'),
            (Hosts::Network(network), Host::Ip(ip)) => network.contains(ip),
            (Hosts::Domain { name, itself, subdomains }, Host::Name(host)) => {
                let labels = host.trim_end_matches('.').strip_suffix(name.as_str());
                labels.is_some_and(|labels| {
                    (*itself && labels.is_empty()) || (*subdomains && labels.ends_with('.'))
                })
            }
            _ => false,
        };
        is_host && self.port.is_none_or(|port| port == to.port)
    }
}

/// Returns `10.1.0.0/16` for `10.1`.
fn leading_octets(text: &str) -> Option<IpNet> {
    let (mut octets, mut bits) = ([0_u8; 4], 0);
    for (at, octet) in text.split('.').enumerate() {
        *octets.get_mut(at)? = octet.parse().ok()?;
        bits += 8;
    }
    IpNet::new(IpAddr::from(octets), bits).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(pattern: Option<Pattern>, matching: &str, others: &str) {
        let pattern = pattern.unwrap();
        for (all, expected) in [(matching, true), (others, false)] {
            for (host, port) in all.split_whitespace().map(|text| split_port(text).unwrap()) {
                let to = Destination::new(host, port.unwrap_or(443)).unwrap();
                assert_eq!(pattern.matches(&to), expected, "{to}");
            }
        }
    }

    #[test]
    fn exceptions_take_the_usual_forms() {
        for text in ["corp.test", ".corp.test", "*.CORP.test", "corp.test.", "https://corp.test/"] {
            check(
                Pattern::exception(text),
                "corp.test a.b.Corp.test corp.test.",
                "notcorp.test corp.test.other",
            );
        }
        for (text, matching, others) in [
            ("*", "a.test 10.0.0.1", ""),
            ("<local>", "vault", "vault.test ::2"),
            ("a.test:8443", "a.test:8443", "a.test"),
            ("10.0.0.1", "10.0.0.1 10.1", "110.0.0.1 10.0.0.10"),
            ("10.1.2.3/16", "10.1.255.1 ::ffff:10.1.0.1", "10.2.0.1 a.test"),
            ("10.1.*.*", "10.1.2.3", "10.10.2.3 10.1.a.test"),
            ("fd00::/8", "[fd00::1]", "fe80::1"),
            ("fd00::1", "[fd00:0::1]:80", "fd00::2"),
            ("[fd00::1]:80", "[fd00::1]:80", "fd00::1"),
        ] {
            check(Pattern::exception(text), matching, others);
        }
        for text in ["", "10.0.0.0/33", "a.test:x", "a*.test", "a.test,b.test", "1.2.3.4.5.*"] {
            assert!(Pattern::exception(text).is_none(), "{text}");
        }
    }

    #[test]
    fn hosts_match_exactly() {
        check(Pattern::parse("corp.test"), "corp.test CORP.test.", "a.corp.test");
        check(Pattern::parse("*.corp.test"), "a.corp.test", "corp.test acorp.test");
    }
}
