//! Traits through which the proxy uses the node and the network.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use axum::response::Response;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_domain::activity::PromptSize;
use only1mcp_domain::decide::{ListedModel, ModelTarget, UnresolvedModel};
use only1mcp_domain::ids::{CallId, PromptId, TenantId};
use only1mcp_domain::model::{ModelApi, Upstream};
use only1mcp_outbound::OutboundError;
use only1mcp_pipeline::SendPermit;

/// Looks up a tenant's models, regardless of permissions.
pub trait ModelDirectory: Send + Sync + 'static {
    /// Returns the targets of a requested name, by priority.
    fn resolve(
        &self,
        tenant: &TenantId,
        api: ModelApi,
        name: &str,
    ) -> Result<Vec<ModelTarget>, UnresolvedModel>;

    fn list(&self, tenant: &TenantId) -> Vec<ListedModel>;

    /// Returns the reported input and output of a recent call of any node.
    fn call_tokens(&self, _call: CallId) -> BoxFuture<'_, Option<u64>> {
        Box::pin(std::future::ready(None))
    }

    /// Returns the input that a provider has recently counted for a prompt, through any node.
    fn prompt_size(&self, _prompt: PromptId) -> Option<PromptSize> {
        None
    }
}

/// Says whether the node may have missed a revocation.
pub trait Freshness: Send + Sync + 'static {
    /// Whether its policy is within the staleness bound. Called for each chunk of a stream.
    fn is_fresh(&self) -> bool;
}

/// Its body is in pieces, which share the caller's bytes.
pub type ProviderRequest = http::Request<Vec<Bytes>>;

/// An extension of a response: the short-lived credential that its request carried.
#[derive(Clone)]
pub struct SentCredential(pub String);

#[derive(Debug, thiserror::Error)]
pub enum SendError {
    #[error("has no credentials: {0}")]
    Credentials(String),
    #[error("cannot be reached ({0})")]
    Outbound(#[from] OutboundError),
}

/// Sends requests to providers.
pub trait Transport: Send + Sync + 'static {
    /// Authenticates the request, and has it run at most once. The future may be dropped, so `is_sent` always says whether
    /// the provider may be running it.
    fn send<'a>(
        &'a self,
        permit: SendPermit<'a>,
        provider: &'a Arc<Upstream>,
        request: ProviderRequest,
        is_sent: &'a AtomicBool,
    ) -> BoxFuture<'a, Result<Response, SendError>>;
}
