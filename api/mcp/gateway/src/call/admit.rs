//! Routes a call and has it admitted.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_domain::decide::{Hints, Reason};
use only1mcp_domain::model::Upstream;
use tokio::time::Instant;

use crate::call::{Attempt, GatewayCall};
use crate::config::ms;
use crate::dispatch::Dispatcher;
use crate::inspection::{inspect_arguments, invalid_arguments};
use crate::json::{Line, RpcError, code};
use crate::ports::{Admission, AdmittedCall, CallRequest, Refused, Route};
use crate::protocol::Method;
use crate::session::EndReason;

pub(crate) struct Admitted {
    pub(super) admitted: Arc<dyn AdmittedCall>,
    pub(super) upstream: Arc<Upstream>,
    /// The session's policy version before the decision.
    pub(super) policy_version: u64,
    /// The call's deadline.
    pub(super) until: Instant,
    pub(super) hints: Option<Hints>,
}

/// The object-safe form of [`Admission`]. It spans routing and admission, so the compiled route keeps its type without
/// making the gateway generic, at the cost of one boxed future per call.
pub(crate) trait Admitter: Send + Sync {
    /// Errors: how the attempt ended instead.
    fn admit_call<'a>(
        &'a self,
        dispatcher: &'a Arc<Dispatcher>,
        call: &'a GatewayCall,
    ) -> BoxFuture<'a, Result<Admitted, Attempt>>;
}

impl<A: Admission> Admitter for A {
    fn admit_call<'a>(
        &'a self,
        dispatcher: &'a Arc<Dispatcher>,
        call: &'a GatewayCall,
    ) -> BoxFuture<'a, Result<Admitted, Attempt>> {
        Box::pin(admit(self, dispatcher, call))
    }
}

async fn admit<A: Admission>(
    admission: &A,
    dispatcher: &Arc<Dispatcher>,
    call: &GatewayCall,
) -> Result<Admitted, Attempt> {
    let refuse = |refused: &Refused| {
        dispatcher.metrics.not_admitted(call.caller.tenant.as_str(), refused.reason);
        let answer = match refused.reason {
            Reason::InvalidArguments => invalid_arguments(call, refused),
            _ => RpcError::refused(refused).to_response(Some(&call.id.raw)).into(),
        };
        Attempt::Over((answer, Err(refused.reason)))
    };
    let target = &call.target;
    // First, so that no other refusal hides it.
    if target.method == Method::CallTool
        && dispatcher.cluster.state().decoy_tool(&call.caller.tenant, &target.item).is_some()
    {
        return Err(refuse(
            &dispatcher.policy.refuse(&call.caller, target.kind, &target.item, Reason::DecoyTool).await,
        ));
    }
    let route = target.upstream.as_ref().and_then(|id| admission.route(&call.caller, id, &target.item));
    let own_reason =
        if call.is_leaving || dispatcher.lifecycle.calls.is_closed() { Some(Reason::Draining) } else { None };
    let (Some(Route { upstream, compiled }), None) = (route, own_reason) else {
        let reason = own_reason.unwrap_or(Reason::UpstreamUnknown);
        return Err(refuse(&dispatcher.policy.refuse(&call.caller, target.kind, &target.item, reason).await));
    };
    if let Some(list) = dispatcher.catalogue.pinned_list(target.method, &upstream)
        && Box::pin(dispatcher.catalogue.awaits_pin_approval(call, &upstream, list)).await
    {
        return Err(refuse(
            &dispatcher.policy.refuse(&call.caller, target.kind, &target.item, Reason::ToolChanged).await,
        ));
    }
    let hints = match target.method {
        Method::CallTool if dispatcher.policy.asks_for_hints(&call.caller) => {
            Box::pin(dispatcher.catalogue.hints_for_call(call, &upstream)).await
        }
        Method::CallTool => None,
        _ => Some(Hints::READING),
    };
    let rules = admission.inspection_rules(&compiled, &call.caller);
    let inspection = if rules.is_empty() {
        None
    } else {
        tokio::select! {
            biased;
            inspection = Box::pin(inspect_arguments(dispatcher, call, &upstream, rules)) => inspection,
            ended = wait_until_abandoned(call) => {
                return Err(Attempt::Over((refuse_abandoned(dispatcher, call, &ended).await, Err(Reason::Withdrawn))));
            }
        }
    };
    let (arguments, argument_digest) = target.arguments_after(inspection.as_deref());
    // Read before the decision, so that this admission counts as outdated if the policy changes meanwhile.
    let policy_version = call.session.as_ref().map_or(0, |session| session.policy_version());
    let until = Instant::now() + ms(upstream.call_timeout_ms);
    let request = CallRequest {
        caller: call.caller.clone(),
        kind: target.kind,
        item: target.item.clone(),
        own_name: target.own_name.clone(),
        upstream: upstream.id.clone(),
        argument_digest,
        tags: target.tags.clone(),
        purpose: call.purpose().to_owned(),
        input_bytes: arguments.len() as u64,
        arguments: arguments.clone(),
        hints,
        inspection: inspection.clone(),
        deadline: until,
    };
    // A call that is given up leaves the queue in which it waits.
    let admitted = tokio::select! {
        ended = wait_until_abandoned(call) => {
            return Err(Attempt::Over((refuse_abandoned(dispatcher, call, &ended).await, Err(Reason::Withdrawn))));
        }
        admitted = admission.admit(compiled, request) => admitted,
    };
    match admitted {
        Ok(admitted) => Ok(Admitted { admitted, upstream, policy_version, until, hints }),
        Err(refused) if matches!(refused.reason, Reason::ApprovalRequired | Reason::ApprovalRefused) => {
            dispatcher.metrics.not_admitted(call.caller.tenant.as_str(), refused.reason);
            Err(Attempt::NeedsApproval(Box::new(refused), hints, inspection))
        }
        Err(refused) => Err(refuse(&refused)),
    }
}

/// Resolves when a call that is not admitted yet is no longer wanted, and returns the reason. A client that disconnects
/// before its answer began cannot resume it, so the call need not wait for admission. An admitted call continues in any
/// case.
async fn wait_until_abandoned(call: &GatewayCall) -> EndReason {
    tokio::select! {
        ended = call.flight.ended() => ended,
        () = call.sink.abandoned() => EndReason::ByClient { reason: None },
    }
}

/// Records an abandoned call as a refusal, because it was requested and not admitted. INVARIANT: P3
async fn refuse_abandoned(dispatcher: &Dispatcher, call: &GatewayCall, ended: &EndReason) -> Line {
    let reason = match ended {
        EndReason::ByClient { .. } => Reason::Withdrawn,
        EndReason::SessionClosed => Reason::SessionClosed,
        EndReason::AuthorityLost => Reason::RevokedInFlight,
        EndReason::Shutdown => Reason::Draining,
    };
    let target = &call.target;
    let refused = dispatcher.policy.refuse(&call.caller, target.kind, &target.item, reason).await;
    dispatcher.metrics.refused();
    let error = match ended {
        EndReason::ByClient { .. } => RpcError::new(code::CANCELLED, "cancelled by the client"),
        EndReason::SessionClosed | EndReason::AuthorityLost | EndReason::Shutdown => {
            RpcError::refused(&refused)
        }
    };
    error.to_response(Some(&call.id.raw)).into()
}
