//! The port for policy decisions outside an admission.

use futures_util::future::BoxFuture;
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::{Arguments, Decision, Evidence, Hints, Reason};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::tokens::DeliveredKind;

use super::{Approvals, CallerInfo, Refused};

/// Policy decisions outside an admission: visibility, refusals, approvals and bandwidth.
pub trait CallPolicy: Send + Sync + 'static {
    /// Decides for lists whether the caller may see an item, with the evaluator that guards the calls. It neither waits
    /// nor records anything.
    fn may_view(&self, caller: &CallerInfo, item: &str, hints: Option<Hints>) -> Decision;

    /// Decides in the same way whether some call of the item could be allowed, with the right arguments and approvals. So
    /// what an earlier call has begun may go on.
    fn may_call(&self, caller: &CallerInfo, item: &str) -> bool;

    /// Decides in the same way whether the caller may read content of an earlier call with this input. `None`: it may not.
    fn may_read(
        &self,
        caller: &CallerInfo,
        item: &str,
        arguments: Option<Arguments<'_>>,
        hints: Option<Hints>,
    ) -> Option<Evidence>;

    /// Waits for a fresh state, and until the caller's key is exposed to the item's labels from now on. Content of an
    /// earlier call of the item may leave after that. INVARIANT: P4, P9
    fn expose<'a>(
        &'a self,
        caller: &'a CallerInfo,
        kind: ItemKind,
        item: &'a str,
    ) -> BoxFuture<'a, Result<(), Refused>>;

    /// Whether decisions on the caller can depend on a tool's annotations.
    fn asks_for_hints(&self, caller: &CallerInfo) -> bool;

    /// Records a refusal by the gateway itself (no such upstream, no room, node draining). Resolves once the record is
    /// on this node's disk, if it can be written.
    fn refuse<'a>(
        &'a self,
        caller: &'a CallerInfo,
        kind: ItemKind,
        item: &'a str,
        reason: Reason,
    ) -> BoxFuture<'a, Refused>;

    /// Records in the same way that input for a running tool was refused, with what was found in it.
    fn refuse_input<'a>(
        &'a self,
        caller: &'a CallerInfo,
        item: &'a str,
        reason: Reason,
        findings: Vec<Finding>,
    ) -> BoxFuture<'a, Refused>;

    /// Counts the tokens, by exposed name, that the caller receives outside a call. It never waits or fails, and reads
    /// `items` only if the tenant counts tokens.
    fn count_delivered(
        &self,
        _caller: &CallerInfo,
        _kind: DeliveredKind,
        _items: &mut dyn Iterator<Item = (&str, u64)>,
    ) {
    }

    /// Returns where calls that need an approval are parked. Without that they stay refused.
    fn approvals(&self) -> Option<&dyn Approvals> {
        None
    }

    /// Resolves when the tenant's bandwidth allows `bytes` more of a call. The future may be dropped at any time.
    fn pace<'a>(&'a self, tenant: &'a TenantId, bytes: u64) -> BoxFuture<'a, ()>;
}
