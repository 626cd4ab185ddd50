//! The ports for state, metrics and external checkers.

use std::sync::Arc;

use bytes::Bytes;
use http::Request;
use only1mcp_checkers::CheckError;
use only1mcp_domain::State;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::{Checker, Upstream};

/// The state and the metrics of the node that runs the pipeline.
pub trait Host: Send + Sync + 'static {
    /// Returns the state that this node decides on.
    fn state(&self) -> Arc<State>;

    fn now_ms(&self) -> u64;

    /// Returns the upstreams that the tenant can use. Inspection rules are compiled with them.
    fn upstreams(&self, tenant: &TenantId) -> Vec<Arc<Upstream>>;

    /// A number that grows whenever the value of a referenced secret changes.
    fn secrets_generation(&self) -> u64;

    fn count_findings(&self, tenant: &TenantId, findings: &[Finding]);

    /// Counts a check by an external checker.
    fn count_check(&self, tenant: &TenantId, outcome: &'static str);
}

/// Sends the requests of external checkers.
pub trait CheckerTransport: Send + Sync + 'static {
    /// Returns the body of a successful response, within the checker's timeout.
    fn send(
        &self,
        checker: &Checker,
        request: Request<String>,
    ) -> impl Future<Output = Result<Bytes, CheckError>> + Send;
}
