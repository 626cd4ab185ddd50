//! The HTTP client that all upstreams share: HTTP/1.1 and rustls, trusting the system's authorities and those that the
//! operator adds.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use http::{Request, Response};
use hyper::body::Incoming;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, RootCertStore};
use tokio::runtime;

use crate::json::Line;
use crate::reach::Reach;
use crate::upstream::UpstreamError;

/// The calls of a batch are sent together and end together, and the next batch needs as many connections.
const POOL_IDLE_PER_HOST_MAX: usize = 256;
const POOL_IDLE: Duration = Duration::from_secs(60);
/// A node has three runtimes. Any further ones share the last pool.
const POOLS_MAX: usize = 3;

#[derive(Clone)]
pub(crate) struct HttpClient {
    /// `None` if no TLS configuration could be created.
    pools: Option<Arc<Pools>>,
}

type Connector = HttpsConnector<HttpConnector<Reach>>;

/// One connection pool per runtime. A connection is driven by the runtime that opened it, so a call that reused one from
/// a health check would wake a background thread for each read and write.
struct Pools {
    connector: Connector,
    idle_per_host_max: usize,
    by_runtime: [OnceLock<(runtime::Id, Client<Connector, Line>)>; POOLS_MAX],
}

impl Pools {
    fn current(&self) -> &Client<Connector, Line> {
        let runtime = runtime::Handle::current().id();
        let create = || {
            let mut builder = Client::builder(TokioExecutor::new());
            builder.pool_timer(TokioTimer::new()).pool_idle_timeout(POOL_IDLE);
            (runtime, builder.pool_max_idle_per_host(self.idle_per_host_max).build(self.connector.clone()))
        };
        let [others @ .., last] = &self.by_runtime;
        let own = others.iter().map(|pool| pool.get_or_init(create)).find(|(of, _)| *of == runtime);
        &own.unwrap_or_else(|| last.get_or_init(create)).1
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
            tcp.set_connect_timeout(Some(connect));
            let builder = HttpsConnectorBuilder::new().with_tls_config(tls);
            Arc::new(Pools {
                connector: builder.https_or_http().enable_http1().wrap_connector(tcp),
                // Untrusted URLs can name any number of hosts.
                idle_per_host_max: if reach == Reach::Public { 0 } else { POOL_IDLE_PER_HOST_MAX },
                by_runtime: Default::default(),
            })
        });
        Self { pools }
    }

    pub(crate) async fn send(&self, request: Request<Line>) -> Result<Response<Incoming>, UpstreamError> {
        let pools = self.pools.as_ref().ok_or(UpstreamError::Connect { why: "TLS is not available" })?;
        pools.current().request(request).await.map_err(|error| {
            let broken = if error.is_connect() { "no connection" } else { "the connection broke" };
            UpstreamError::Connect { why: tls_error(&error).map_or(broken, why_not_trusted) }
        })
    }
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
fn tls_error<'e>(error: &'e (dyn std::error::Error + 'static)) -> Option<&'e rustls::Error> {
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
    use super::*;

    #[test]
    fn each_runtime_has_its_own_pool_up_to_the_bound() {
        let pools = HttpClient::new(Duration::from_secs(1), &[]).pools.unwrap();
        let runtimes = [(); POOLS_MAX + 1].map(|()| runtime::Builder::new_current_thread().build().unwrap());
        let pool_of =
            |runtime: &runtime::Runtime| runtime.block_on(async { std::ptr::from_ref(pools.current()) });
        let [first, second, third, fourth] = runtimes.each_ref().map(pool_of);
        assert!(first != second && second != third && first != third);
        assert_eq!((fourth, pool_of(&runtimes[0])), (third, first));
    }
}
