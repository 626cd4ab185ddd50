//! Opens a connection for any TCP protocol: the guard on the destination, the proxy, and TLS.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rustls::ClientConfig;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::client::TlsStream;

use crate::destination::{Destination, Host, is_public};
use crate::off_limits::is_off_limits;
use crate::proxy::{Protocol, Proxy};
use crate::tls::{TlsClient, TlsClients};
use crate::{Cause, OutboundError, Settings, TlsOptions, dial};

/// Who chose a destination, which decides where it may be, and whether it gets the operator's client certificate.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub enum Requester {
    /// The destination is in `node.yaml`, the environment or the command line.
    Operator,
    /// It is in a record of this tenant.
    Tenant(Arc<str>),
    /// It is in a record of some tenant.
    #[default]
    AnyTenant,
}

impl Requester {
    pub fn tenant(id: &str) -> Self {
        Self::Tenant(id.into())
    }

    /// Whether it is a tenant other than that of the operators.
    pub(crate) fn is_customer(&self) -> bool {
        matches!(self, Self::Tenant(id) if &**id != "system")
    }

    /// Returns the same value for all requesters that may reach the same addresses.
    pub(crate) fn class(&self) -> Self {
        match self {
            Self::Operator => Self::Operator,
            _ if self.is_customer() => Self::Tenant(Arc::default()),
            Self::Tenant(_) | Self::AnyTenant => Self::AnyTenant,
        }
    }
}

/// Cheap to create and to clone.
#[derive(Clone)]
pub struct Connector {
    pub(crate) timeout: Duration,
    pub(crate) requester: Requester,
    pub(crate) is_public_only: bool,
    is_direct: bool,
    allows_remote_http: bool,
    tls: Arc<TlsClients>,
    settings: Option<Arc<Settings>>,
}

impl Connector {
    /// `timeout` limits each of name resolution, TCP, the proxy's answer and TLS. Name resolution always gets enough
    /// time to ask a second server.
    pub fn new(timeout: Duration) -> Self {
        let (requester, tls) = (Requester::default(), Arc::new(TlsClients::new(TlsOptions::default())));
        Self {
            timeout,
            requester,
            is_public_only: false,
            is_direct: false,
            allows_remote_http: false,
            tls,
            settings: None,
        }
    }

    /// Adds the CAs of `tls`, and replaces the pins and the client certificate.
    pub fn with_tls(self, mut tls: TlsOptions) -> Self {
        tls.authorities.extend_from_slice(&self.tls.roots.certificates);
        Self { tls: Arc::new(TlsClients::new(tls)), ..self }
    }

    pub fn on_behalf_of(self, requester: Requester) -> Self {
        Self { requester, ..self }
    }

    /// For endpoints that belong to this host, such as those of cloud credentials.
    pub fn without_proxy(self) -> Self {
        Self { is_direct: true, ..self }
    }

    /// For callers that accept plain HTTP to any host. Others may send secrets over plain HTTP to 127.0.0.0/8 because they
    /// stay on this host, so those requests bypass the proxy.
    pub fn allowing_remote_http(self) -> Self {
        Self { allows_remote_http: true, ..self }
    }

    /// For untrusted URLs, which must neither lead into the operator's network nor get its client certificates.
    pub fn public_only(self) -> Self {
        Self { is_public_only: true, ..self }
    }

    /// Uses `settings` instead of those of the process.
    pub fn with_settings(self, settings: Arc<Settings>) -> Self {
        Self { settings: Some(settings), ..self }
    }

    /// Connects for a protocol other than HTTP.
    pub async fn tcp(&self, host: &str, port: u16) -> Result<TcpStream, OutboundError> {
        let to = Destination::new(host, port)?;
        let proxy = self.proxy_for(Protocol::Other, &to)?;
        Ok(self.open(Protocol::Other, &to, proxy.as_deref()).await?)
    }

    /// Whether [`Self::tcp`] leads through a proxy.
    pub fn is_tunneled(&self, host: &str, port: u16) -> Result<bool, OutboundError> {
        Ok(self.proxy_for(Protocol::Other, &Destination::new(host, port)?)?.is_some())
    }

    /// Makes the TLS handshake. In TLS 1.3, a server rejects a client certificate only at the first read: see
    /// [`OutboundError::of`].
    pub async fn secure<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        host: &str,
        port: u16,
        stream: S,
    ) -> Result<TlsStream<S>, OutboundError> {
        let client = self.tls_client(&Destination::new(host, port)?)?;
        Ok(Box::pin(client.handshake(stream, self.timeout)).await?)
    }

    /// For libraries that make the handshake themselves. Call it for each connection, because certificates rotate.
    pub fn tls_config(&self, host: &str, port: u16) -> Result<Arc<ClientConfig>, OutboundError> {
        Ok(self.tls_client(&Destination::new(host, port)?)?.config.clone())
    }

    /// Returns at least one address.
    pub async fn resolve(&self, host: &str, port: u16) -> Result<Vec<SocketAddr>, OutboundError> {
        Ok(self.allowed_addresses(&Destination::new(host, port)?).await?)
    }

    pub(crate) fn settings(&self) -> &Settings {
        self.settings.as_ref().unwrap_or_else(|| Settings::global())
    }

    pub(crate) fn proxy_for(
        &self,
        protocol: Protocol,
        to: &Destination,
    ) -> Result<Option<Arc<Proxy>>, Cause> {
        if self.is_direct {
            return Ok(None);
        }
        let routes = &self.settings().routes;
        let stays_local = protocol == Protocol::Http
            && matches!(to.host, Host::Ip(ip) if ip.is_loopback())
            && !(self.allows_remote_http || routes.includes_localhost);
        Ok(routes.choose(protocol, to)?.filter(|_| !stays_local))
    }

    pub(crate) fn tls_client(&self, to: &Destination) -> Result<Arc<TlsClient>, Cause> {
        self.tls.get(self.settings(), to, Some(&self.requester).filter(|_| !self.is_public_only))
    }

    /// Returns a stream to the destination, or for plain HTTP to the proxy.
    pub(crate) async fn open(
        &self,
        protocol: Protocol,
        to: &Destination,
        proxy: Option<&Proxy>,
    ) -> Result<TcpStream, Cause> {
        let Some(proxy) = proxy else {
            return dial::connect(self.allowed_addresses(to).await?, self.timeout).await;
        };
        if matches!(to.host, Host::Ip(ip) if !self.is_public_only && is_off_limits((ip, to.port).into(), &self.requester))
        {
            return Err(Cause::OffLimits);
        }
        let unreachable = |cause| Cause::ProxyUnreachable(Box::new(cause));
        let of_proxy = dial::resolve(&proxy.address, self.timeout).await.map_err(unreachable)?;
        if self.is_public_only {
            // Often only the proxy can resolve outside names. It may pick any of the addresses.
            let known = dial::resolve(to, Duration::ZERO).await.unwrap_or_default();
            if !known.iter().all(|address| is_public(address.ip()) && !of_proxy.contains(address)) {
                return Err(Cause::NotPublic);
            }
        }
        let mut stream = dial::connect(of_proxy, self.timeout).await.map_err(unreachable)?;
        if protocol != Protocol::Http {
            timeout(self.timeout, proxy.tunnel(&mut stream, to))
                .await
                .map_err(|_| Cause::ProxyTimedOut)??;
        }
        Ok(stream)
    }

    async fn allowed_addresses(&self, to: &Destination) -> Result<Vec<SocketAddr>, Cause> {
        let mut addresses = dial::resolve(to, self.timeout).await?;
        addresses.retain(|address| !self.is_public_only || is_public(address.ip()));
        if addresses.is_empty() {
            return Err(Cause::NotPublic);
        }
        addresses.retain(|address| !is_off_limits(*address, &self.requester));
        if addresses.is_empty() { Err(Cause::OffLimits) } else { Ok(addresses) }
    }
}

impl std::fmt::Debug for Connector {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Connector").field("requester", &self.requester).finish_non_exhaustive()
    }
}
