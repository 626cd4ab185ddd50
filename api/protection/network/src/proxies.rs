//! The proxies that may name a client, and the client in `X-Forwarded-For`.

use std::net::{IpAddr, SocketAddr};

use axum::http::HeaderMap;
use ipnet::IpNet;

/// The networks of a port's proxies, by the way in which they name the client. A proxy that forwards TCP passes on
/// whatever headers its client wrote, so each list is trusted for its own way only.
#[derive(Clone, Default, Debug)]
pub struct TrustedProxies {
    pub proxy_protocol: Vec<IpNet>,
    pub x_forwarded_for: Vec<IpNet>,
}

/// A trusted proxy sent an entry that is no IP address.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct InvalidEntry;

/// Parses a network in CIDR notation, or a single address.
pub fn parse_network(text: &str) -> Option<IpNet> {
    text.parse::<IpNet>().ok().or_else(|| text.parse::<IpAddr>().ok().map(|ip| ip.to_canonical().into()))
}

pub(crate) fn contains(networks: &[IpNet], ip: IpAddr) -> bool {
    networks.iter().any(|network| network.contains(&ip))
}

impl TrustedProxies {
    pub(crate) fn sends_proxy_header(&self, peer: IpAddr) -> bool {
        contains(&self.proxy_protocol, peer)
    }

    pub(crate) fn sends_forwarded_for(&self, peer: IpAddr) -> bool {
        contains(&self.x_forwarded_for, peer)
    }

    /// Returns the client of a request from `peer`. Each proxy appends its own peer to the header, so the rightmost
    /// address that is not a trusted proxy is the client. Whatever stands left of it is that client's claim, and is not read.
    pub(crate) fn client(&self, peer: IpAddr, headers: &HeaderMap) -> Result<IpAddr, InvalidEntry> {
        let lines = headers.get_all("x-forwarded-for").into_iter().rev();
        let entries = lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
        let mut client = peer;
        for entry in entries.map(<[u8]>::trim_ascii).filter(|entry| !entry.is_empty()) {
            if !self.sends_forwarded_for(client) {
                break;
            }
            client = parse_entry(entry).ok_or(InvalidEntry)?;
        }
        Ok(client)
    }
}

/// Some load balancers append the client's port, and some put IPv6 addresses in brackets.
fn parse_entry(entry: &[u8]) -> Option<IpAddr> {
    let text = std::str::from_utf8(entry).ok()?;
    let bare = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
    let with_port = || text.parse::<SocketAddr>().ok().map(|address| address.ip());
    bare.parse::<IpAddr>().ok().or_else(with_port).map(|ip| ip.to_canonical())
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderValue;

    use super::*;

    fn client(peer: &str, lines: &[&[u8]]) -> Result<String, InvalidEntry> {
        let proxies = TrustedProxies {
            proxy_protocol: vec![parse_network("172.16.0.1").unwrap()],
            x_forwarded_for: vec![parse_network("10.0.0.0/24").unwrap()],
        };
        let mut headers = HeaderMap::new();
        for line in lines {
            headers.append("x-forwarded-for", HeaderValue::from_bytes(line).unwrap());
        }
        proxies.client(peer.parse().unwrap(), &headers).map(|ip| ip.to_string())
    }

    #[test]
    fn header_counts_only_from_a_proxy_that_is_trusted_for_it() {
        assert_eq!(client("10.0.0.1", &[b"192.0.2.7"]).unwrap(), "192.0.2.7");
        assert_eq!(client("10.0.0.1", &[]).unwrap(), "10.0.0.1");
        assert_eq!(client("10.0.1.1", &[b"192.0.2.7"]).unwrap(), "10.0.1.1");
        assert_eq!(client("172.16.0.1", &[b"192.0.2.7"]).unwrap(), "172.16.0.1");
    }

    #[test]
    fn rightmost_untrusted_entry_is_the_client() {
        assert_eq!(client("10.0.0.1", &[b"10.0.0.9, 192.0.2.7 ,10.0.0.2,"]).unwrap(), "192.0.2.7");
        assert_eq!(client("10.0.0.1", &[b"198.51.100.1", b"192.0.2.7", b"10.0.0.2"]).unwrap(), "192.0.2.7");
        assert_eq!(client("10.0.0.1", &[b"\xff\xfe, 192.0.2.7"]).unwrap(), "192.0.2.7");
        assert_eq!(client("10.0.0.1", &[b"10.0.0.3, 10.0.0.2"]).unwrap(), "10.0.0.3");
    }

    #[test]
    fn entries_may_have_ports_and_brackets() {
        for (entry, expected) in [
            ("192.0.2.7:4711", "192.0.2.7"),
            ("2001:db8::1", "2001:db8::1"),
            ("[2001:db8::1]", "2001:db8::1"),
            ("[2001:db8::1]:4711", "2001:db8::1"),
            ("::ffff:192.0.2.7", "192.0.2.7"),
        ] {
            assert_eq!(client("10.0.0.1", &[entry.as_bytes()]).unwrap(), expected);
        }
    }

    #[test]
    fn invalid_entry_of_a_proxy_does_not_fall_back_to_another_address() {
        assert_eq!(client("10.0.0.1", &[b"192.0.2.7, unknown"]), Err(InvalidEntry));
    }
}
