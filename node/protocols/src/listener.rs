//! Binds a node's ports, and accepts connections from its peers.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Context as _;
use only1mcp_tls::pki::CertIdentity;
use only1mcp_tls::tls::{self, AcceptLimits, CertificateStore, ClientCertificate, Incoming, ServerTls};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

/// Binds `address`. Errors name `port`, its section of the configuration.
pub async fn listen(address: SocketAddr, port: &str) -> anyhow::Result<TcpListener> {
    TcpListener::bind(address).await.with_context(|| format!("cannot listen on {address} ({port}.listen)"))
}

/// Accepts only connections with a node certificate.
pub fn accept_peers(
    listener: TcpListener,
    cert_store: &Arc<CertificateStore>,
    stop: &CancellationToken,
) -> anyhow::Result<Incoming> {
    let server_tls = ServerTls::new(cert_store.clone(), ClientCertificate::Required, &["h2"])?;
    let admit =
        Arc::new(|identity: Option<&CertIdentity>| matches!(identity, Some(CertIdentity::Node { .. })));
    Ok(tls::accept(listener, Some(server_tls), admit, AcceptLimits::default(), stop.clone()))
}
