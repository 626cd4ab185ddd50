//! Talks to a proxy: `CONNECT` for tunnels, and absolute URLs for plain HTTP, because proxies usually deny tunnels to
//! port 80. Source: RFC 9110, section 9.3.6; RFC 9112, section 3.2.2.
//!
//! hyper-util's tunnel hides the proxy's status, and drops what arrives with it, such as an SMTP greeting.

use http::header::{CACHE_CONTROL, MAX_FORWARDS, PROXY_AUTHORIZATION};
use http::{HeaderMap, HeaderValue, StatusCode};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::Proxy;
use crate::Cause;
use crate::destination::Destination;

const HEAD_BYTES_MAX: usize = 16 << 10;
/// Headers with which a proxy reports that it did not forward a request. Source: Squid; RFC 9209, section 2.3.
const NOT_FORWARDED: [(&str, &[&str]); 2] = [
    ("x-squid-error", &["ERR_ACCESS_DENIED", "ERR_DNS_FAIL", "ERR_CONNECT_FAIL"]),
    (
        "proxy-status",
        &["=http_request_denied", "=dns_", "=destination_", "=connection_refused", "=connection_timeout"],
    ),
];

impl Proxy {
    /// Turns a connection to the proxy into one to the destination.
    pub(crate) async fn tunnel(&self, stream: &mut TcpStream, to: &Destination) -> Result<(), Cause> {
        let mut head =
            format!("CONNECT {to} HTTP/1.1\r\nHost: {to}\r\nUser-Agent: only1mcp\r\n").into_bytes();
        if let Some(value) = self.authorization() {
            head.extend([b"Proxy-Authorization: ", value.as_bytes(), b"\r\n"].concat());
        }
        head.extend(b"\r\n");
        stream.write_all(&head).await.map_err(|_| Cause::ProxyProtocol)?;
        loop {
            match read_status(stream).await.ok_or(Cause::ProxyProtocol)? {
                100..200 => {}
                200..300 => return Ok(()),
                status => return Err(self.cause(status)),
            }
        }
    }

    /// Prepares the headers of a plain HTTP request, which the proxy reads.
    pub(crate) fn prepare(&self, headers: &mut HeaderMap) {
        // It would make the proxy answer a TRACE itself, with a copy of the credentials.
        headers.remove(MAX_FORWARDS);
        headers.remove(PROXY_AUTHORIZATION);
        headers.extend(self.authorization().map(|value| (PROXY_AUTHORIZATION, value)));
        // A cache does not know which headers tell callers apart.
        headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-cache, no-store"));
    }

    /// Returns the cause if a response to a plain HTTP request says that the proxy did not forward it.
    pub(crate) fn refusal(&self, status: StatusCode, headers: &HeaderMap) -> Option<Cause> {
        let is_marked = |(name, errors): &(&str, &[&str])| {
            let value = headers.get(*name).and_then(|value| value.to_str().ok());
            value.is_some_and(|value| errors.iter().any(|error| value.contains(error)))
        };
        let status = status.as_u16();
        (status == 407 || (status >= 400 && NOT_FORWARDED.iter().any(is_marked))).then(|| self.cause(status))
    }

    fn cause(&self, status: u16) -> Cause {
        match status {
            407 if self.has_credentials() => Cause::ProxyCredentialsRejected,
            407 => Cause::ProxyCredentialsRequired,
            500.. => Cause::ProxyFailed(status),
            _ => Cause::ProxyDenied(status),
        }
    }
}

/// Reads the head of a response byte by byte, because what follows it belongs to the caller.
async fn read_status(stream: &mut (impl AsyncRead + Unpin)) -> Option<u16> {
    let mut head = Vec::new();
    while !head.ends_with(b"\n\r\n") && !head.ends_with(b"\n\n") {
        if head.len() == HEAD_BYTES_MAX {
            return None;
        }
        head.push(stream.read_u8().await.ok()?);
    }
    String::from_utf8_lossy(&head).strip_prefix("HTTP/1.")?.split_whitespace().nth(1)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_head_is_bounded_and_nothing_after_it_is_read() {
        let answer = |bytes: usize| format!("{:1$}\r\n\r\n220 hello", "HTTP/1.0 200", bytes - 4);
        let longest = answer(HEAD_BYTES_MAX);
        let mut rest = longest.as_bytes();
        assert_eq!((read_status(&mut rest).await, rest), (Some(200), &b"220 hello"[..]));
        for invalid in [&answer(HEAD_BYTES_MAX + 1), "SSH-2.0 200\r\n\r\n", "HTTP/1.1 200 OK\r\n"] {
            assert_eq!(read_status(&mut invalid.as_bytes()).await, None);
        }
    }
}
