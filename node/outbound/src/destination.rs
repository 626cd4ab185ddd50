//! A host and a port in canonical form, so that guards, exceptions and the proxy all see the same destination.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr};

use crate::Cause;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Host {
    Ip(IpAddr),
    /// In lower case. A trailing dot is kept, because it turns off the resolver's search list.
    Name(String),
}

impl Host {
    /// Reads the numeric forms that resolvers accept, such as `0x7f.1` and `2130706433`, as addresses.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        if let Ok(ip) = text.parse::<IpAddr>() {
            return Some(Self::Ip(ip.to_canonical()));
        }
        Some(match url::Host::parse(text).ok()? {
            url::Host::Domain(name) => Self::Name(name),
            url::Host::Ipv4(ip) => Self::Ip(ip.into()),
            url::Host::Ipv6(ip) => Self::Ip(ip.to_canonical()),
        })
    }

    /// Whether this is a usual name for "this host", which would mean another host to a proxy.
    pub(crate) fn is_localhost(&self) -> bool {
        match self {
            Self::Ip(IpAddr::V4(ip)) => *ip == Ipv4Addr::LOCALHOST || ip.is_unspecified(),
            Self::Ip(IpAddr::V6(ip)) => ip.is_loopback() || ip.is_unspecified(),
            Self::Name(name) => name.trim_end_matches('.').rsplit('.').next() == Some("localhost"),
        }
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ip(IpAddr::V4(ip)) => write!(f, "{ip}"),
            Self::Ip(IpAddr::V6(ip)) => write!(f, "[{ip}]"),
            Self::Name(name) => f.write_str(name),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Destination {
    pub(crate) host: Host,
    pub(crate) port: u16,
}

impl Destination {
    pub(crate) fn new(host: &str, port: u16) -> Result<Self, Cause> {
        Ok(Self { host: Host::parse(host).ok_or(Cause::InvalidUrl)?, port })
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}

/// Splits `HOST[:PORT]`. `None` if the port is not valid.
pub(crate) fn split_port(text: &str) -> Option<(&str, Option<u16>)> {
    match text.rsplit_once(':').filter(|(host, _)| host.ends_with(']') || !host.contains(':')) {
        Some((host, port)) => Some((host, Some(port.parse().ok()?))),
        None => Some((text, None)),
    }
}

/// Source: RFC 6890.
pub(crate) fn is_public(ip: IpAddr) -> bool {
    match ip.to_canonical() {
        IpAddr::V4(ip) => {
            let is_special = matches!(
                ip.octets(),
                [0 | 127 | 224.., ..] | [100, 64..=127, ..] | [192, 0, 0, _] | [198, 18 | 19, ..]
            );
            !(is_special || ip.is_private() || ip.is_link_local() || ip.is_documentation())
        }
        IpAddr::V6(ip) => match ip.segments() {
            [0x2001, ..0x200 | 0xdb8, ..] | [0x2002, ..] => false,
            [first, ..] => (0x2000..0x3fff).contains(&first),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_public_addresses_are_public() {
        let private = "0.0.0.0 10.0.0.1 100.64.0.1 127.0.0.2 169.254.0.1 172.16.0.1 192.168.0.1 224.0.0.1 :: ::1 \
                       ::ffff:10.0.0.1 64:ff9b::a00:1 2002:a00:1:: fd00::1 fe80::1";
        for (all, expected) in [(private, false), ("100.128.0.1 172.32.0.1 2600::1", true)] {
            all.split(' ').for_each(|ip| assert_eq!(is_public(ip.parse().unwrap()), expected, "{ip}"));
        }
    }

    #[test]
    fn numeric_forms_are_addresses() {
        for text in
            ["10.1", "0xa.0.0.1", "012.0.0.1", "167772161", "10.0.0.1.", "[::ffff:a00:1]", "%310.0.0.1"]
        {
            assert_eq!(Host::parse(text), Some(Host::Ip([10, 0, 0, 1].into())), "{text}");
        }
        assert!(["", "a b", "a\r\nb", "10.0.0.256"].into_iter().all(|text| Host::parse(text).is_none()));
    }
}
