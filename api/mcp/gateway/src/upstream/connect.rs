//! Opens the connection of an HTTP request: name resolution, TCP and, for `https`, the TLS handshake.

use std::error::Error;
use std::future::{Ready, poll_fn, ready};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use http::Uri;
use hyper_rustls::{HttpsConnector, MaybeHttpsStream};
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tower_service::Service;

pub(super) type BoxError = Box<dyn Error + Send + Sync>;
type Socket = TokioIo<TcpStream>;

/// Connects with `tcp`, which has its own timeout.
///
/// `handshake_timeout` starts when the socket is open, because a resolver may wait five seconds before it asks its
/// second server. Errors: [`tokio::time::error::Elapsed`] if the handshake takes longer.
pub(super) async fn open<C>(
    mut tcp: C,
    tls: Arc<ClientConfig>,
    handshake_timeout: Duration,
    uri: Uri,
) -> Result<MaybeHttpsStream<Socket>, BoxError>
where
    C: Service<Uri, Response = Socket>,
    C::Error: Error + Send + Sync + 'static,
{
    if !matches!(uri.scheme_str(), Some("http" | "https")) {
        return Err("the scheme is neither http nor https".into());
    }
    poll_fn(|context| tcp.poll_ready(context)).await?;
    let socket = tcp.call(uri.clone()).await?;
    let handshake = HttpsConnector::from((Opened(Some(socket)), tls)).call(uri);
    timeout(handshake_timeout, handshake).await?
}

/// A connector that returns one open socket.
struct Opened(Option<Socket>);

impl Service<Uri> for Opened {
    type Response = Socket;
    type Error = &'static str;
    type Future = Ready<Result<Socket, &'static str>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), &'static str>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        ready(self.0.take().ok_or("the socket is already in use"))
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::iter::{Once, once};
    use std::net::SocketAddr;
    use std::pin::Pin;

    use hyper_util::client::legacy::connect::HttpConnector;
    use hyper_util::client::legacy::connect::dns::Name;
    use tokio::net::TcpListener;

    use super::*;
    use crate::upstream::client::tls;

    const TIMEOUT: Duration = Duration::from_millis(20);

    /// Resolves every name to one address, after ten times [`TIMEOUT`].
    #[derive(Clone)]
    struct SlowResolver(SocketAddr);

    impl Service<Name> for SlowResolver {
        type Response = Once<SocketAddr>;
        type Error = io::Error;
        type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

        fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }

        fn call(&mut self, _: Name) -> Self::Future {
            let address = self.0;
            Box::pin(async move {
                tokio::time::sleep(TIMEOUT * 10).await;
                Ok(once(address))
            })
        }
    }

    /// Connects to `listener` through a slow resolver.
    async fn open_to(listener: &TcpListener, scheme: &str) -> Result<MaybeHttpsStream<Socket>, BoxError> {
        let address = listener.local_addr().unwrap();
        let mut tcp = HttpConnector::new_with_resolver(SlowResolver(address));
        tcp.enforce_http(false);
        let uri = format!("{scheme}://upstream.test:{}/mcp", address.port()).parse().unwrap();
        open(tcp, Arc::new(tls(&[]).unwrap()), TIMEOUT, uri).await
    }

    #[tokio::test]
    async fn name_resolution_does_not_count_against_the_timeout() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        assert!(matches!(open_to(&listener, "http").await, Ok(MaybeHttpsStream::Http(_))));
    }

    #[tokio::test]
    async fn another_scheme_opens_no_socket() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        assert!(open_to(&listener, "ftp").await.is_err());
        let accepted = listener.into_std().unwrap().accept();
        assert_eq!(accepted.unwrap_err().kind(), io::ErrorKind::WouldBlock);
    }
}
