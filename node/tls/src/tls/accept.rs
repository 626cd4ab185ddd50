//! Turns a listener into a stream of authenticated connections. Handshakes run at the same time, with bounds on their
//! number and duration, so that a client that never finishes one does not keep others waiting for long.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::{Duration, sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;

use super::connection::Io;
use super::expired::{CertificateOwner, expired_certificate_owner};
use super::{Screen, Screened, ServerTls, TlsError};
use crate::pki::CertIdentity;

/// The delay after a failed accept, so that a process without free file descriptors does not retry in a busy loop.
/// Units: milliseconds.
const ACCEPT_RETRY_MS: u64 = 50;

/// Limits on the resources that unauthenticated clients can use.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AcceptLimits {
    /// The longest duration of a handshake.
    pub handshake_ms_max: u64,
    /// The maximum number of handshakes at the same time. Further clients wait in the kernel's queue.
    pub handshakes_max: usize,
}

impl Default for AcceptLimits {
    fn default() -> Self {
        Self { handshake_ms_max: 5_000, handshakes_max: 256 }
    }
}

/// Decides by the verified certificate whether to accept a connection.
pub type Admit = Arc<dyn Fn(Option<&CertIdentity>) -> bool + Send + Sync>;

/// The stream of accepted connections. Its items are never errors, but tonic requires this type.
pub type Incoming = ReceiverStream<io::Result<Io>>;

/// Accepts connections until `stop` is cancelled, with TLS if `tls` is set and as plain TCP otherwise. The stream ends
/// when the listener is closed. Accepted connections stay open.
pub fn accept(
    listener: TcpListener,
    tls: Option<Arc<ServerTls>>,
    admit: Admit,
    limits: AcceptLimits,
    stop: CancellationToken,
) -> Incoming {
    start(listener, Port { screen: None, tls, admit }, limits, stop)
}

/// Like [`accept`], for a port that takes any client that passes `screen`.
pub fn accept_screened(
    listener: TcpListener,
    tls: Option<Arc<ServerTls>>,
    screen: Arc<dyn Screen>,
    limits: AcceptLimits,
    stop: CancellationToken,
) -> Incoming {
    start(listener, Port { screen: Some(screen), tls, admit: Arc::new(|_| true) }, limits, stop)
}

/// The steps that a connection passes, in order.
#[derive(Clone)]
struct Port {
    screen: Option<Arc<dyn Screen>>,
    tls: Option<Arc<ServerTls>>,
    admit: Admit,
}

fn start(listener: TcpListener, port: Port, limits: AcceptLimits, stop: CancellationToken) -> Incoming {
    let (ready, incoming) = mpsc::channel(limits.handshakes_max.max(1));
    tokio::spawn(async move {
        // The runtime that bound the port may be busy, so the listener moves to this one.
        let listener = match listener.into_std().and_then(TcpListener::from_std) {
            Ok(listener) => listener,
            Err(error) => return tracing::error!(%error, "cannot accept connections"),
        };
        let slots = Arc::new(Semaphore::new(limits.handshakes_max.max(1)));
        loop {
            let next = async {
                let slot = Arc::clone(&slots).acquire_owned().await;
                (slot, listener.accept().await)
            };
            let (slot, accepted) = tokio::select! {
                () = stop.cancelled() => return,
                () = ready.closed() => return,
                next = next => next,
            };
            let (stream, remote) = match accepted {
                Ok(accepted) => accepted,
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a connection");
                    sleep(Duration::from_millis(ACCEPT_RETRY_MS)).await;
                    continue;
                }
            };
            let (port, ready) = (port.clone(), ready.clone());
            tokio::spawn(async move {
                match establish(stream, remote, port, limits.handshake_ms_max).await {
                    // The receiver is dropped only when the port closes.
                    Ok(io) => drop(ready.send(Ok(io)).await),
                    Err(error) => tracing::debug!(%remote, %error, "connection refused"),
                }
                drop(slot);
            });
        }
    });
    ReceiverStream::new(incoming)
}

async fn establish(
    mut stream: TcpStream,
    peer: SocketAddr,
    Port { screen, tls, admit }: Port,
    handshake_ms_max: u64,
) -> Result<Io, TlsError> {
    stream.set_nodelay(true).map_err(TlsError::HandshakeFailed)?;
    let screened = match screen {
        Some(screen) => timeout(Duration::from_millis(handshake_ms_max), screen.screen(&mut stream, peer))
            .await
            .map_err(|_| TlsError::HandshakeTimeout { deadline_ms: handshake_ms_max })?
            .map_err(TlsError::Screened)?,
        None => Screened::unlimited(peer),
    };
    let remote = screened.remote;
    let io = match tls {
        None => Io::plain(stream, screened),
        Some(tls) => {
            let handshake = TlsAcceptor::from(tls.config()?).accept(stream);
            let stream = timeout(Duration::from_millis(handshake_ms_max), handshake)
                .await
                .map_err(|_| TlsError::HandshakeTimeout { deadline_ms: handshake_ms_max })?
                .map_err(|error| {
                    if expired_certificate_owner(&error) == Some(CertificateOwner::Peer) {
                        tls.cert_store().expired_peers().record(&remote.ip().to_string());
                    }
                    TlsError::HandshakeFailed(error)
                })?;
            let leaf = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
            let identity = leaf.map(|der| CertIdentity::of_der(der)).transpose()?;
            Io::tls(stream, screened, identity)
        }
    };
    let identity = io.info().identity.as_ref();
    if admit(identity) {
        return Ok(io);
    }
    Err(identity.cloned().map_or(TlsError::Anonymous, |who| TlsError::NotAdmitted { who }))
}
