//! The peer port, which accepts only node certificates.

use std::sync::Arc;

use only1mcp_cluster::Tasks;
use only1mcp_consensus::{Consensus, Handlers, PeerIdentity};
use only1mcp_node_protocols::listed::admit::Admissions;
use only1mcp_node_protocols::listener::{accept_peers, listen};
use only1mcp_ports::Threads;
use only1mcp_proto::peer::listed_server::ListedServer;
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;
use tonic::service::interceptor::InterceptedService;
use tonic::{Request, Status};

use crate::config::NodeConfig;
use crate::pki::CertIdentity;
use crate::tls::{self, CertificateStore, ConnectionInfo};

/// The concurrent requests of one peer, in addition to the streams of sessions that it forwards.
const STREAMS_MAX: u32 = 1_024;

pub async fn serve(
    config: &NodeConfig,
    consensus: &Consensus,
    handlers: Handlers,
    cert_store: &Arc<CertificateStore>,
    threads: &Threads,
    stop: &CancellationToken,
    tasks: &mut Tasks,
) -> anyhow::Result<()> {
    let listener = listen(config.peer.listen, "peer").await?;
    let _with_consensus = threads.consensus.enter();
    let incoming = accept_peers(listener, cert_store, stop)?;
    let mut routes = Routes::new(InterceptedService::new(consensus.peer_service(handlers), identify));
    if let Some(config) = config.cluster.clone() {
        let admissions = Admissions { handle: consensus.handle(), config, cert_store: cert_store.clone() };
        routes = routes.add_service(InterceptedService::new(ListedServer::new(admissions), identify));
    }
    let routes = only1mcp_ports::peer_port(routes.into_axum_router(), threads.clone());
    // Forwarded streams share their connection with proposals, and last as long as their sessions.
    let streams_max = STREAMS_MAX.saturating_add(u32::try_from(config.http.sessions_max).unwrap_or(u32::MAX));
    let limits = tls::HttpLimits { streams_max, ..tls::HttpLimits::default() };
    tasks.essential("peer_port", tls::serve_http(incoming, routes, limits, stop.clone()));
    Ok(())
}

fn identify(mut request: Request<()>) -> Result<Request<()>, Status> {
    let Some(ConnectionInfo { identity: Some(CertIdentity::Node { name }), .. }) = request.extensions().get()
    else {
        return Err(Status::unauthenticated("a node's certificate is needed"));
    };
    let identity = PeerIdentity { name: name.clone(), node: None };
    request.extensions_mut().insert(identity);
    Ok(request)
}
