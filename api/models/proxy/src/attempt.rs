//! Has the call of one target admitted.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use axum::response::Response;
use bytestring::ByteString;
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::decide::{CallInput, ModelTarget, Reason};
use only1mcp_domain::ids::Digest;
use only1mcp_domain::model::{Tags, Upstream};
use only1mcp_inspection::Redactor;
use only1mcp_model_wire::{ModelRequest, TokenUsage, UsageReader};
use only1mcp_pipeline::ports::{HeldLimits, Remainder};
use only1mcp_pipeline::{Accepted, Call, NotAdmitted, estimate_tokens};
use only1mcp_services::ModelCircuit;
use tokio::time::Instant;

use crate::checkpoints::Checkpoints;
use crate::exchange::{Exchange, Pending};
use crate::health::generates_silently;
use crate::item_ids::AnswerTags;
use crate::metering::demand;
use crate::outgoing::raise_zero_limit;
use crate::prompt_sizes::{Prompt, uses_cache};
use crate::refusal::Refusal;
use crate::response_ids::Conversation;
use crate::telemetry::Observer;

/// Whether the next target is tried.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Fallback {
    Never,
    Unavailable,
    /// The target cannot take this request. Another target's error is more useful to the client.
    Unsuitable,
}

pub(crate) struct Ended {
    pub(crate) outcome: Result<CallOutcome, Reason>,
    pub(crate) usage: Option<TokenUsage>,
    /// `None` after a stream, or if the target was skipped.
    pub(crate) response: Option<Response>,
    pub(crate) fallback: Fallback,
}

/// An admitted call. It keeps nothing of the request's body.
pub(crate) struct Attempt<'a> {
    pub(crate) exchange: &'a Exchange,
    pub(crate) target: &'a ModelTarget,
    pub(crate) observer: &'a Observer,
    /// With its secrets.
    pub(crate) provider: Arc<Upstream>,
    pub(crate) input: CallInput,
    pub(crate) provider_tools: Vec<String>,
    pub(crate) conversation: Conversation,
    pub(crate) items: Option<AnswerTags<'a>>,
    pub(crate) is_stream: bool,
    pub(crate) names_tier: bool,
    /// Whether the provider may be running the request.
    pub(crate) is_sent: AtomicBool,
    pub(crate) circuit: Arc<ModelCircuit>,
    /// Another target could be tried, and is not known to be silent.
    pub(crate) has_fallback: bool,
    pub(crate) generates_silently: bool,
    /// The provider has sent no first byte in time.
    pub(crate) is_silent: AtomicBool,
    /// Its answer has begun or arrived.
    pub(crate) has_begun: AtomicBool,
    /// The secrets that the request has carried.
    pub(crate) secrets: OnceLock<Redactor>,
    /// Only the provider knows the size of the input.
    pub(crate) has_opaque_input: bool,
    pub(crate) prompt: Option<Prompt>,
    /// How much of the prompt was lately sent to the target; `None` unless its cache is used.
    pub(crate) repeated_permille: Option<u64>,
    pub(crate) limits: HeldLimits,
    /// The provider has rejected the limit that the gateway added, and got the request without it.
    pub(crate) is_limit_dropped: AtomicBool,
    /// Of all choices; `u64::MAX` if unknown.
    pub(crate) output_max: u64,
    pub(crate) remainder: Option<Remainder>,
    pub(crate) checkpoints: Checkpoints,
    pub(crate) started: Instant,
}

impl Exchange {
    pub(crate) async fn attempt(
        &self,
        target: &ModelTarget,
        fallbacks: &[ModelTarget],
        mut request: ModelRequest,
        digest: Digest,
        observer: &Observer,
        pending: &mut Pending,
    ) -> Ended {
        let (gateway, tags) = (&self.service.gateway, Tags::default());
        if let Some(refusal) = self.refuse_field(target, &request).await {
            return Ended {
                fallback: Fallback::Unsuitable,
                ..self.refused(Err(Reason::UnsupportedRequest), &refusal)
            };
        }
        let effects = gateway.cluster().effects();
        let prompt = self.find_counted_prefix(target, &mut request);
        raise_zero_limit(&mut request, &target.upstream);
        let names_tier = request.tier.service_tier.as_ref().is_some_and(|tier| tier != "auto");
        if !names_tier {
            // For the price alone: the body stays as it is.
            request.tier.service_tier = self.circuit(target).default_tier.get().cloned();
        }
        if let Some(geography) = target.upstream.model_geography() {
            request.tier.inference_geo = Some(geography.to_owned());
        }
        // The parser has checked the encoding.
        let arguments = ByteString::try_from(request.body().clone()).unwrap_or_default();
        let previous =
            request.previous_response_id.as_deref().and_then(|id| self.response_ids(target)?.verify(id));
        let stored_tokens = match &previous {
            Some(previous) => previous.tokens_max(&*self.service.directory).await,
            None => None,
        };
        let demand = demand(&request, stored_tokens);
        let call = Call {
            caller: &self.caller,
            kind: ItemKind::Model,
            item: &target.item,
            upstream: Some(&target.upstream.id),
            arguments: &arguments,
            argument_digest: digest,
            tags: &tags,
            purpose: &self.caller.purpose,
            model: Some(&demand),
        };
        let Accepted { admitted, upstream, until, hints, limits, .. } =
            match self.service.admission.admit_call(gateway.pipeline(), self, &call).await {
                Ok(accepted) => accepted,
                Err(why) => return Box::pin(self.not_admitted(why, &call, fallbacks)).await,
            };
        let output_max = limits.output.or(request.output_limit).unwrap_or(target.model.output_tokens_max);
        let tokens_max = (output_max > 0 && !demand.provider_adds_input)
            .then(|| demand.input_tokens_max.saturating_add(output_max));
        let changes = admitted.handle().inspection().filter(|inspection| inspection.has_changed_arguments());
        let masked = changes.map(|_| call.arguments_after(changes).0);
        let masked_bytes =
            masked.as_ref().map_or(0, |masked| arguments.len().saturating_sub(masked.len()) as u64);
        let attempt = Attempt {
            exchange: self,
            target,
            observer,
            provider: upstream,
            input: gateway.pipeline().input_of(&call, admitted.handle(), hints, 0),
            provider_tools: request.provider_tools.clone(),
            conversation: Conversation::new(&request, admitted.handle().call(), previous, tokens_max),
            items: request.stores.then(|| self.item_ids(target).for_answer(&request)),
            is_stream: request.stream,
            names_tier,
            has_opaque_input: demand.provider_adds_input,
            is_sent: AtomicBool::new(false),
            circuit: self.circuit(target),
            has_fallback: fallbacks.iter().any(|next| !self.circuit(next).is_silent()),
            generates_silently: generates_silently(&request),
            is_silent: AtomicBool::new(false),
            has_begun: AtomicBool::new(false),
            secrets: OnceLock::new(),
            prompt: prompt.map(|prompt| prompt.masked_by(masked_bytes)),
            repeated_permille: uses_cache(target, &request).then(|| self.repeated_permille(target, &request)),
            limits,
            is_limit_dropped: AtomicBool::new(false),
            output_max: if output_max > 0 { output_max } else { u64::MAX }.saturating_mul(demand.choices),
            remainder: admitted.handle().remainder(),
            checkpoints: Checkpoints::new(admitted.handle().clone()),
            started: Instant::now(),
        };
        let dense = request.dense_text_tokens(estimate_tokens(&arguments));
        let reader = UsageReader::continuing(&request, stored_tokens).with_more_input(dense);
        let outgoing = attempt.prepare(request, masked);
        drop(arguments);
        let ended = match outgoing {
            Ok(outgoing) => {
                let interrupted = Box::pin(attempt.interrupted(effects, until));
                attempt.run(admitted, outgoing, reader, interrupted, pending).await
            }
            Err(why) => attempt.fail(admitted, why, &reader, false).await,
        };
        if let Ok(outcome) = ended.outcome {
            let took = attempt.started.elapsed();
            let usage = observer.metrics(attempt.started, ended.usage.as_ref());
            gateway.count_call(
                &self.caller.tenant,
                &target.upstream,
                &target.model.name,
                outcome,
                took,
                &usage,
            );
        }
        ended
    }

    /// Refuses a request with a field that the provider's record forbids.
    async fn refuse_field(&self, target: &ModelTarget, request: &ModelRequest) -> Option<Refusal> {
        let field = target
            .upstream
            .model_provider()?
            .refused_fields
            .iter()
            .find(|field| request.uses_field(field))?;
        let why = format!(
            "an administrator has turned `{field}` off for this provider; send the request without it"
        );
        Some(
            Box::pin(self.service.refuse_because(
                &self.caller,
                &target.item,
                Reason::UnsupportedRequest,
                &why,
            ))
            .await,
        )
    }

    async fn not_admitted(&self, why: NotAdmitted, call: &Call<'_, '_>, fallbacks: &[ModelTarget]) -> Ended {
        let gateway = &self.service.gateway;
        let (reason, refusal): (Reason, Refusal) = match why {
            NotAdmitted::Refused(mut refused) if refused.reason == Reason::NoPermission => {
                let ask = refused.reason.ask();
                refused.message = refused.message.replace(ask, &format!("{ask} ModelUse({})", call.item));
                (refused.reason, refused.into())
            }
            NotAdmitted::Refused(refused) | NotAdmitted::Abandoned(_, refused) => {
                (refused.reason, refused.into())
            }
            NotAdmitted::NeedsApproval(needed) => {
                // This target has used its approval and failed, so the repeated request resumes at the fallback.
                if needed.refused.reason == Reason::ApprovalRequired
                    && let Some(approvals) = gateway.policy().approvals()
                    && fallbacks.iter().any(|next| needed.is_requested_for(approvals, call, &next.item))
                {
                    let outcome = Err(Reason::ApprovalRequired);
                    return Ended { outcome, usage: None, response: None, fallback: Fallback::Unsuitable };
                }
                (needed.refused.reason, gateway.request_approval(&needed, call).await.into())
            }
        };
        gateway.count_refusal(&self.caller.tenant, reason);
        Ended { fallback: fallback_after_refusal(reason), ..self.refused(Err(reason), &refusal) }
    }

    pub(crate) fn refused(&self, outcome: Result<CallOutcome, Reason>, refusal: &Refusal) -> Ended {
        let response = refusal.response(self.endpoint.dialect(), self.service.gateway.cluster().now_ms());
        Ended { outcome, usage: None, response: Some(response), fallback: Fallback::Never }
    }
}

/// A refusal of the content, or for want of an approval, is final.
fn fallback_after_refusal(reason: Reason) -> Fallback {
    match reason {
        Reason::BudgetExceeded
        | Reason::NoPrice
        | Reason::NoBound
        | Reason::AgreementRequired
        | Reason::TlsRequired
        | Reason::ProviderToolNotAllowed
        | Reason::ExplicitDeny
        | Reason::ToolRestricted
        | Reason::ArgumentNotAllowed
        | Reason::ArgumentMissing
        | Reason::UpstreamUnknown
        | Reason::UpstreamDisabled => Fallback::Unsuitable,
        _ => Fallback::Never,
    }
}
