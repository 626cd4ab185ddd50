//! The HTTP client that all upstreams share: HTTP/1.1 and rustls, trusting the system's authorities and those that the
//! operator adds.

use std::error::Error;
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use foldhash::HashMap;
use futures_util::FutureExt as _;
use http::header::{Entry, HOST};
use http::uri::{Authority, Scheme};
use http::{HeaderValue, Request, Response, Uri};
use hyper::body::Incoming;
use hyper::client::conn::TrySendError;
use hyper_util::client::legacy::connect::HttpConnector;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, RootCertStore};
use tokio::runtime;
use tokio::time::error::Elapsed;

use crate::json::Line;
use crate::reach::Reach;
use crate::upstream::UpstreamError;
use crate::upstream::connect::{self, BoxError};
use crate::upstream::keep_alive::{HttpConnection, IdlePool, lock};

/// A node has three runtimes. Any further ones share the last one's pools.
const RUNTIMES_MAX: usize = 3;
/// From this many origins on, each new one evicts those without an idle connection.
const ORIGINS_CACHED_MAX: usize = 4_096;

#[derive(Clone)]
pub(crate) struct HttpClient {
    /// `None` if no TLS configuration could be created.
    pools: Option<Arc<Pools>>,
}

/// The connection pools of each runtime. A connection is driven by the runtime that opened it, so a call that reused one
/// from a health check would wake a background thread for each read and write.
struct Pools {
    tcp: HttpConnector<Reach>,
    tls: Arc<ClientConfig>,
    handshake_timeout: Duration,
    keeps_connections: bool,
    by_runtime: [OnceLock<(runtime::Id, Origins)>; RUNTIMES_MAX],
}

#[derive(Default)]
struct Origins(Mutex<HashMap<(Scheme, Authority), Arc<IdlePool>>>);

impl Origins {
    fn pool_of(&self, uri: &Uri) -> Option<Arc<IdlePool>> {
        let origin = (uri.scheme()?.clone(), uri.authority()?.clone());
        let mut pools = lock(&self.0);
        if pools.len() >= ORIGINS_CACHED_MAX && !pools.contains_key(&origin) {
            pools.retain(|_, pool| !pool.is_empty());
        }
        Some(pools.entry(origin).or_default().clone())
    }
}

impl Pools {
    fn current(&self) -> &Origins {
        let runtime = runtime::Handle::current().id();
        let create = || (runtime, Origins::default());
        let [others @ .., last] = &self.by_runtime;
        let own = others.iter().map(|pools| pools.get_or_init(create)).find(|(of, _)| *of == runtime);
        &own.unwrap_or_else(|| last.get_or_init(create)).1
    }

    async fn connect(&self, uri: Uri, pool: Weak<IdlePool>) -> Result<HttpConnection, BoxError> {
        let stream = connect::open(self.tcp.clone(), self.tls.clone(), self.handshake_timeout, uri).await?;
        Ok(HttpConnection::start(stream, pool).await?)
    }
}

impl HttpClient {
    pub(crate) fn new(connect: Duration, authorities: &[CertificateDer<'static>]) -> Self {
        Self::reaching(Reach::Anywhere, connect, authorities)
    }

    pub(crate) fn reaching(reach: Reach, connect: Duration, authorities: &[CertificateDer<'static>]) -> Self {
        let pools = tls(authorities).map(|tls| {
            let mut tcp = HttpConnector::new_with_resolver(reach);
            tcp.enforce_http(false);
            tcp.set_nodelay(true);
            // The connector divides this among a host's addresses.
            tcp.set_connect_timeout(Some(connect));
            Arc::new(Pools {
                tcp,
                tls: Arc::new(tls),
                handshake_timeout: connect,
                // Untrusted URLs can name any number of hosts.
                keeps_connections: reach != Reach::Public,
                by_runtime: Default::default(),
            })
        });
        Self { pools }
    }

    /// Sends a request with an absolute URI. It is retried only if none of it was written.
    pub(crate) async fn send(&self, mut request: Request<Line>) -> Result<Response<Incoming>, UpstreamError> {
        let pools = self.pools.as_ref().ok_or(UpstreamError::Connect { why: "TLS is not available" })?;
        let path = request.uri().path_and_query().cloned().map_or_else(Uri::default, Uri::from);
        let uri = std::mem::replace(request.uri_mut(), path);
        if let Entry::Vacant(host) = request.headers_mut().entry(HOST) {
            host.insert(host_header(&uri).ok_or(UpstreamError::Connect { why: "its URL is not valid" })?);
        }
        let broken = |error: hyper::Error| failure(&error, "the connection broke");
        let pool = pools.keeps_connections.then(|| pools.current().pool_of(&uri)).flatten();
        let state = request.body().send_state.clone();
        let record = |sent: &Result<Response<Incoming>, TrySendError<Request<Line>>>| match sent {
            Ok(response) => state.responded(response.status()),
            Err(error) if error.message().is_some() => state.not_run(),
            Err(_) => {}
        };
        while let Some(connection) = pool.as_deref().and_then(IdlePool::take) {
            state.sending();
            match connection.send(request).inspect(record).await {
                Ok(response) => return Ok(response),
                Err(mut error) => request = error.take_message().ok_or_else(|| broken(error.into_error()))?,
            }
        }
        let pool = pool.as_ref().map_or_else(Weak::new, Arc::downgrade);
        let connection = Box::pin(pools.connect(uri, pool)).await;
        let connection = connection.map_err(|error| failure(&*error, "no connection"))?;
        state.sending();
        connection.send(request).inspect(record).await.map_err(|error| broken(error.into_error()))
    }
}

/// Returns the host of `uri`, with its port unless that is the default.
pub(super) fn host_header(uri: &Uri) -> Option<HeaderValue> {
    let default_port = if uri.scheme() == Some(&Scheme::HTTPS) { 443 } else { 80 };
    let port = uri.port_u16().filter(|port| *port != default_port).map(|port| format!(":{port}"));
    [uri.host()?, &port.unwrap_or_default()].concat().parse().ok()
}

fn failure(error: &(dyn Error + 'static), unless_tls: &'static str) -> UpstreamError {
    if error.is::<Elapsed>() {
        return UpstreamError::Connect { why: "the TLS handshake timed out" };
    }
    UpstreamError::Connect { why: tls_error(error).map_or(unless_tls, why_not_trusted) }
}

/// Returns the TLS configuration. Without trusted authorities every https upstream is refused, but http ones still
/// work.
pub(crate) fn tls(authorities: &[CertificateDer<'static>]) -> Option<ClientConfig> {
    let mut roots = RootCertStore::empty();
    let native = rustls_native_certs::load_native_certs();
    for error in native.errors {
        tracing::warn!(%error, "some of the system's certificates cannot be read");
    }
    // The system's store may hold certificates that rustls does not accept.
    roots.add_parsable_certificates(native.certs);
    let (_, unusable) = roots.add_parsable_certificates(authorities.iter().cloned());
    if unusable > 0 {
        tracing::error!(unusable, "some of the authorities for upstreams cannot be used");
    }
    if roots.is_empty() {
        tracing::warn!("no trusted certificate authorities: https upstreams cannot be reached");
    }
    let builder = ClientConfig::builder_with_provider(default_provider().into());
    let made = builder.with_safe_default_protocol_versions();
    made.map(|builder| builder.with_root_certificates(roots).with_no_client_auth())
        .inspect_err(|error| tracing::error!(%error, "no TLS: upstreams over HTTP cannot be reached"))
        .ok()
}

/// Returns the TLS error that caused a failed request. Connectors wrap it in I/O errors, whose own `source` skips it.
fn tls_error<'e>(error: &'e (dyn Error + 'static)) -> Option<&'e rustls::Error> {
    let mut next = Some(error);
    while let Some(error) = next {
        if let Some(found) = error.downcast_ref() {
            return Some(found);
        }
        let inner = error.downcast_ref::<std::io::Error>().and_then(std::io::Error::get_ref);
        next = match inner {
            Some(inner) => Some(inner),
            None => error.source(),
        };
    }
    None
}

/// Describes a TLS error, so that callers and operators know which side to check.
fn why_not_trusted(error: &rustls::Error) -> &'static str {
    use rustls::CertificateError as Bad;

    match error {
        // An authority that was recreated under its old name causes a bad signature.
        rustls::Error::InvalidCertificate(Bad::UnknownIssuer | Bad::BadSignature) => {
            "no trusted authority signed its certificate"
        }
        rustls::Error::InvalidCertificate(Bad::NotValidForName | Bad::NotValidForNameContext { .. }) => {
            "its certificate is for another name"
        }
        rustls::Error::InvalidCertificate(Bad::Expired | Bad::ExpiredContext { .. }) => {
            "its certificate has expired"
        }
        rustls::Error::InvalidCertificate(_) => "its certificate is not valid",
        _ => "no TLS connection",
    }
}

#[cfg(test)]
mod tests {
    use http::StatusCode;
    use hyper_util::rt::TokioIo;
    use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncWrite, AsyncWriteExt as _, BufReader, duplex};
    use tokio::net::TcpListener;
    use tokio::time::timeout;

    use super::*;

    fn get(url: &str) -> Request<Line> {
        Request::get(url).body(Line::default()).unwrap()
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
        let client = HttpClient::new(Duration::from_secs(60), &[]);
        let pool = client.pools.as_ref().unwrap().current().pool_of(&url.parse().unwrap()).unwrap();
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
        let client = HttpClient::new(Duration::from_millis(200), &[]);
        let sent = timeout(Duration::from_secs(60), client.send(request)).await.expect("it waits forever");
        assert_eq!(sent.unwrap_err(), UpstreamError::Connect { why: "the TLS handshake timed out" });
    }

    #[test]
    fn each_runtime_has_its_own_pool_up_to_the_bound() {
        let pools = HttpClient::new(Duration::from_secs(1), &[]).pools.unwrap();
        let runtimes =
            [(); RUNTIMES_MAX + 1].map(|()| runtime::Builder::new_current_thread().build().unwrap());
        let pool_of =
            |runtime: &runtime::Runtime| runtime.block_on(async { std::ptr::from_ref(pools.current()) });
        let [first, second, third, fourth] = runtimes.each_ref().map(pool_of);
        assert!(first != second && second != third && first != third);
        assert_eq!((fourth, pool_of(&runtimes[0])), (third, first));
    }

    #[test]
    fn unused_origins_are_evicted_at_the_bound() {
        let origins = Origins::default();
        let cached_after = |n: usize| {
            origins.pool_of(&format!("http://host-{n}.test/").parse().unwrap()).unwrap();
            lock(&origins.0).len()
        };
        assert!((1..=ORIGINS_CACHED_MAX).all(|n| cached_after(n) == n));
        assert_eq!(cached_after(1), ORIGINS_CACHED_MAX);
        assert_eq!(cached_after(0), 1);
    }

    #[test]
    fn host_header_omits_credentials_and_default_ports() {
        for (uri, host) in [
            ("http://h:80/a", "h"),
            ("https://h:443", "h"),
            ("https://h:80", "h:80"),
            ("http://user:secret@[::1]:443/", "[::1]:443"),
        ] {
            assert_eq!(host_header(&uri.parse().unwrap()).unwrap(), host);
        }
    }
}
