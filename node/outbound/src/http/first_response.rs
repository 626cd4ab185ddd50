//! Notices a server that refuses the client certificate after the handshake. In TLS 1.3 its alert arrives while the
//! request is being written, where hyper may report only a closed connection. nginx answers with an error page instead.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;

use crate::tls::TlsClient;
use crate::{Cause, OutboundError};

const NGINX_TITLES: [&str; 2] =
    ["<title>400 No required SSL certificate was sent<", "<title>400 The SSL certificate error<"];

/// Set if the connection fails before its first response.
pub(super) type Refusal = Arc<OnceLock<OutboundError>>;

pub(super) struct WatchedStream {
    stream: TlsStream<TcpStream>,
    /// `None` after the first read, and if the server asks for no certificate.
    watch: Option<(Arc<TlsClient>, Refusal)>,
}

impl WatchedStream {
    pub(super) fn new(stream: TlsStream<TcpStream>, client: Arc<TlsClient>, refusal: Refusal) -> Self {
        Self { stream, watch: client.is_mutual().then_some((client, refusal)) }
    }

    /// Reads the alert that may explain a failed write.
    fn written<T>(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        result: io::Result<T>,
    ) -> Poll<io::Result<T>> {
        if result.is_err() && self.watch.is_some() {
            // A socket that cannot be written is readable at once, but the runtime may not have noticed yet.
            ready!(self.poll_read(context, &mut ReadBuf::new(&mut [0; 1024])))?;
        }
        Poll::Ready(result)
    }
}

fn is_refusal_page(response: &[u8]) -> bool {
    response.starts_with(b"HTTP/1.1 400 ")
        && NGINX_TITLES.iter().any(|title| String::from_utf8_lossy(response).contains(title))
}

impl AsyncRead for WatchedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let result = ready!(Pin::new(&mut self.stream).poll_read(context, buffer));
        let Some((client, refusal)) = self.watch.take() else { return Poll::Ready(result) };
        let cause = match result {
            Err(error) => client.explain(&error),
            Ok(()) if buffer.filled().is_empty() => Cause::ClosedAfterCertificateRequest,
            Ok(()) if is_refusal_page(buffer.filled()) => client.rejection(),
            Ok(()) => return Poll::Ready(Ok(())),
        };
        refusal.get_or_init(|| OutboundError { is_unsent: cause == client.rejection(), cause });
        Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()))
    }
}

impl AsyncWrite for WatchedStream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let result = ready!(Pin::new(&mut self.stream).poll_write_vectored(context, slices));
        self.written(context, result)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let result = ready!(Pin::new(&mut self.stream).poll_flush(context));
        self.written(context, result)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
