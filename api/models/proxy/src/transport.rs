//! Sends requests through the outbound layer. Each provider has its own connections. INVARIANT: P7

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use futures_util::future::BoxFuture;
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{Upstream, UpstreamTls};
use only1mcp_gateway::GatewayHandle;
use only1mcp_outbound::{Attempt, Cause, Outbound, OutboundError};
use only1mcp_pipeline::SendPermit;
use parking_lot::Mutex;

use crate::ports::Transport;

pub(crate) struct HttpTransport {
    gateway: GatewayHandle,
    clients: Mutex<BTreeMap<(TenantId, UpstreamId), Client>>,
}

struct Client {
    tls: Option<Box<UpstreamTls>>,
    outbound: Outbound<Body>,
}

impl HttpTransport {
    pub(crate) fn new(gateway: GatewayHandle) -> Self {
        Self { gateway, clients: Mutex::default() }
    }

    fn client(&self, provider: &Upstream) -> Result<Outbound<Body>, Cause> {
        let key = (provider.tenant.clone(), provider.id.clone());
        let mut clients = self.clients.lock();
        if let Some(client) = clients.get(&key).filter(|client| client.tls == provider.handling.tls) {
            return Ok(client.outbound.clone());
        }
        let state = self.gateway.cluster().state();
        clients.retain(|known, _| state.upstreams.contains_key(known));
        let outbound: Outbound<Body> = self.gateway.client(provider).map_err(Cause::Settings)?;
        clients.insert(key, Client { tls: provider.handling.tls.clone(), outbound: outbound.clone() });
        Ok(outbound)
    }
}

impl Transport for HttpTransport {
    fn send<'a>(
        &'a self,
        _permit: SendPermit<'a>,
        provider: &'a Upstream,
        request: Request,
        is_sent: &'a AtomicBool,
    ) -> BoxFuture<'a, Result<Response, OutboundError>> {
        Box::pin(async move {
            let track = |attempt: Attempt| is_sent.store(attempt != Attempt::Unsent, Ordering::Relaxed);
            Ok(self.client(provider)?.send_tracked(request, track).await?.map(Body::new))
        })
    }
}
