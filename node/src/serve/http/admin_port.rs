//! Opens the admin port.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn_with_state, map_response};
use axum::response::Response;
use only1mcp_admin::ports::{CertificateIssuedAt, ClientIdentity, SourceAddress};
use only1mcp_client::LEVEL_HEADER;
use only1mcp_cluster::Tasks;
use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use only1mcp_network::{Guard, Port};
use only1mcp_node_protocols::listener::listen;
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;

use crate::config::{NodeConfig, ProxiesConfig};
use crate::pki::CertIdentity;
use crate::tls::{self, AcceptLimits, CertificateStore, ClientCertificate, ConnectionInfo, ServerTls};

pub async fn serve(
    config: &NodeConfig,
    (routes, console): (Routes, Router),
    (cert_store, guard): (&Arc<CertificateStore>, &Arc<Guard>),
    stop: &CancellationToken,
    tasks: &mut Tasks,
) -> anyhow::Result<()> {
    let listener = listen(config.admin.listen, "admin").await?;
    let clients =
        if config.admin.tls.ca.is_some() { ClientCertificate::Optional } else { ClientCertificate::None };
    let server_tls = ServerTls::new(cert_store.clone(), clients, &["h2", "http/1.1"])?;
    let port = Port::admin(ProxiesConfig::trusted(config.admin.trusted_proxies.as_ref()), guard.clone());
    let incoming =
        tls::accept_screened(listener, Some(server_tls), port.clone(), AcceptLimits::default(), stop.clone());
    let routes = routes.into_axum_router().layer(map_response(add_level)).merge(console);
    let routes = routes.layer(from_fn_with_state(config.admin.certificates_are_second_factor, identify));
    let handler = port.handler(routes.into());
    tasks.essential(
        "admin_port",
        tls::serve_http(incoming, handler, tls::HttpLimits::default(), stop.clone()),
    );
    Ok(())
}

/// Lets `ctl` refuse a request with fields that this release would ignore.
async fn add_level(mut response: Response) -> Response {
    response.headers_mut().insert(LEVEL_HEADER, FEATURE_LEVEL_MAX.into());
    response
}

/// Passes on the identity of an administrative client, in the types that administration expects.
async fn identify(State(second_factor): State<bool>, mut request: Request, next: Next) -> Response {
    if let Some(info) = request.extensions().get::<ConnectionInfo>().cloned() {
        request.extensions_mut().insert(SourceAddress(info.remote.ip()));
        if let Some(CertIdentity::Admin { tenant, principal }) = info.identity {
            request.extensions_mut().insert(ClientIdentity { tenant, principal, second_factor });
            request.extensions_mut().insert(CertificateIssuedAt { ms: info.issued_at_ms });
        }
    }
    next.run(request).await
}
