//! What logins need of the node.

use std::net::IpAddr;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_domain::activity::Refusal;
use only1mcp_domain::command::Entry;
use only1mcp_domain::decide::CompiledPolicy;
use only1mcp_domain::ids::{ApiKeyId, NodeId, PrincipalId, TenantId};
use only1mcp_domain::model::{Confidential, Principal, Provider, Upstream};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;
use only1mcp_domain::time::{TimestampMs, Zones};

/// Why an entry changed nothing.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
pub enum ProposalError {
    #[error(transparent)]
    Rejected(#[from] Rejection),
    /// The cluster has no quorum, or personal data cannot be encrypted.
    #[error("{0}")]
    Unavailable(String),
}

/// A state, the evaluator for it, and log time.
pub struct PolicyView {
    pub state: Arc<State>,
    pub policy: Arc<CompiledPolicy>,
    pub now: TimestampMs,
}

pub trait LoginPort: Send + Sync + 'static {
    fn node(&self) -> NodeId;

    /// Returns the state that this node decides on, and log time.
    fn state(&self) -> (Arc<State>, TimestampMs);

    fn policy(&self) -> PolicyView;

    fn zones(&self) -> &dyn Zones;

    /// Whether whoever invited the person could still do so.
    fn is_invitation_valid(&self, state: &State, tenant: &TenantId, person: &PrincipalId) -> bool;

    /// Records what the evaluator has refused.
    fn refused(&self, refusal: Refusal);

    /// Waits, with a timeout, until this node's state includes `index`.
    fn wait(&self, index: u64) -> BoxFuture<'_, ()>;

    /// Encrypts the entry's personal data and commits it. Returns its log index, which this node's state includes.
    fn propose(&self, entry: Entry) -> BoxFuture<'_, Result<u64, ProposalError>>;

    /// Waits, with a timeout, until this node's state includes all earlier commits. Returns whether it does.
    fn catch_up(&self) -> BoxFuture<'_, bool>;

    /// Returns a person's record with name, address and attributes; `None` if this node cannot read them.
    fn open_person(&self, state: &State, person: &Principal) -> Option<Principal>;

    /// Returns the text, which is empty if it was erased; `None` if this node cannot read it.
    fn open(&self, state: &State, sealed: &Confidential) -> Option<String>;

    /// Returns a text of the tenant with its erasable parts decrypted.
    fn reveal(&self, _state: &State, _tenant: &only1mcp_domain::ids::TenantId, text: &str) -> String {
        text.to_owned()
    }

    /// Returns the upstream with its secrets; `None` if this node cannot read them.
    fn open_upstream(&self, state: &State, upstream: &Upstream) -> Option<Upstream>;

    /// Returns the id of the presented API key if it is valid. Failures are counted.
    fn authenticate(&self, presented: &str, source: Option<IpAddr>) -> Option<ApiKeyId>;

    /// Counts a failed login that has no event of its own. `cause` goes into the audit trail, and may be empty.
    fn failed(&self, provider: Option<&Provider>, source: Option<IpAddr>, cause: &str);
}
