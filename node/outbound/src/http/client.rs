//! Sends HTTP requests over pooled connections.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response, StatusCode};
use http_body::Body;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use rustls::pki_types::CertificateDer;
use tokio::time::timeout;

use super::first_response::Refusal;
use super::origin::{Origin, Origins};
use crate::{Cause, Connector, OutboundError, Requester, TlsOptions};

pub trait RequestBody:
    Body<Data = Bytes, Error: Into<Box<dyn Error + Send + Sync>>> + Send + 'static
{
}

impl<B: Body<Data = Bytes, Error: Into<Box<dyn Error + Send + Sync>>> + Send + 'static> RequestBody for B {}

/// The progress of a request, for callers that may cancel it and must know whether it can have run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Attempt {
    /// An open connection is given the request.
    Sending,
    /// That attempt certainly did not reach the server.
    Unsent,
    /// The server or a proxy answered that attempt.
    Answered(StatusCode),
}

/// An HTTP client that follows no redirects. Cheap to clone.
///
/// A [`Requester`] or [`TlsOptions`] among a request's extensions applies to that request alone.
pub struct Outbound<B = Full<Bytes>> {
    connector: Arc<Connector>,
    origins: Arc<Origins<B>>,
}

impl Outbound {
    /// Creates a client that also trusts `authorities`.
    pub fn new(connect: Duration, authorities: &[CertificateDer<'static>]) -> Self {
        Self::with(Connector::new(connect).with_tls(TlsOptions::trusting(authorities)))
    }

    /// Creates a client for untrusted URLs. It connects to public hosts only.
    pub fn public(connect: Duration) -> Self {
        Self::with(Connector::new(connect).public_only())
    }
}

impl<B: RequestBody> Outbound<B> {
    /// Creates a client with its own connections.
    pub fn with(connector: Connector) -> Self {
        Self { connector: Arc::new(connector), origins: Arc::new(Origins::new()) }
    }

    pub fn connector(&self) -> &Connector {
        &self.connector
    }

    pub fn on_behalf_of(&self, requester: Requester) -> Self {
        Self {
            connector: Arc::new(self.connector().clone().on_behalf_of(requester)),
            origins: self.origins.clone(),
        }
    }

    /// Sends a request with an absolute URI. It is retried only if none of it was written.
    pub async fn send(&self, request: Request<B>) -> Result<Response<Incoming>, OutboundError> {
        self.send_tracked(request, |_| {}).await
    }

    /// As [`Self::send`], and reports each attempt.
    pub async fn send_tracked(
        &self,
        mut request: Request<B>,
        mut track: impl FnMut(Attempt),
    ) -> Result<Response<Incoming>, OutboundError> {
        let origin = self.origin_of(&request)?;
        origin.address(&mut request)?;
        let error = loop {
            let (connection, refusal) = match origin.pool.take() {
                Some(connection) => (connection, None),
                None => {
                    let refusal = Refusal::default();
                    (Box::pin(origin.connect(refusal.clone())).await?, Some(refusal))
                }
            };
            track(Attempt::Sending);
            let mut failed = match connection.send(request).await {
                Ok(response) => {
                    let status = response.status();
                    track(Attempt::Answered(status));
                    return match origin
                        .forwarder()
                        .and_then(|proxy| proxy.refusal(status, response.headers()))
                    {
                        // The server can send the same response, for example from a proxy of its own.
                        Some(cause) => Err(OutboundError { cause, is_unsent: false }),
                        None => Ok(response),
                    };
                }
                Err(failed) => failed,
            };
            match (failed.take_message(), refusal) {
                // A pooled connection had been closed.
                (Some(unsent), None) => request = unsent,
                (unsent, refusal) => {
                    let refusal = refusal.and_then(|refusal| refusal.get().cloned());
                    let error = refusal.unwrap_or_else(|| OutboundError::of(&failed.into_error()));
                    break OutboundError { is_unsent: error.is_unsent || unsent.is_some(), ..error };
                }
            }
            track(Attempt::Unsent);
        };
        if error.is_unsent {
            track(Attempt::Unsent);
        }
        Err(error)
    }

    /// Sends a request and reads its response, of any status. `deadline` covers everything from name resolution on.
    pub async fn fetch(
        &self,
        request: Request<B>,
        deadline: Duration,
        bytes_max: usize,
    ) -> Result<Response<Bytes>, OutboundError> {
        let mut last = Attempt::Unsent;
        let exchange = async {
            let (head, body) = self.send_tracked(request, |attempt| last = attempt).await?.into_parts();
            Ok(Response::from_parts(head, read(body, bytes_max).await?))
        };
        let ended = timeout(deadline, exchange).await;
        ended.unwrap_or(Err(match last {
            Attempt::Unsent => Cause::ConnectTimedOut.into(),
            Attempt::Sending | Attempt::Answered(_) => {
                OutboundError { cause: Cause::TimedOut, is_unsent: false }
            }
        }))
    }

    fn origin_of(&self, request: &Request<B>) -> Result<Arc<Origin<B>>, Cause> {
        let requester = request.extensions().get().unwrap_or(&self.connector.requester);
        let unshared = || self.connector().clone().on_behalf_of(requester.clone());
        match request.extensions().get::<TlsOptions>() {
            Some(tls) => Origin::new(unshared().with_tls(tls.clone()), request.uri()),
            // Untrusted URLs can name any number of hosts.
            None if self.connector.is_public_only => Origin::new(unshared(), request.uri()),
            None => self.origins.get(&self.connector, requester, request.uri()),
        }
    }
}

async fn read(mut body: Incoming, bytes_max: usize) -> Result<Bytes, OutboundError> {
    let mut all = Vec::new();
    while let Some(frame) = body.frame().await {
        let data = frame.map_err(|error| OutboundError::of(&error))?.into_data().unwrap_or_default();
        if data.len() > bytes_max - all.len() {
            return Err(OutboundError { cause: Cause::TooLarge { bytes_max }, is_unsent: false });
        }
        all.extend_from_slice(&data);
    }
    Ok(all.into())
}

impl<B> Clone for Outbound<B> {
    fn clone(&self) -> Self {
        Self { connector: self.connector.clone(), origins: self.origins.clone() }
    }
}

impl<B> std::fmt::Debug for Outbound<B> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Outbound").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use hyper_util::rt::TokioIo;
    use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncWrite, AsyncWriteExt as _, BufReader, duplex};
    use tokio::net::TcpListener;

    use super::*;
    use crate::http::keep_alive::HttpConnection;

    fn get(url: &str) -> Request<Full<Bytes>> {
        Request::get(url).body(Full::default()).unwrap()
    }

    /// Answers one request, and returns its first line.
    async fn answer(stream: impl AsyncRead + AsyncWrite + Unpin) -> String {
        let mut lines = BufReader::new(stream).lines();
        let first = lines.next_line().await.unwrap().unwrap();
        while !lines.next_line().await.unwrap().unwrap().is_empty() {}
        lines.get_mut().write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await.unwrap();
        first
    }

    #[tokio::test]
    async fn a_request_that_a_closed_connection_did_not_write_is_sent_on_a_new_one() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/mcp", listener.local_addr().unwrap());
        let client = Outbound::new(Duration::from_secs(60), &[]);
        let pool = client.origin_of(&get(&url)).unwrap().pool.clone();
        let (near, mut far) = duplex(1024);
        let connection = HttpConnection::start(TokioIo::new(near), Arc::downgrade(&pool)).await.unwrap();
        tokio::join!(connection.send(get("/")), answer(&mut far)).0.unwrap();
        let pooled = async {
            while pool.is_empty() {
                tokio::task::yield_now().await;
            }
        };
        timeout(Duration::from_secs(60), pooled).await.expect("the connection never returned to the pool");
        let served = tokio::spawn(async move { answer(listener.accept().await.unwrap().0).await });
        // The connection's task cannot run before the request has taken it from the pool.
        drop(far);
        assert_eq!(client.send(get(&url)).await.unwrap().status(), StatusCode::NO_CONTENT);
        assert_eq!(served.await.unwrap(), "GET /mcp HTTP/1.1");
    }

    #[tokio::test]
    async fn the_connect_timeout_ends_a_tls_handshake_that_gets_no_answer() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let request = get(&format!("https://{}/mcp", listener.local_addr().unwrap()));
        let client = Outbound::new(Duration::from_millis(200), &[]);
        let sent = timeout(Duration::from_secs(60), client.send(request)).await.expect("it waits forever");
        assert_eq!(sent.unwrap_err(), Cause::HandshakeTimedOut.into());
    }
}
