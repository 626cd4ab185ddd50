//! Sends an admitted call, receives its answer, and settles it.

use std::pin::pin;
use std::sync::atomic::Ordering;

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::{HeaderMap, StatusCode};
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::model::Upstream;
use only1mcp_inspection::Redactor;
use only1mcp_model_wire::{
    UsageReader, blames_account, is_json, late_error_status, replace_ids_in_body, tag_items_in_body,
};
use only1mcp_pipeline::held::Held;
use only1mcp_pipeline::ports::{Receipt, ReportedUsage};
use only1mcp_pipeline::{Admitted, Dispatchable, Failure};
use tokio::time::{Duration, timeout};

use crate::attempt::{Attempt, Ended, Fallback};
use crate::body::{ANSWER_BYTES_MAX, BodyError};
use crate::content::{WholeFormat, WholeMessage, check_masks};
use crate::exchange::Pending;
use crate::headers::{self, EVENT_STREAM, JSON};
use crate::opening::Opening;
use crate::outgoing::{Outgoing, SizedRequest, is_limit_too_high};
use crate::pace::Pace;
use crate::ports::SendError;
use crate::refusal::Refusal;
use crate::relay::BACKLOG_TIMEOUT;
use crate::shares::{Bound, Share};
use crate::watch::Interruption;

/// How long a call waits at a provider that has reached its `concurrency_max`.
const SLOT_WAIT: Duration = Duration::from_secs(2);

/// A provider's answer, with the headers that its caller may see.
enum Received {
    Whole(StatusCode, HeaderMap, Bytes),
    Stream(HeaderMap, Body),
    /// The provider has generated a whole answer, but it cannot be read.
    Lost(Interruption),
}

impl Attempt<'_> {
    pub(crate) async fn run(
        &self,
        admitted: Admitted<'_>,
        outgoing: Outgoing,
        mut reader: UsageReader,
        mut interrupted: BoxFuture<'_, Interruption>,
        pending: &mut Pending,
    ) -> Ended {
        let Upstream { tenant, id, concurrency_max, .. } = &*self.provider;
        let bound = Bound::PerOwner(*concurrency_max as usize);
        let mut slot = self.exchange.service.in_flight.open(format!("{tenant} {id}"), bound);
        // The relay reads a stream from its beginning again.
        let unread = self.exchange.is_pooled.then(|| reader.clone());
        let mut sending = Box::pin(self.send(&admitted, &mut slot, outgoing, &mut reader));
        let (received, is_cut) = tokio::select! {
            biased;
            why = &mut interrupted => (Err(why), true),
            received = &mut sending => (received, false),
        };
        self.has_begun.store(true, Ordering::Relaxed);
        // The first content of a stream that is held back may be on its way, and is billed. INVARIANT: P1
        let is_held = is_cut && self.is_stream && unread.is_some() && self.is_sent.load(Ordering::Relaxed);
        let late = if is_held { timeout(BACKLOG_TIMEOUT, &mut sending).await.ok() } else { None };
        drop(sending);
        if let (Some(Ok(Received::Stream(_, body))), Some(unread)) = (late, &unread) {
            reader = Box::pin(self.read_backlog(body, unread.clone())).await;
        }
        match received {
            Ok(Received::Stream(headers, body)) => {
                Box::pin(self.relay(admitted, headers, body, unread.unwrap_or(reader), interrupted, pending))
                    .await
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
        Outgoing { request, without_limit }: Outgoing,
        reader: &mut UsageReader,
    ) -> Result<Received, Interruption> {
        check_masks(admitted.handle()).map_err(Interruption::withheld)?;
        let dispatchable = self.metered(reader, admitted.dispatchable()).await.map_err(|refused| {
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
        match (self.send_once(&dispatchable, request, reader).await?, without_limit) {
            (Received::Whole(status, _, body), Some(request)) if is_limit_too_high(status, &body) => {
                self.is_limit_dropped.store(true, Ordering::Relaxed);
                Box::pin(self.send_once(&dispatchable, *request, reader)).await
            }
            (received, _) => Ok(received),
        }
    }

    async fn send_once(
        &self,
        dispatchable: &Dispatchable<'_>,
        (request, bytes): SizedRequest,
        reader: &mut UsageReader,
    ) -> Result<Received, Interruption> {
        let service = &self.exchange.service;
        let permit = dispatchable.permit(bytes).await;
        let sending = service.transport.send(permit, &self.provider, request, &self.is_sent);
        let mut silence = pin!(self.without_first_byte());
        let sent = tokio::select! {
            biased;
            sent = self.metered(reader, self.unless_silent(sending)) => sent?,
            why = &mut silence => return Err(why),
        };
        self.is_silent.store(false, Ordering::Relaxed);
        let (mut head, mut body) = sent.map_err(|error| self.not_sent(&error))?.into_parts();
        self.secrets.get_or_init(|| headers::sent_secrets(&self.provider, head.extensions.remove()));
        let (status, headers) =
            (head.status, headers::to_caller(&self.provider, self.secrets(), &head.headers));
        self.is_sent.store(status.is_success(), Ordering::Relaxed);
        // The client would take a 401 for a rejection of its own key, and its body can quote a part of the provider's.
        if status.is_redirection() || matches!(status.as_u16(), 401 | 407) {
            let why =
                self.failed(format!("answered HTTP {status}; ask an administrator to check its key and URL"));
            return Err(Interruption { refusal: why.refusal.without_retry(), ..why });
        }
        // Such a page comes from a proxy or a wrong URL, so no model has run.
        if status.is_success() && headers::has_type(&head.headers, "text/html") {
            self.is_sent.store(false, Ordering::Relaxed);
            return Err(self.failed("answered with a web page; ask an administrator to check its URL"));
        }
        let is_stream = headers::has_type(&head.headers, EVENT_STREAM)
            || (self.is_stream && !headers::has_type(&head.headers, JSON));
        if status.is_success() && is_stream {
            if !self.exchange.is_pooled {
                return Ok(Received::Stream(headers, body));
            }
            return Ok(match self.read_opening(body, reader, silence).await? {
                Opening::Begun(body) => Received::Stream(headers, body),
                Opening::Failed(error) => Received::Whole(status, headers, error),
            });
        }
        let whole = service.answers.read(&self.exchange.caller.tenant, &mut body, ANSWER_BYTES_MAX);
        let why = match self.metered(reader, whole).await {
            Ok(body) if status.is_success() && !body.trim_ascii_start().starts_with(b"{") => {
                return Err(self.failed("sent an answer that is not a JSON object"));
            }
            Ok(body) if !status.is_success() || is_json(&body) => {
                return Ok(Received::Whole(status, headers, body));
            }
            Ok(_) => self.failed("sent an answer that is truncated or is not valid JSON"),
            Err(BodyError::Incomplete) => self.failed("sent an answer that is incomplete"),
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
        body = self.secrets().bytes(body);
        let usage = status.is_success().then(|| {
            reader.body(&body);
            self.observer.read(&body);
            reader.usage()
        });
        let is_error = !status.is_success() || reader.failed();
        if let Some(ids) = self.exchange.response_ids(self.target).filter(|_| status.is_success()) {
            body = replace_ids_in_body(body, &mut |id| ids.replace(id, &self.conversation, usage.as_ref()));
        }
        if let Some(items) = self.items.as_ref().filter(|_| status.is_success()) {
            body = tag_items_in_body(body, &|origin, id| items.tag(origin, id));
        }
        let is_late_error = status.is_success() && is_error && !reader.has_output();
        let late_status =
            is_late_error.then(|| StatusCode::from_u16(late_error_status(&body)?).ok()).flatten();
        let meant = late_status.unwrap_or(status);
        if is_error {
            self.record_error_status(status, meant, &headers, &body);
        } else {
            self.record_answer();
        }
        let fallback = fallback_after_answer(meant, &body);
        // A target that has failed must not keep the conversation.
        let used = |usage| if is_error { self.reported(usage) } else { self.used(usage) };
        let used = usage.as_ref().map_or_else(ReportedUsage::nothing, used);
        self.checkpoints.finish(&used);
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
                // Clients retry by the status.
                *response.status_mut() = late_status.filter(|_| self.exchange.is_pooled).unwrap_or(status);
                let outcome = if is_error { CallOutcome::UpstreamError } else { CallOutcome::Success };
                Ended { outcome: Ok(outcome), usage, response: Some(response), fallback }
            }
            Err(failure) => {
                let why = Interruption::from(failure);
                Ended { usage, fallback, ..self.exchange.refused(Ok(why.outcome), &why.refusal) }
            }
        }
    }

    /// Only administrators learn why credentials are missing, because that can name the nodes' roles and files.
    fn not_sent(&self, error: &SendError) -> Interruption {
        match error {
            SendError::Outbound(_) => self.failed(error),
            SendError::Credentials(_) => Interruption {
                provider_fault: Some(error.to_string()),
                ..self.failed("has no credentials; an administrator finds the cause in `ctl upstream health`")
            },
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
    pub(crate) async fn fail(
        &self,
        admitted: Admitted<'_>,
        why: Interruption,
        reader: &UsageReader,
        is_generated: bool,
    ) -> Ended {
        self.record_interruption(&why);
        let is_hung = self.is_silent.load(Ordering::Relaxed)
            && !self.generates_silently
            && why.outcome == CallOutcome::TimedOut;
        let has_failed = !is_generated && (why.outcome == CallOutcome::UpstreamFailed || is_hung);
        let used = if has_failed && self.is_sent.load(Ordering::Relaxed) {
            self.used_if_cut(reader, 0)
        } else {
            self.used_unanswered(reader, self.is_stream && !is_generated)
        };
        let why = Interruption::from(Box::pin(admitted.fail_metered(why.outcome, why.refusal, used)).await);
        let is_unavailable = matches!(why.outcome, CallOutcome::UpstreamFailed | CallOutcome::TimedOut);
        let fallback = if is_unavailable { Fallback::Unavailable } else { Fallback::Never };
        Ended { fallback, ..self.exchange.refused(Ok(why.outcome), &why.refusal) }
    }

    pub(crate) fn secrets(&self) -> &Redactor {
        self.secrets.get_or_init(|| headers::sent_secrets(&self.provider, None))
    }

    /// It takes the receipt, so no header of the provider leaves before the seal. INVARIANT: P2
    pub(crate) fn response(&self, mut headers: HeaderMap, receipt: &Receipt, body: Body) -> Response {
        let mut json = String::new();
        receipt.push_json(&mut json);
        headers::set(&mut headers, headers::RECEIPT, &json);
        headers::set(&mut headers, headers::MODEL, &self.target.item);
        headers::set(&mut headers, "cache-control", "no-store");
        let is_lowered = self.limits.is_lowered && !self.is_limit_dropped.load(Ordering::Relaxed);
        if let Some(limit) = self.limits.output.filter(|_| is_lowered) {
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
            Failure::Error(error, outcome) => Self { outcome, refusal: error.into(), provider_fault: None },
            Failure::Refused(refused) => Self::withheld(refused),
        }
    }
}

fn fallback_after_answer(status: StatusCode, body: &[u8]) -> Fallback {
    let has_code = |code: &str| String::from_utf8_lossy(body).contains(&format!("\"{code}\""));
    match status.as_u16() {
        // The account has no credit left, which no retry changes.
        429 if has_code("insufficient_quota") => Fallback::Unsuitable,
        408 | 424 | 429 | 500.. => Fallback::Unavailable,
        402..=404 => Fallback::Unsuitable,
        400 if blames_account(body) => Fallback::Unsuitable,
        // Encrypted reasoning works only where it was issued, which may have been a fallback.
        400 if has_code("invalid_encrypted_content") => Fallback::Unsuitable,
        _ => Fallback::Never,
    }
}
