//! The steps before a call is sent: route, inspect, decide and hold.

use std::sync::Arc;

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::{Hints, Reason};
use only1mcp_domain::model::{CallPart, Upstream};
use tokio::time::{Duration, Instant};

use crate::inspection::inspect_arguments;
use crate::newest_turns::newest_turns;
use crate::ports::{Admission, CallFacts, CallRequest, HeldLimits, Refused, Route};
use crate::{Admitted, Call, CallHandle, NeedsApproval, Pipeline, Protocol, estimate_tokens};

/// An admitted call, and what it was decided on.
pub struct Accepted<'a> {
    pub admitted: Admitted<'a>,
    pub upstream: Arc<Upstream>,
    /// [`Protocol::policy_version`] just before the decision.
    pub policy_version: u64,
    /// The call's deadline.
    pub until: Instant,
    pub hints: Option<Hints>,
    pub limits: HeldLimits,
}

/// Why a call was not admitted. The refusal is recorded, and nothing is held.
#[derive(Debug)]
pub enum NotAdmitted {
    Refused(Refused),
    /// With the reason from [`Protocol::abandoned`].
    Abandoned(Reason, Refused),
    NeedsApproval(Box<NeedsApproval>),
}

impl Pipeline {
    /// Inspects the call and has it decided. If it is allowed, its cost is held and its admission is journaled.
    pub async fn admit<'a>(
        &'a self,
        admission: &impl Admission,
        protocol: &impl Protocol,
        call: &Call<'a, '_>,
    ) -> Result<Accepted<'a>, NotAdmitted> {
        let refuse = |reason| self.policy.refuse(call.caller, call.kind, call.item, reason);
        let is_tool = call.kind == ItemKind::Tool;
        // First, so that no other refusal hides it.
        if is_tool && self.host.state().decoy_tool(&call.caller.tenant, call.item).is_some() {
            return Err(NotAdmitted::Refused(refuse(Reason::DecoyTool).await));
        }
        let route = call.upstream.and_then(|id| admission.route(call.caller, id, call.item));
        let is_model = call.kind == ItemKind::Model;
        let route = route.filter(|route| route.upstream.is_model_provider() == is_model);
        let own_reason = protocol.is_draining().then_some(Reason::Draining);
        let (Some(Route { upstream, compiled }), None) = (route, own_reason) else {
            return Err(NotAdmitted::Refused(refuse(own_reason.unwrap_or(Reason::UpstreamUnknown)).await));
        };
        if call.caller.quotes_credential {
            return Err(NotAdmitted::Refused(quotes_credential(refuse(Reason::ContentNotAllowed).await)));
        }
        if protocol.awaits_pin_approval(&upstream).await {
            return Err(NotAdmitted::Refused(refuse(Reason::ToolChanged).await));
        }
        let hints = match is_tool {
            true if self.policy.asks_for_hints(call.caller) => Box::pin(protocol.hints(&upstream)).await,
            true => None,
            false => Some(Hints::READING),
        };
        let rules = admission.inspection_rules(&compiled, call.caller);
        // Changed arguments have the gateway's own placeholders, and were searched as their client sent them.
        let placeholders = if is_tool && protocol.earlier_changes().is_none() {
            self.find_placeholders(&call.caller.tenant, &rules, call.arguments).await
        } else {
            None
        };
        let inspection = if rules.is_empty() && placeholders.is_none() {
            None
        } else {
            tokio::select! {
                biased;
                inspection = Box::pin(inspect_arguments(self, protocol, call, &upstream, rules, placeholders)) => inspection,
                reason = protocol.abandoned() => return Err(NotAdmitted::Abandoned(reason, refuse(reason).await)),
            }
        };
        let (ref arguments, argument_digest) = call.arguments_after(inspection.as_deref());
        // Read before the decision, so that this admission counts as outdated if the policy changes meanwhile.
        let policy_version = protocol.policy_version();
        let timeout = Duration::from_millis(upstream.call_timeout_ms);
        let until = Instant::now() + timeout;
        let model = call.model.map(|demand| {
            let mut demand = Box::new(demand.clone());
            // A placeholder can be longer than the text that it masks.
            let added = arguments.len().saturating_sub(call.arguments.len());
            demand.input_tokens_max = demand.input_tokens_max.saturating_add(added as u64);
            demand
        });
        let facts = CallFacts {
            tags: call.tags.clone(),
            purpose: call.purpose.to_owned(),
            arguments: Some(arguments.clone()),
            input_bytes: arguments.len() as u64,
            argument_tokens: (!is_model && self.host.state().counts_tokens(&call.caller.tenant))
                .then(|| estimate_tokens(arguments)),
            hints,
            inspected: inspection.as_ref().map(|inspection| inspection.report().clone()),
            ..CallFacts::of(call.caller)
        };
        let request = CallRequest {
            facts,
            kind: call.kind,
            argument_digest,
            inspection: inspection.clone(),
            model,
            deadline: until,
        };
        // An abandoned call leaves the queue in which it waits, and is recorded as a refusal. INVARIANT: P3
        let admitted = tokio::select! {
            reason = protocol.abandoned() => return Err(NotAdmitted::Abandoned(reason, refuse(reason).await)),
            admitted = admission.admit(compiled, request) => admitted,
        };
        match admitted {
            Ok(port) => {
                let bytes_max = port.recorded_bytes_max(CallPart::Arguments).filter(|_| is_model);
                match bytes_max.and_then(|bytes_max| newest_turns(arguments, bytes_max)) {
                    Some(turns) => {
                        port.record_excerpt(CallPart::Arguments, &turns, arguments.len() as u64, false)
                    }
                    None => port.record_content(CallPart::Arguments, arguments, false),
                }
                // Time in the queue must not cut a paid answer short.
                let (limits, until) = if is_model {
                    (port.held_limits(), Instant::now() + timeout)
                } else {
                    (HeldLimits::default(), until)
                };
                let admitted = Admitted::new(self, call, CallHandle { port });
                Ok(Accepted { admitted, upstream, policy_version, until, hints, limits })
            }
            Err(refused) if matches!(refused.reason, Reason::ApprovalRequired | Reason::ApprovalRefused) => {
                Err(NotAdmitted::NeedsApproval(Box::new(NeedsApproval { refused, hints, inspection })))
            }
            Err(refused) => Err(NotAdmitted::Refused(refused)),
        }
    }
}

/// Explains the refusal. Sending the input without the credential would make a tool store a placeholder instead.
pub(crate) fn quotes_credential(refused: Refused) -> Refused {
    let message = format!(
        "refused ({}): the input contains your own key or token for this gateway, which no upstream may get; leave it \
         out, or refer to an environment variable",
        refused.reason.code()
    );
    Refused { message, ..refused }
}
