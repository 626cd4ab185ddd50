//! The route to each origin, which is chosen once, and its idle connections.

use std::sync::{Arc, OnceLock};

use foldhash::HashMap;
use http::header::{Entry, HOST};
use http::uri::{Authority, PathAndQuery, Scheme};
use http::{HeaderValue, Request, Uri};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::runtime;

use super::RequestBody;
use super::first_response::{Refusal, WatchedStream};
use super::keep_alive::{HttpConnection, IdlePool};
use crate::destination::Destination;
use crate::proxy::{Protocol, Proxy};
use crate::{Cause, Connector, Requester};

/// A node has three runtimes. Any further ones share the last one's pools.
const RUNTIMES_MAX: usize = 3;
/// From this many origins on, each new one evicts those without an idle connection.
const ORIGINS_CACHED_MAX: usize = 4_096;

pub(super) struct Origin<B> {
    pub(super) pool: Arc<IdlePool<B>>,
    connector: Connector,
    protocol: Protocol,
    to: Destination,
    proxy: Option<Arc<Proxy>>,
}

impl<B: RequestBody> Origin<B> {
    pub(super) fn new(connector: Connector, uri: &Uri) -> Result<Arc<Self>, Cause> {
        let (protocol, port) = match uri.scheme_str() {
            Some("http") => (Protocol::Http, 80),
            Some("https") => (Protocol::Https, 443),
            _ => return Err(Cause::InvalidUrl),
        };
        let to = Destination::new(uri.host().unwrap_or_default(), uri.port_u16().unwrap_or(port))?;
        let proxy = connector.proxy_for(protocol, &to)?;
        Ok(Arc::new(Self { pool: Arc::default(), connector, protocol, to, proxy }))
    }

    /// Returns the proxy, if it reads the requests instead of tunneling them.
    pub(super) fn forwarder(&self) -> Option<&Proxy> {
        self.proxy.as_deref().filter(|_| self.protocol == Protocol::Http)
    }

    /// Turns the absolute URI of `request` into its request target and `Host` header.
    pub(super) fn address(&self, request: &mut Request<B>) -> Result<(), Cause> {
        let path = request.uri().path_and_query().cloned().unwrap_or_else(|| PathAndQuery::from_static("/"));
        let target = match self.forwarder() {
            None => Uri::from(path),
            Some(proxy) => {
                proxy.prepare(request.headers_mut());
                let authority = self.to.to_string();
                let authority = authority.strip_suffix(":80").unwrap_or(&authority);
                Uri::try_from(format!("http://{authority}{path}")).map_err(|_| Cause::InvalidUrl)?
            }
        };
        let uri = std::mem::replace(request.uri_mut(), target);
        if let Entry::Vacant(host) = request.headers_mut().entry(HOST) {
            host.insert(host_header(&uri).ok_or(Cause::InvalidUrl)?);
        }
        Ok(())
    }

    pub(super) async fn connect(&self, refusal: Refusal) -> Result<HttpConnection<B>, Cause> {
        let (connector, pool) = (&self.connector, Arc::downgrade(&self.pool));
        let stream = connector.open(self.protocol, &self.to, self.proxy.as_deref()).await?;
        let started = if self.protocol == Protocol::Http {
            HttpConnection::start(TokioIo::new(stream), pool).await
        } else {
            let client = connector.tls_client(&self.to)?;
            let stream = client.handshake(stream, connector.timeout).await?;
            HttpConnection::start(TokioIo::new(Box::new(WatchedStream::new(stream, client, refusal))), pool)
                .await
        };
        started.map_err(|_| Cause::Broken)
    }
}

type Table<B> = Mutex<HashMap<(Scheme, Authority, Requester), Arc<Origin<B>>>>;

/// The origins of each runtime. A connection is driven by the runtime that opened it, so a call that reused one from a
/// health check would wake a background thread for each read and write.
pub(super) struct Origins<B>([OnceLock<(runtime::Id, Table<B>)>; RUNTIMES_MAX]);

impl<B: RequestBody> Origins<B> {
    pub(super) fn new() -> Self {
        Self(Default::default())
    }

    fn current(&self) -> &Table<B> {
        let runtime = runtime::Handle::current().id();
        let create = || (runtime, Table::default());
        let [others @ .., last] = &self.0;
        let own = others.iter().map(|table| table.get_or_init(create)).find(|(of, _)| *of == runtime);
        &own.unwrap_or_else(|| last.get_or_init(create)).1
    }

    pub(super) fn get(
        &self,
        connector: &Connector,
        requester: &Requester,
        uri: &Uri,
    ) -> Result<Arc<Origin<B>>, Cause> {
        let (scheme, authority) = uri.scheme().zip(uri.authority()).ok_or(Cause::InvalidUrl)?;
        // Requesters share connections only if none can have a client certificate of the operator. INVARIANT: P7
        let is_shared = *scheme == Scheme::HTTP || connector.settings().hosts.is_empty();
        let requester = if is_shared { requester.class() } else { requester.clone() };
        let key = (scheme.clone(), authority.clone(), requester.clone());
        let mut table = self.current().lock();
        if let Some(origin) = table.get(&key) {
            return Ok(origin.clone());
        }
        if table.len() >= ORIGINS_CACHED_MAX {
            table.retain(|_, origin| !origin.pool.is_empty());
        }
        let origin = Origin::new(connector.clone().on_behalf_of(requester), uri)?;
        table.insert(key, origin.clone());
        Ok(origin)
    }
}

/// Returns the host of `uri`, with its port unless that is the default.
pub fn host_header(uri: &Uri) -> Option<HeaderValue> {
    let default_port = if uri.scheme() == Some(&Scheme::HTTPS) { 443 } else { 80 };
    let port = uri.port_u16().filter(|port| *port != default_port).map(|port| format!(":{port}"));
    [uri.host()?, &port.unwrap_or_default()].concat().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn unused_origins_are_evicted_at_the_bound() {
        let (origins, connector) =
            (Origins::<String>::new(), Connector::new(Default::default()).without_proxy());
        let cached_after = |n: usize| {
            origins
                .get(&connector, &Requester::Operator, &format!("http://host-{n}.test/").parse().unwrap())
                .unwrap();
            origins.current().lock().len()
        };
        assert!((1..=ORIGINS_CACHED_MAX).all(|n| cached_after(n) == n));
        assert_eq!(cached_after(1), ORIGINS_CACHED_MAX);
        assert_eq!(cached_after(0), 1);
    }

    #[test]
    fn each_runtime_has_its_own_pool_up_to_the_bound() {
        let pools = Origins::<String>::new();
        let runtimes =
            [(); RUNTIMES_MAX + 1].map(|()| runtime::Builder::new_current_thread().build().unwrap());
        let pool_of =
            |runtime: &runtime::Runtime| runtime.block_on(async { std::ptr::from_ref(pools.current()) });
        let [first, second, third, fourth] = runtimes.each_ref().map(pool_of);
        assert!(first != second && second != third && first != third);
        assert_eq!((fourth, pool_of(&runtimes[0])), (third, first));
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
