//! Sends requests through the outbound layer. Each provider has its own connections and credentials. INVARIANT: P7

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::StatusCode;
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{Upstream, UpstreamTls};
use only1mcp_domain::time::TimestampMs;
use only1mcp_outbound::{Attempt, Cause, Outbound, OutboundError};
use only1mcp_pipeline::SendPermit;
use only1mcp_services::GatewayServices;
use parking_lot::Mutex;

use crate::credentials::{Credentials, takes_tokens};
use crate::ports::{ProviderRequest, SendError, SentCredential, Transport};

pub(crate) struct HttpTransport {
    gateway: Arc<dyn GatewayServices>,
    clients: Mutex<BTreeMap<(TenantId, UpstreamId), Arc<Client>>>,
}

struct Client {
    updated_at: TimestampMs,
    /// A referenced key changes without a change of the record.
    tls: Option<Box<UpstreamTls>>,
    outbound: Outbound<Body>,
    credentials: Credentials,
}

pub(crate) fn body_of(pieces: Vec<Bytes>) -> Body {
    Body::from_stream(futures_util::stream::iter(pieces.into_iter().map(Ok::<_, Infallible>)))
}

impl HttpTransport {
    pub(crate) fn new(gateway: Arc<dyn GatewayServices>) -> Self {
        Self { gateway, clients: Mutex::default() }
    }

    fn client(&self, provider: &Upstream) -> Result<Arc<Client>, OutboundError> {
        let key = (provider.tenant.clone(), provider.id.clone());
        let (updated_at, tls) = (provider.updated_at, &provider.handling.tls);
        let mut clients = self.clients.lock();
        if let Some(client) =
            clients.get(&key).filter(|client| client.updated_at == updated_at && client.tls == *tls)
        {
            return Ok(client.clone());
        }
        let state = self.gateway.cluster().state();
        clients.retain(|known, _| state.upstreams.contains_key(known));
        let outbound = self.gateway.client(provider).map_err(Cause::Settings)?;
        let client =
            Arc::new(Client { updated_at, tls: tls.clone(), outbound, credentials: Credentials::default() });
        clients.insert(key, client.clone());
        Ok(client)
    }

    async fn send_once(
        &self,
        provider: &Arc<Upstream>,
        mut request: ProviderRequest,
        is_sent: &AtomicBool,
        rejected: Option<SentCredential>,
    ) -> Result<Response, SendError> {
        let client = self.client(provider)?;
        let credential = client.credentials.add_to(&mut request, &*self.gateway, provider, rejected).await?;
        let track = |attempt| {
            let has_not_run =
                matches!(attempt, Attempt::Unsent | Attempt::Answered(StatusCode::UNAUTHORIZED));
            is_sent.store(!has_not_run, Ordering::Relaxed);
        };
        let mut response = client.outbound.send_tracked(request.map(body_of), track).await?.map(Body::new);
        if let Some(credential) = credential {
            response.extensions_mut().insert(credential);
        }
        Ok(response)
    }
}

impl Transport for HttpTransport {
    fn send<'a>(
        &'a self,
        _permit: SendPermit<'a>,
        provider: &'a Arc<Upstream>,
        request: ProviderRequest,
        is_sent: &'a AtomicBool,
    ) -> BoxFuture<'a, Result<Response, SendError>> {
        Box::pin(async move {
            // A token can end before its time.
            let again = takes_tokens(provider).then(|| request.clone());
            let mut response = self.send_once(provider, request, is_sent, None).await?;
            let Some(again) = again.filter(|_| response.status() == StatusCode::UNAUTHORIZED) else {
                return Ok(response);
            };
            let rejected = response.extensions_mut().remove();
            Box::pin(self.send_once(provider, again, is_sent, rejected)).await
        })
    }
}
