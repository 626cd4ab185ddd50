//! The port for the admission of calls.

use std::sync::Arc;

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::ActiveRule;
use only1mcp_domain::ids::{Digest, UpstreamId};
use only1mcp_domain::model::Upstream;

use super::{AdmittedCall, CallFacts, CallerInfo, ModelDemand, Refused};
use crate::CallInspection;

/// An inspected call. Only the pipeline can construct one, so no protocol can ask for an admission itself.
#[non_exhaustive]
pub struct CallRequest<'a> {
    pub facts: CallFacts<'a>,
    pub kind: ItemKind,
    /// SHA3-256 of the arguments in `facts`.
    pub argument_digest: Digest,
    /// `None` for a call without inspection rules.
    pub inspection: Option<Arc<CallInspection>>,
    /// Set for a request to a model.
    pub model: Option<Box<ModelDemand>>,
    /// The time until which the caller waits at most.
    pub deadline: tokio::time::Instant,
}

/// The upstream of an item, and the policy compiled for one caller's calls to it.
pub struct Route<C> {
    pub upstream: Arc<Upstream>,
    /// Opaque to the pipeline, which passes it back to [`Admission::admit`].
    pub compiled: C,
}

/// Admits calls.
pub trait Admission: Send + Sync + 'static {
    /// The compiled policy of a [`Route`].
    type Compiled: Send + Sync;

    /// Looks up all that a call of `item` needs. `None` if the tenant has no such enabled upstream.
    fn route(&self, caller: &CallerInfo, upstream: &UpstreamId, item: &str) -> Option<Route<Self::Compiled>>;

    /// Returns the inspection rules for the caller's call on this route, in the order in which they run.
    fn inspection_rules(&self, compiled: &Self::Compiled, caller: &CallerInfo) -> Vec<Arc<ActiveRule>>;

    /// Waits until the node's state is fresh and decides. Then journals the admission and starts its commit, or records
    /// the refusal.
    fn admit(
        &self,
        compiled: Self::Compiled,
        request: CallRequest<'_>,
    ) -> impl Future<Output = Result<Arc<dyn AdmittedCall>, Refused>> + Send;
}
