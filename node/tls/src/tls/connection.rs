//! One accepted connection, plain or with TLS, and the identity of its client.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;
use tonic::transport::server::Connected;

use super::Screened;
use crate::pki::{CertIdentity, issued_at_ms};

/// hyper doubles an HTTP/1.1 connection's buffer whenever a read fills it, up to 400 KiB, and keeps it while the response
/// streams. Reads below 16 KiB stop that growth. Its own `max_buf_size` would also limit headers and writes.
const READ_BYTES_MAX: u64 = (16 << 10) - 1;

/// The client of a connection. Every request over the connection has it among its extensions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConnectionInfo {
    /// The client's address, also behind a trusted proxy.
    pub remote: SocketAddr,
    /// The identity in the verified client certificate. `None` without one.
    pub identity: Option<CertIdentity>,
    /// When that certificate was issued; 0 without one.
    pub issued_at_ms: u64,
    pub encrypted: bool,
}

/// An accepted connection.
#[derive(Debug)]
pub struct Io {
    stream: Stream,
    info: ConnectionInfo,
    screened: Screened,
}

#[derive(Debug)]
enum Stream {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl Io {
    pub(super) fn plain(stream: TcpStream, screened: Screened) -> Self {
        Self {
            stream: Stream::Plain(stream),
            info: ConnectionInfo {
                remote: screened.remote,
                identity: None,
                issued_at_ms: 0,
                encrypted: false,
            },
            screened,
        }
    }

    pub(super) fn tls(
        stream: TlsStream<TcpStream>,
        screened: Screened,
        identity: Option<CertIdentity>,
    ) -> Self {
        let leaf = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
        let issued_at_ms = leaf.and_then(|der| issued_at_ms(der).ok()).unwrap_or(0);
        Self {
            stream: Stream::Tls(Box::new(stream)),
            info: ConnectionInfo { remote: screened.remote, identity, issued_at_ms, encrypted: true },
            screened,
        }
    }

    /// Whether the client chose HTTP/2. Without TLS it cannot choose, and HTTP/1.1 is used.
    pub fn speaks_http2(&self) -> bool {
        match &self.stream {
            Stream::Plain(_) => false,
            Stream::Tls(stream) => stream.get_ref().1.alpn_protocol() == Some(b"h2"),
        }
    }

    pub fn info(&self) -> &ConnectionInfo {
        &self.info
    }

    pub(super) fn requests_max(&self) -> Option<u32> {
        self.screened.requests_max
    }
}

impl Connected for Io {
    type ConnectInfo = ConnectionInfo;

    fn connect_info(&self) -> ConnectionInfo {
        self.info.clone()
    }
}

impl AsyncRead for Io {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let bytes_max = if self.speaks_http2() { u64::MAX } else { READ_BYTES_MAX };
        match &mut self.get_mut().stream {
            Stream::Plain(stream) => Pin::new(&mut stream.take(bytes_max)).poll_read(cx, buf),
            Stream::Tls(stream) => Pin::new(&mut stream.take(bytes_max)).poll_read(cx, buf),
        }
    }
}

impl AsyncWrite for Io {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        match &mut self.get_mut().stream {
            Stream::Plain(stream) => Pin::new(stream).poll_write(cx, buf),
            Stream::Tls(stream) => Pin::new(stream).poll_write(cx, buf),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match &mut self.get_mut().stream {
            Stream::Plain(stream) => Pin::new(stream).poll_write_vectored(cx, bufs),
            Stream::Tls(stream) => Pin::new(stream).poll_write_vectored(cx, bufs),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match &self.stream {
            Stream::Plain(stream) => stream.is_write_vectored(),
            Stream::Tls(stream) => stream.is_write_vectored(),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.get_mut().stream {
            Stream::Plain(stream) => Pin::new(stream).poll_flush(cx),
            Stream::Tls(stream) => Pin::new(stream).poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.get_mut().stream {
            Stream::Plain(stream) => Pin::new(stream).poll_shutdown(cx),
            Stream::Tls(stream) => Pin::new(stream).poll_shutdown(cx),
        }
    }
}
