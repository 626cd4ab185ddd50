//! Sends the requests of external checkers, within their timeouts.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use http::{Request, StatusCode};
use http_body_util::{BodyExt as _, Full, Limited};
use only1mcp_checkers::CheckError;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::Checker;
use only1mcp_mcp_runtime::{Config, ms};
use only1mcp_outbound::{Outbound, Requester};
use only1mcp_pipeline::ports::CheckerTransport;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::timeout;

pub(crate) struct CheckerClient {
    config: Arc<Config>,
    outbound: Outbound,
    /// The permits of the tenants that have requests open.
    permits: Mutex<BTreeMap<TenantId, Weak<Semaphore>>>,
}

impl CheckerTransport for CheckerClient {
    /// Returns the body of a response with status 200. Redirects are not followed, and nothing is retried.
    async fn send(&self, checker: &Checker, request: Request<String>) -> Result<Bytes, CheckError> {
        let timeout_ms = checker.effective_timeout_ms();
        let exchange = timeout(ms(timeout_ms), self.exchange(&checker.tenant, request));
        exchange.await.unwrap_or(Err(CheckError::TimedOut { timeout_ms }))
    }
}

impl CheckerClient {
    pub(crate) fn new(config: Arc<Config>) -> Self {
        let outbound = Outbound::new(ms(config.connect_ms_max), &config.checker_authorities);
        Self { config, outbound, permits: Mutex::default() }
    }

    async fn exchange(&self, tenant: &TenantId, request: Request<String>) -> Result<Bytes, CheckError> {
        // Arguments are checked before any limit of the tenant applies. INVARIANT: P7
        let permits = self.permits_of(tenant);
        let _permit = permits.acquire().await;
        let config = &self.config;
        let outbound = self.outbound.on_behalf_of(Requester::tenant(tenant.as_str()));
        let request = request.map(|body| Full::new(Bytes::from(body)));
        let response = outbound
            .send(request)
            .await
            .map_err(|error| CheckError::Unreachable(format!("cannot be reached ({error})")))?;
        if response.status() != StatusCode::OK {
            return Err(CheckError::Status(response.status().as_u16()));
        }
        match Limited::new(response.into_body(), config.upstream_message_bytes_max).collect().await {
            Ok(body) => Ok(body.to_bytes()),
            Err(_) => Err(CheckError::InvalidResponse("it is truncated or too large")),
        }
    }

    fn permits_of(&self, tenant: &TenantId) -> Arc<Semaphore> {
        let mut all = self.permits.lock();
        if let Some(permits) = all.get(tenant).and_then(Weak::upgrade) {
            return permits;
        }
        all.retain(|_, permits| permits.strong_count() > 0);
        let permits = Arc::new(Semaphore::new(limits::CHECKER_REQUESTS_PER_TENANT_MAX));
        all.insert(tenant.clone(), Arc::downgrade(&permits));
        permits
    }
}
