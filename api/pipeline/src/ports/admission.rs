//! The port for the admission of calls.

use std::sync::Arc;

use bytestring::ByteString;
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::{ActiveRule, Hints};
use only1mcp_domain::ids::{Digest, UpstreamId};
use only1mcp_domain::model::{Tags, Upstream};

use super::{AdmittedCall, CallerInfo, ModelDemand, Refused};
use crate::CallInspection;

/// An inspected call. Only the pipeline can construct one, so no protocol can ask for an admission itself.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CallRequest {
    pub caller: Arc<CallerInfo>,
    pub kind: ItemKind,
    /// Exposed name, `upstream__name`.
    pub item: String,
    /// The tool's own name at its upstream.
    pub own_name: String,
    pub upstream: UpstreamId,
    /// SHA3-256 of the arguments' bytes as received.
    pub argument_digest: Digest,
    /// The tags that the call states. Its tenant decides which of them count.
    pub tags: Tags,
    /// The call's purpose, or else its caller's. Declarations decide whether it counts.
    pub purpose: String,
    /// Size of the arguments as received.
    pub input_bytes: u64,
    /// `None` if the tenant counts no tokens.
    pub argument_tokens: Option<u64>,
    /// The arguments as received; empty if there are none.
    pub arguments: ByteString,
    /// The tool's annotations, if a condition asks for them and the upstream has listed its tools.
    pub hints: Option<Hints>,
    /// `None` for a call without inspection rules. If they changed the arguments, this request has the changed ones.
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
        request: CallRequest,
    ) -> impl Future<Output = Result<Arc<dyn AdmittedCall>, Refused>> + Send;
}
