//! One call of one target: admission, request, answer and settlement.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use bytes::Bytes;
use bytestring::ByteString;
use futures_util::future::BoxFuture;
use http::{HeaderMap, StatusCode};
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::decide::{CallInput, ModelTarget, Reason};
use only1mcp_domain::ids::Digest;
use only1mcp_domain::model::{Tags, Upstream};
use only1mcp_gateway::{KeyFinder, SentKey, push_receipt};
use only1mcp_model_wire::{
    ModelRequest, TokenUsage, UsageReader, is_json, replace_ids_in_body, tag_items_in_body,
};
use only1mcp_pipeline::held::Held;
use only1mcp_pipeline::ports::{HeldLimits, Receipt, Remainder, ReportedUsage};
use only1mcp_pipeline::{Accepted, Admitted, Call, Failure, NotAdmitted, estimate_tokens};
use tokio::time::{Duration, Instant};

use crate::body::{ANSWER_BYTES_MAX, BodyError};
use crate::content::{WholeFormat, WholeMessage, check_masks};
use crate::exchange::{Exchange, Pending};
use crate::headers::{self, EVENT_STREAM, JSON};
use crate::item_ids::AnswerTags;
use crate::metering::{demand, reported};
use crate::outgoing::raise_zero_limit;
use crate::pace::Pace;
use crate::prompt_sizes::Prompt;
use crate::refusal::Refusal;
use crate::response_ids::Conversation;
use crate::shares::{Bound, Share};
use crate::telemetry::Observer;
use crate::watch::Interruption;

/// How long a call waits at a provider that has reached its `concurrency_max`.
const SLOT_WAIT: Duration = Duration::from_secs(2);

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
    /// Whether the provider may be running the request.
    pub(crate) is_sent: AtomicBool,
    /// Only the provider knows the size of the input.
    pub(crate) has_opaque_input: bool,
    pub(crate) prompt: Option<Prompt>,
    pub(crate) limits: HeldLimits,
    /// Of all choices; `u64::MAX` if unknown.
    pub(crate) output_max: u64,
    remainder: Option<Remainder>,
    pub(crate) started: Instant,
}

/// A provider's answer, with the headers that its caller may see.
enum Received {
    Whole(StatusCode, HeaderMap, Bytes),
    Stream(HeaderMap, Body),
    /// The provider has generated a whole answer, but it cannot be read.
    Lost(Interruption),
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
            own_name: &target.model.name,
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
            items: request.stores.then(|| self.item_ids(target).for_answer(&request)).flatten(),
            is_stream: request.stream,
            has_opaque_input: demand.provider_adds_input,
            is_sent: AtomicBool::new(false),
            prompt: prompt.map(|prompt| prompt.masked_by(masked_bytes)),
            limits,
            output_max: if output_max > 0 { output_max } else { u64::MAX }.saturating_mul(demand.choices),
            remainder: admitted.handle().remainder(),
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
                refused.message = format!("{} ModelUse({})", refused.message, call.item);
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

impl Attempt<'_> {
    async fn run(
        &self,
        admitted: Admitted<'_>,
        outgoing: (Request, u64),
        reader: UsageReader,
        mut interrupted: BoxFuture<'_, Interruption>,
        pending: &mut Pending,
    ) -> Ended {
        let Upstream { tenant, id, concurrency_max, .. } = &*self.provider;
        let bound = Bound::PerOwner(*concurrency_max as usize);
        let mut slot = self.exchange.service.in_flight.open(format!("{tenant} {id}"), bound);
        let received = tokio::select! {
            biased;
            why = &mut interrupted => Err(why),
            received = Box::pin(self.send(&admitted, &mut slot, outgoing)) => received,
        };
        match received {
            Ok(Received::Stream(headers, body)) => {
                Box::pin(self.relay(admitted, headers, body, reader, interrupted, pending)).await
            }
            Ok(Received::Whole(status, headers, body)) => {
                drop(slot);
                let bytes = body.len() as u64;
                let ended = Box::pin(self.release(admitted, status, headers, body, reader)).await;
                let exchange = self.exchange;
                if ended.outcome == Ok(CallOutcome::Withheld) {
                    return ended;
                }
                tokio::select! {
                    biased;
                    _ = interrupted => {}
                    () = exchange.service.gateway.pipeline().pace(&exchange.caller.tenant, bytes) => {}
                }
                // Inspection, settlement and pacing can take seconds.
                match self.confirm_access().await {
                    Ok(()) => ended,
                    Err(why) => Ended { usage: ended.usage, ..exchange.refused(ended.outcome, &why.refusal) },
                }
            }
            Ok(Received::Lost(why)) => self.fail(admitted, why, &reader, true).await,
            Err(why) => self.fail(admitted, why, &reader, false).await,
        }
    }

    async fn send(
        &self,
        admitted: &Admitted<'_>,
        slot: &mut Share,
        (request, bytes): (Request, u64),
    ) -> Result<Received, Interruption> {
        let service = &self.exchange.service;
        check_masks(admitted.handle()).map_err(Interruption::withheld)?;
        let dispatchable = admitted.dispatchable().await.map_err(|refused| {
            Interruption::withheld(if admitted.is_overtaken(&refused) {
                Refusal::because(Reason::Stale, "another call changed what this one was decided on; retry")
            } else {
                Refusal::from(refused)
            })
        })?;
        if !slot.grow(1, SLOT_WAIT).await {
            let why = format!("provider {} has reached its concurrency_max; retry later", self.provider.id);
            return Err(Interruption::failed(Refusal::because(Reason::Overloaded, &why)));
        }
        let permit = dispatchable.permit(bytes).await;
        let sent = self
            .unless_silent(service.transport.send(permit, &self.provider, request, &self.is_sent))
            .await?;
        let (head, mut body) = sent.map_err(|error| self.failed(error))?.into_parts();
        let (status, headers) = (head.status, headers::to_caller(&self.provider, &head.headers));
        self.is_sent.store(status.is_success(), Ordering::Relaxed);
        // The client would take a 401 for a rejection of its own key, and its body can quote a part of the provider's.
        if status.is_redirection() || matches!(status.as_u16(), 401 | 407) {
            let why = format!("it answered HTTP {status}; ask an administrator to check its key and URL");
            return Err(Interruption::failed(Refusal::provider_failed(&self.provider, why).without_retry()));
        }
        // Such a page comes from a proxy or a wrong URL, so no model has run.
        if status.is_success() && headers::has_type(&head.headers, "text/html") {
            self.is_sent.store(false, Ordering::Relaxed);
            return Err(self.failed("it answered with a web page; ask an administrator to check its URL"));
        }
        let is_stream = headers::has_type(&head.headers, EVENT_STREAM)
            || (self.is_stream && !headers::has_type(&head.headers, JSON));
        if status.is_success() && is_stream {
            return Ok(Received::Stream(headers, body));
        }
        let why = match service.answers.read(&self.exchange.caller.tenant, &mut body, ANSWER_BYTES_MAX).await
        {
            Ok(body) if status.is_success() && !body.trim_ascii_start().starts_with(b"{") => {
                return Err(self.failed("its answer is not a JSON object"));
            }
            Ok(body) if !status.is_success() || is_json(&body) => {
                return Ok(Received::Whole(status, headers, body));
            }
            Ok(_) => self.failed("its answer is truncated or is not valid JSON"),
            Err(BodyError::Incomplete) => self.failed("its answer is incomplete"),
            Err(BodyError::NoMemory) => Interruption::withheld(Refusal::because(
                Reason::Overloaded,
                "too many large answers are in flight; retry later",
            )),
            Err(BodyError::TooLarge) => {
                let why = format!("its answer has over {ANSWER_BYTES_MAX} bytes; ask for less");
                Interruption::withheld(Refusal::provider_failed(&self.provider, why).without_retry())
            }
        };
        if status.is_success() { Ok(Received::Lost(why)) } else { Err(why) }
    }

    async fn release(
        &self,
        admitted: Admitted<'_>,
        status: StatusCode,
        mut headers: HeaderMap,
        mut body: Bytes,
        mut reader: UsageReader,
    ) -> Ended {
        body = KeyFinder::new(&self.provider.headers).redact(body);
        let usage = status.is_success().then(|| {
            reader.body(&body);
            self.observer.read(&body);
            reader.usage()
        });
        let is_error = !status.is_success() || reader.failed();
        if is_error {
            body = SentKey::of_failure(&self.provider).redact_body(body);
        }
        if let Some(ids) = self.exchange.response_ids(self.target).filter(|_| status.is_success()) {
            body = replace_ids_in_body(body, &mut |id| ids.replace(id, &self.conversation, usage.as_ref()));
        }
        if let Some(items) = self.items.as_ref().filter(|_| status.is_success()) {
            body = tag_items_in_body(body, &|origin, id| items.tag(origin, id));
        }
        let fallback = fallback_after_answer(status, &body);
        let used = usage.as_ref().map_or_else(ReportedUsage::nothing, |usage| self.used(usage));
        if let Err(why) = self.pause_while_stale().await {
            let ended = Ended { usage, ..self.exchange.refused(Ok(why.outcome), &why.refusal) };
            let _ = Box::pin(admitted.fail_metered(why.outcome, why.refusal, used)).await;
            return ended;
        }
        let held = Held::new(WholeMessage { body, is_error });
        match admitted.release_metered(&WholeFormat, held, self.started.elapsed(), used).await {
            Ok(released) => {
                let body = released.answer.into_bytes();
                let is_object = body.trim_ascii_start().starts_with(b"{");
                headers::set(&mut headers, "content-type", if is_object { JSON } else { "text/plain" });
                let mut response = self.response(headers, &released.receipt, body.into());
                *response.status_mut() = status;
                let outcome = if is_error { CallOutcome::UpstreamError } else { CallOutcome::Success };
                Ended { outcome: Ok(outcome), usage, response: Some(response), fallback }
            }
            Err(failure) => {
                let why = Interruption::from(failure);
                Ended { usage, fallback, ..self.exchange.refused(Ok(why.outcome), &why.refusal) }
            }
        }
    }

    pub(crate) fn is_self_hosted(&self) -> bool {
        self.provider.model_provider().is_some_and(|provider| provider.preset.is_self_hosted())
    }

    /// Returns the output of a stream with what it may have hidden; 0 if its events show all.
    pub(crate) fn streamed_output(&self, pace: &Pace) -> u64 {
        if self.is_self_hosted() { 0 } else { pace.generated() }
    }

    /// Ends a call of which no answer was read.
    async fn fail(
        &self,
        admitted: Admitted<'_>,
        why: Interruption,
        reader: &UsageReader,
        is_generated: bool,
    ) -> Ended {
        let used = if !self.is_sent.load(Ordering::Relaxed) {
            ReportedUsage::nothing()
        } else if !is_generated && why.outcome == CallOutcome::UpstreamFailed {
            reported(&reader.usage())
        } else if self.is_stream && !is_generated {
            self.used_if_cut(reader, self.streamed_output(&Pace::since(self.started)))
        } else {
            self.used_if_cut(reader, Pace::unseen(self.started.elapsed()))
        };
        let why = Interruption::from(Box::pin(admitted.fail_metered(why.outcome, why.refusal, used)).await);
        let is_unavailable = matches!(why.outcome, CallOutcome::UpstreamFailed | CallOutcome::TimedOut);
        let fallback = if is_unavailable { Fallback::Unavailable } else { Fallback::Never };
        Ended { fallback, ..self.exchange.refused(Ok(why.outcome), &why.refusal) }
    }

    pub(crate) fn failed(&self, why: impl std::fmt::Display) -> Interruption {
        Interruption::failed(Refusal::provider_failed(&self.provider, why))
    }

    /// It takes the receipt, so no header of the provider leaves before the seal. INVARIANT: P2
    pub(crate) fn response(&self, mut headers: HeaderMap, receipt: &Receipt, body: Body) -> Response {
        let mut json = String::new();
        push_receipt(&mut json, receipt);
        headers::set(&mut headers, headers::RECEIPT, &json);
        headers::set(&mut headers, headers::MODEL, &self.target.item);
        headers::set(&mut headers, "cache-control", "no-store");
        if let Some(limit) = self.limits.output.filter(|_| self.limits.is_lowered) {
            headers.insert(headers::OUTPUT_LIMIT, limit.into());
        }
        if let Some(limit) = self.limits.tool_calls {
            headers.insert(headers::TOOL_CALL_LIMIT, limit.into());
        }
        if let Some(remainder) = &self.remainder {
            headers::set_remainder(&mut headers, remainder);
        }
        let mut response = Response::new(body);
        *response.headers_mut() = headers;
        response
    }
}

impl<E: Into<Refusal>> From<Failure<E>> for Interruption {
    fn from(failure: Failure<E>) -> Self {
        match failure {
            Failure::Error(error, outcome) => Self { outcome, refusal: error.into() },
            Failure::Refused(refused) => Self::withheld(refused),
        }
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

fn fallback_after_answer(status: StatusCode, body: &[u8]) -> Fallback {
    match status.as_u16() {
        408 | 429 | 500.. => Fallback::Unavailable,
        402..=404 => Fallback::Unsuitable,
        // Encrypted reasoning works only where it was issued, which may have been a fallback.
        400 if String::from_utf8_lossy(body).contains("\"invalid_encrypted_content\"") => {
            Fallback::Unsuitable
        }
        _ => Fallback::Never,
    }
}
