//! The port for the admission of calls.

use std::sync::Arc;

use only1mcp_domain::decide::ActiveRule;
use only1mcp_domain::ids::UpstreamId;
use only1mcp_domain::model::Upstream;

use super::{AdmittedCall, CallRequest, CallerInfo, Refused};

/// The upstream of an item, and the policy compiled for one caller's calls to it.
pub struct Route<C> {
    pub upstream: Arc<Upstream>,
    /// Opaque to the gateway, which passes it back to [`Admission::admit`].
    pub compiled: C,
}

/// Admits calls.
pub trait Admission: Send + Sync + 'static {
    /// The compiled policy of a [`Route`].
    type Compiled: Send + Sync;

    /// Looks up all that a call of `item` needs. `None` where [`super::UpstreamDirectory::upstream`] finds none.
    fn route(&self, caller: &CallerInfo, upstream: &UpstreamId, item: &str) -> Option<Route<Self::Compiled>>;

    /// Returns the inspection rules for the caller's call on this route, in the order in which they run.
    fn inspection_rules(&self, compiled: &Self::Compiled, caller: &CallerInfo) -> Vec<Arc<ActiveRule>>;

    /// Waits until the node's state is fresh and decides. Then journals the admission and starts its commit, or records
    /// the refusal.
    fn admit(
        &self,
        compiled: Self::Compiled,
        request: CallRequest,
    ) -> impl Future<Output = Result<Arc<dyn AdmittedCall>, Refused>> + Send;
}
