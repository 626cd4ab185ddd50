//! The services of a node's client port that do not depend on a protocol.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::request::Parts;
use http::{HeaderMap, StatusCode};
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::model::Upstream;
use only1mcp_outbound::{Outbound, SettingsError};
use only1mcp_pipeline::ports::{CallPolicy, CallerInfo, Refused};
use only1mcp_pipeline::{Call, NeedsApproval, Pipeline};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::{ClusterView, ModelCircuit, ModelUsage, Tracer};

/// A refusal, for the caller to put into its API's form.
#[derive(Debug)]
pub struct Rejection {
    pub status: StatusCode,
    pub code: String,
    pub message: String,
}

/// Why the trial of an upstream failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProbeFailure {
    /// Continues a sentence that begins with the upstream's name: `cannot be reached (…)`.
    pub error: String,
    /// What to do about it.
    pub advice: &'static str,
}

/// Authentication, placement, the pipeline, shutdown, metrics and traces, which are the same for every protocol.
pub trait GatewayServices: Send + Sync + 'static {
    fn pipeline(&self) -> &Pipeline;

    fn policy(&self) -> &dyn CallPolicy;

    fn cluster(&self) -> &dyn ClusterView;

    fn tracer(&self) -> &Tracer;

    /// Determines the caller and the tenant of a request.
    fn authenticate<'a>(
        &'a self,
        head: &'a Parts,
        source: Option<IpAddr>,
    ) -> BoxFuture<'a, Result<CallerInfo, Rejection>>;

    /// Returns `body` without the request's key or token; `None` if it does not contain that.
    fn without_credential(&self, headers: &HeaderMap, body: &[u8]) -> Option<Vec<u8>>;

    /// Checks that the caller's key, principal and tenant are valid, and that this node may see the tenant's data.
    fn check_caller(&self, caller: &CallerInfo) -> Result<(), Reason>;

    /// Checks that the caller is in its tenant's networks. Records a refusal.
    fn check_network(&self, caller: &CallerInfo) -> Result<(), Refused>;

    /// Whether the tenant's placement includes this node. INVARIANT: P7
    fn runs_here(&self, tenant: &TenantId) -> bool;

    /// Returns the other nodes that can run the tenant's calls, in random order.
    fn other_nodes(&self, tenant: &TenantId) -> Vec<NodeId>;

    /// Forwards a POST. `None` if the node did not get it.
    /// Errors: the request was lost, and may have run.
    fn forward<'a>(
        &'a self,
        node: NodeId,
        head: &'a Parts,
        source: Option<IpAddr>,
        body: Bytes,
    ) -> BoxFuture<'a, Option<Result<Response, Rejection>>>;

    /// Requests the approval that a call lacks, and returns the answer for a client that cannot wait.
    fn request_approval<'a>(
        &'a self,
        needed: &'a NeedsApproval,
        call: &'a Call<'_, '_>,
    ) -> BoxFuture<'a, Rejection>;

    /// Creates a client with connections of its own, for an upstream whose secrets are resolved.
    fn client(&self, upstream: &Upstream) -> Result<Outbound<Body>, SettingsError>;

    /// Returns the token for a provider whose secrets are resolved. `rejected`: one that it has refused.
    fn provider_token(
        &self,
        upstream: Arc<Upstream>,
        rejected: Option<String>,
    ) -> BoxFuture<'_, Result<String, String>>;

    /// Returns what this node knows of the health of a provider's model.
    fn model_circuit(&self, provider: &Upstream, name: &str) -> Arc<ModelCircuit>;

    /// Returns a MAC of `text` that every node computes alike. `None` until the cluster is formed.
    fn mac(&self, purpose: &str, text: &str) -> Option<u128>;

    fn is_draining(&self) -> bool;

    /// Returns the calls that a drain waits for. Each must end when [`Self::stop`] is cancelled.
    fn calls(&self) -> &TaskTracker;

    fn stop(&self) -> &CancellationToken;

    fn count_refusal(&self, tenant: &TenantId, reason: Reason);

    /// Counts an admitted call of the provider's model `name`.
    fn count_call(
        &self,
        tenant: &TenantId,
        upstream: &Upstream,
        name: &str,
        outcome: CallOutcome,
        took: Duration,
        usage: &ModelUsage,
    );
}
