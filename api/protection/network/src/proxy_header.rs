//! Reads the header of the PROXY protocol, and not a byte more, because TLS or HTTP follows it.
//!
//! Source: HAProxy, "The PROXY protocol, Versions 1 & 2".

use std::io;
use std::net::SocketAddr;

use ppp::{v1, v2};
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;
use tokio::time::{Duration, sleep};

const V1_PREFIX: &[u8] = b"PROXY ";
const V1_BYTES_MAX: usize = 107;
/// The part of a version 2 header that ends with the length of the rest.
const V2_FIXED_BYTES: usize = 16;
/// Peeking returns at once while any byte is there, so a header that arrives in pieces is polled.
const PEEK_PAUSE: Duration = Duration::from_millis(5);

/// What the first bytes of a connection are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Start {
    NoHeader,
    Incomplete,
    /// A header of this length, which may still be invalid.
    Header(usize),
}

pub(crate) fn classify(bytes: &[u8]) -> Start {
    if bytes.starts_with(v2::PROTOCOL_PREFIX) {
        return match bytes.get(V2_FIXED_BYTES - 2..V2_FIXED_BYTES) {
            Some(&[high, low]) => {
                Start::Header(V2_FIXED_BYTES + usize::from(u16::from_be_bytes([high, low])))
            }
            _ => Start::Incomplete,
        };
    }
    if bytes.starts_with(V1_PREFIX) {
        return match bytes.iter().position(|byte| *byte == b'\n') {
            Some(last) => Start::Header(last + 1),
            None if bytes.len() >= V1_BYTES_MAX => Start::Header(V1_BYTES_MAX),
            None => Start::Incomplete,
        };
    }
    let may_become_one = v2::PROTOCOL_PREFIX.starts_with(bytes) || V1_PREFIX.starts_with(bytes);
    if may_become_one { Start::Incomplete } else { Start::NoHeader }
}

fn invalid(problem: impl ToString) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, problem.to_string())
}

pub(crate) fn parse(header: &[u8]) -> io::Result<Option<SocketAddr>> {
    if header.starts_with(V1_PREFIX) {
        let parsed = v1::Header::try_from(header).map_err(invalid)?;
        return Ok(match parsed.addresses {
            v1::Addresses::Tcp4(pair) => Some(SocketAddr::from((pair.source_address, pair.source_port))),
            v1::Addresses::Tcp6(pair) => Some(SocketAddr::from((pair.source_address, pair.source_port))),
            v1::Addresses::Unknown => None,
        });
    }
    let parsed = v2::Header::try_from(header).map_err(invalid)?;
    Ok(match parsed.addresses {
        _ if parsed.command == v2::Command::Local => None,
        v2::Addresses::IPv4(pair) => Some(SocketAddr::from((pair.source_address, pair.source_port))),
        v2::Addresses::IPv6(pair) => Some(SocketAddr::from((pair.source_address, pair.source_port))),
        v2::Addresses::Unspecified | v2::Addresses::Unix(_) => None,
    })
}

/// Returns the client that the header names; `None` if the proxy connects for itself, as for a health check. The caller
/// limits the time.
///
/// Errors: `InvalidData` for a malformed header; others if the connection ends.
pub(crate) async fn read(stream: &mut TcpStream) -> io::Result<Option<SocketAddr>> {
    let mut first = [0; V1_BYTES_MAX];
    let length = loop {
        let peeked = stream.peek(&mut first).await?;
        if peeked == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        match classify(first.get(..peeked).unwrap_or_default()) {
            Start::NoHeader => return Ok(None),
            Start::Header(length) => break length,
            Start::Incomplete => sleep(PEEK_PAUSE).await,
        }
    };
    let mut header = vec![0; length];
    stream.read_exact(&mut header).await?;
    parse(&header)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version_2(command: u8, family: u8, rest: &[u8]) -> Vec<u8> {
        let length = u16::try_from(rest.len()).unwrap().to_be_bytes();
        [v2::PROTOCOL_PREFIX, &[0x20 | command, family][..], &length[..], rest].concat()
    }

    const IPV4_PAIR: [u8; 12] = [192, 0, 2, 7, 10, 0, 0, 1, 0, 80, 1, 187];

    #[test]
    fn both_versions_name_the_client() {
        let with_extension = [&IPV4_PAIR[..], &[4, 0, 1, 0][..]].concat();
        for (header, expected) in [
            (b"PROXY TCP4 192.0.2.7 10.0.0.1 80 443\r\n".to_vec(), Some("192.0.2.7:80")),
            (b"PROXY TCP6 2001:db8::1 ::1 80 443\r\n".to_vec(), Some("[2001:db8::1]:80")),
            (b"PROXY UNKNOWN\r\n".to_vec(), None),
            (version_2(1, 0x11, &with_extension), Some("192.0.2.7:80")),
            (version_2(0, 0x11, &IPV4_PAIR), None),
            (version_2(0, 0, &[]), None),
        ] {
            assert_eq!(parse(&header).unwrap().map(|client| client.to_string()).as_deref(), expected);
            let followed = [&header[..], &b"GET / HTTP/1.1\r\n"[..]].concat();
            assert_eq!(classify(&followed), Start::Header(header.len()));
            for cut in 1..header.len().min(V2_FIXED_BYTES) {
                assert_eq!(classify(&header[..cut]), Start::Incomplete);
            }
        }
    }

    #[test]
    fn tls_and_http_are_no_header() {
        for start in [&b"\x16\x03\x01"[..], b"GET /", b"POST /", b"PRI *", b"PROPFIND /"] {
            assert_eq!(classify(start), Start::NoHeader);
        }
    }

    #[test]
    fn malformed_headers_are_errors() {
        let endless = [V1_PREFIX, &[b'x'; V1_BYTES_MAX - 6][..]].concat();
        assert_eq!(classify(&endless[..V1_BYTES_MAX - 1]), Start::Incomplete);
        assert_eq!(classify(&endless), Start::Header(V1_BYTES_MAX));
        let short = version_2(1, 0x11, &IPV4_PAIR[..8]);
        for header in
            [&endless[..], &short[..], b"PROXY TCP4 a b 1 2\r\n", b"PROXY TCP4 192.0.2.7 10.0.0.1 80 443\n"]
        {
            assert_eq!(parse(header).unwrap_err().kind(), io::ErrorKind::InvalidData);
        }
    }
}
