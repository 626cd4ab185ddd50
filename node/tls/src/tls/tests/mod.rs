//! Tests with real handshakes on loopback: who is accepted, and the effect of changed files.

mod handshakes;
mod reloads;
mod serving;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::time::TimestampMs;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio_stream::StreamExt as _;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::*;
use crate::host::HostClock;
use crate::pki::{Authority, CertIdentity, ClientSubject, NodeSubject, Overwrite, PkiDirectory, Validity};

/// An authority in its own directory, with all certificates that it issues.
struct Cluster {
    dir: TempDir,
}

impl Cluster {
    fn new() -> Self {
        let cluster = Self { dir: tempfile::tempdir().unwrap() };
        let root = Authority::create(validity()).unwrap();
        cluster.directory().save_authority(&root, Overwrite::Refuse).unwrap();
        cluster
    }

    fn directory(&self) -> PkiDirectory {
        PkiDirectory::new(self.dir.path())
    }

    /// (Re)issues a node's certificate.
    fn node(&self, name: &str) -> TlsFiles {
        let subject = NodeSubject {
            name: name.to_owned(),
            dns: vec!["localhost".to_owned()],
            ips: vec!["127.0.0.1".parse().unwrap()],
        };
        let issued = self.directory().authority().unwrap().issue_node(&subject, validity()).unwrap();
        PkiDirectory::save_issued(self.dir.path(), name, &issued, Overwrite::Replace).unwrap();
        self.files(name)
    }

    fn admin(&self, principal: &str) -> TlsFiles {
        let subject = ClientSubject {
            tenant: TenantId::new("system").unwrap(),
            principal: PrincipalId::new(principal).unwrap(),
        };
        let issued = self.directory().authority().unwrap().issue_client(&subject, validity()).unwrap();
        PkiDirectory::save_issued(self.dir.path(), principal, &issued, Overwrite::Replace).unwrap();
        self.files(principal)
    }

    fn files(&self, name: &str) -> TlsFiles {
        let at = |file: String| -> PathBuf { self.dir.path().join(file) };
        TlsFiles {
            certificate: at(format!("{name}.pem")),
            key: at(format!("{name}-key.pem")),
            ca: Some(at("ca.pem".to_owned())),
        }
    }
}

fn validity() -> Validity {
    Validity::new(TimestampMs(HostClock.now_ms()), 2).unwrap()
}

fn cert_store(files: &TlsFiles) -> Arc<CertificateStore> {
    CertificateStore::load(files.clone()).unwrap()
}

/// Returns a connector with a short timeout.
fn connector(cert_store: &Arc<CertificateStore>) -> NodeConnector {
    NodeConnector::new(Arc::clone(cert_store), 2_000)
}

fn named(name: &str) -> ExpectedPeer {
    ExpectedPeer::Node(name.to_owned())
}

fn anyone() -> Admit {
    Arc::new(|_| true)
}

fn nodes_only() -> Admit {
    Arc::new(|identity| matches!(identity, Some(CertIdentity::Node { .. })))
}

/// A port that sends every accepted client the identity that it has recognized.
struct Port {
    address: SocketAddr,
    _stop: DropGuard,
}

impl Port {
    async fn open(
        cert_store: &Arc<CertificateStore>,
        clients: ClientCertificate,
        admit: Admit,
        limits: AcceptLimits,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let stop = CancellationToken::new();
        let tls = ServerTls::new(Arc::clone(cert_store), clients, &["h2"]).unwrap();
        let mut incoming = accept(listener, Some(tls), admit, limits, stop.clone());
        tokio::spawn(async move {
            while let Some(Ok(mut io)) = incoming.next().await {
                let greeting = match &io.info().identity {
                    Some(who) => who.to_string(),
                    None => "anonymous".to_owned(),
                };
                let _ = io.write_all(greeting.as_bytes()).await;
                let _ = io.shutdown().await;
            }
        });
        Self { address, _stop: stop.drop_guard() }
    }

    async fn of_node(cert_store: &Arc<CertificateStore>) -> Self {
        Self::open(cert_store, ClientCertificate::Required, nodes_only(), AcceptLimits::default()).await
    }

    /// Connects as a node and returns the port's greeting. With TLS 1.3 a client learns only when it reads that it was
    /// refused.
    async fn greet(&self, connector: &NodeConnector, expect: &ExpectedPeer) -> Result<String, String> {
        let mut stream =
            connector.connect(&self.address.to_string(), expect).await.map_err(|error| error.to_string())?;
        let mut text = String::new();
        stream.read_to_string(&mut text).await.map_err(|error| error.to_string())?;
        if text.is_empty() { Err("closed without a word".to_owned()) } else { Ok(text) }
    }

    /// Connects as a client that verifies the host name and presents `identity`, and returns the port's greeting.
    async fn greet_client(&self, ca: &TlsFiles, identity: Option<&TlsFiles>) -> Result<String, String> {
        let identity = identity.map(|files| (files.certificate.as_path(), files.key.as_path()));
        let config =
            client_config(ca.ca.as_deref().unwrap(), identity, &["h2"]).map_err(|error| error.to_string())?;
        let stream = TcpStream::connect(self.address).await.unwrap();
        let name = rustls::pki_types::ServerName::try_from("localhost").unwrap();
        let connecting = tokio_rustls::TlsConnector::from(Arc::new(config)).connect(name, stream);
        let mut stream = connecting.await.map_err(|error| error.to_string())?;
        let mut text = String::new();
        stream.read_to_string(&mut text).await.map_err(|error| error.to_string())?;
        if text.is_empty() { Err("closed without a word".to_owned()) } else { Ok(text) }
    }
}
