//! Combines a connector's TLS options with the operator's settings for a destination. The result is cached for session
//! resumption, and is never shared between identities.

use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use foldhash::HashMap;
use parking_lot::Mutex;
use rustls::client::{ResolvesClientCert, Resumption};
use rustls::pki_types::ServerName;
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, SignatureScheme};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::verifier::{PROVIDER, Roots, Verifier};
use crate::destination::{Destination, Host};
use crate::reload::Reloaded;
use crate::{Cause, ClientIdentity, OutboundError, Pin, Requester, Settings, TlsOptions};

/// A full cache is emptied, which costs each destination one full handshake.
const CACHED_DESTINATIONS: usize = 256;
const CACHED_SESSIONS: usize = 32;

pub(crate) struct TlsClients {
    pub(crate) roots: Arc<Roots>,
    pins: Vec<Pin>,
    identity: Option<ClientIdentity>,
    /// By destination, and by whether it gets a client certificate.
    cached: Mutex<HashMap<(Destination, bool), Arc<TlsClient>>>,
}

impl TlsClients {
    pub(crate) fn new(TlsOptions { authorities, pins, identity }: TlsOptions) -> Self {
        Self { roots: Arc::new(Roots::new(authorities)), pins, identity, cached: Mutex::default() }
    }

    /// Without a `requester`, the operator's client certificate is never used.
    pub(crate) fn get(
        &self,
        settings: &Settings,
        to: &Destination,
        requester: Option<&Requester>,
    ) -> Result<Arc<TlsClient>, Cause> {
        let host = settings.hosts.iter().find(|host| host.pattern.matches(to));
        let files = settings.roots.iter().chain(host.and_then(|host| host.roots.as_ref()));
        let verifier = Verifier {
            roots: files.map(Reloaded::get).chain([self.roots.clone()]).collect(),
            pins: [host.map(|host| host.pins.clone()).unwrap_or_default(), self.pins.clone()],
        };
        let identity = self.identity.clone().or_else(|| host?.identity_for(requester?).as_deref().cloned());
        let (mut cached, key) = (self.cached.lock(), (to.clone(), identity.is_some()));
        if let Some(client) = cached.get(&key)
            && *client.verifier == verifier
            && client.offer.identity == identity
        {
            return Ok(client.clone());
        }
        if cached.len() >= CACHED_DESTINATIONS {
            cached.clear();
        }
        let client = Arc::new(TlsClient::new(&to.host, Arc::new(verifier), identity)?);
        cached.insert(key, client.clone());
        Ok(client)
    }
}

/// TLS to one destination, with one identity.
pub(crate) struct TlsClient {
    pub(crate) config: Arc<ClientConfig>,
    name: ServerName<'static>,
    verifier: Arc<Verifier>,
    offer: Arc<Offer>,
}

impl TlsClient {
    fn new(host: &Host, verifier: Arc<Verifier>, identity: Option<ClientIdentity>) -> Result<Self, Cause> {
        let name = match host {
            Host::Ip(ip) => ServerName::from(*ip),
            Host::Name(name) => name.clone().try_into().map_err(|_| Cause::InvalidUrl)?,
        };
        let offer = Arc::new(Offer { identity, is_requested: AtomicBool::new(false) });
        let mut config = ClientConfig::builder_with_provider(PROVIDER.clone())
            .with_safe_default_protocol_versions()
            .map_err(|_| Cause::NoTls)?
            .dangerous()
            .with_custom_certificate_verifier(verifier.clone())
            .with_client_cert_resolver(offer.clone());
        config.resumption = Resumption::in_memory_sessions(CACHED_SESSIONS);
        Ok(Self { config: Arc::new(config), name, verifier, offer })
    }

    pub(crate) async fn handshake<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: S,
        within: Duration,
    ) -> Result<TlsStream<S>, Cause> {
        let handshake = TlsConnector::from(self.config.clone()).connect(self.name.clone(), stream);
        let ended = timeout(within, handshake).await.map_err(|_| Cause::HandshakeTimedOut)?;
        ended.map_err(|error| self.explain(&error))
    }

    /// Whether the destination has asked for a client certificate.
    pub(crate) fn is_mutual(&self) -> bool {
        self.offer.is_requested.load(Relaxed)
    }

    /// Names the cause of an error before the server's first data. Servers differ in how they refuse a client.
    pub(crate) fn explain(&self, error: &io::Error) -> Cause {
        match OutboundError::of(error).cause {
            cause if !self.is_mutual() => cause,
            Cause::HandshakeRefused | Cause::ClientCertificateRejected | Cause::ClientCertificateRequired => {
                self.rejection()
            }
            Cause::Broken => Cause::ClosedAfterCertificateRequest,
            cause => cause,
        }
    }

    pub(crate) fn rejection(&self) -> Cause {
        if self.offer.has_certs() {
            Cause::ClientCertificateRejected
        } else {
            Cause::ClientCertificateRequired
        }
    }
}

#[derive(Debug)]
struct Offer {
    identity: Option<ClientIdentity>,
    is_requested: AtomicBool,
}

impl ResolvesClientCert for Offer {
    fn resolve(&self, _issuers: &[&[u8]], _schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.is_requested.store(true, Relaxed);
        self.identity.as_ref().map(|identity| identity.0.clone())
    }

    fn has_certs(&self) -> bool {
        self.identity.is_some()
    }
}
