//! Turns the end of a call into its record and its answer.

use std::sync::{Arc, PoisonError};
use std::time::Duration;

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::model::CallPart;
use serde_json::value::RawValue;
use tokio::time::timeout;

use crate::call::receipt::add_receipt;
use crate::call::run::{End, GatewayCall, SentTo, refuse_unrecorded, upstream_failure, wait_until_sealed};
use crate::call::usage;
use crate::config::ms;
use crate::crypto::digest_of;
use crate::dispatch::Dispatcher;
use crate::inspection::{find_subjects, guards_answers, inspect_answer};
use crate::json::{CANCELLED, Line, Message, RawObject, RpcError, code, notification, number, string};
use crate::mask::{Masked, hides_data, mask_answer};
use crate::pool::{expose_error, expose_result};
use crate::ports::{AdmittedCall, CallCompletion, Refused, ReportedUsage};
use crate::protocol::Method;
use crate::session::EndReason;
use crate::upstream::{Connection, UpstreamError};

/// During a call of this length, the exposure from its admission may have expired or been cleared.
const LONG_CALL: Duration = Duration::from_millis(250);

type Concluded = (Line, CallOutcome);

impl GatewayCall {
    pub(super) async fn conclude(
        &self,
        dispatcher: &Arc<Dispatcher>,
        admitted: &dyn AdmittedCall,
        end: End,
        sent: &SentTo,
    ) -> Concluded {
        // A request that was never sent cost nothing. The cost of one that was sent and not answered is unknown.
        let unsent = sent.lock().unwrap_or_else(PoisonError::into_inner).is_none();
        let used = if unsent || matches!(end, End::Failed(UpstreamError::LoginRequired { .. })) {
            usage::zero()
        } else {
            ReportedUsage::default()
        };
        let ending = |outcome, used| CallCompletion {
            outcome,
            result_digest: Digest::default(),
            result_bytes: 0,
            used,
            masked: Vec::new(),
        };
        match end {
            End::Answered { message, connection, took } => {
                self.conclude_answer(dispatcher, admitted, message, &connection, took).await
            }
            End::Failed(mut error) => {
                if let UpstreamError::Refused { message, .. } = &mut error
                    && hides_data(admitted.masks())
                {
                    "its text is withheld because a mask applies".clone_into(message);
                } else if let UpstreamError::Refused { message, .. } = &mut error
                    && guards_answers(admitted)
                {
                    "its text is withheld because an inspection rule applies".clone_into(message);
                }
                let outcome = match error {
                    UpstreamError::TimedOut => CallOutcome::TimedOut,
                    _ => CallOutcome::UpstreamFailed,
                };
                self.conclude_failure(
                    dispatcher,
                    admitted,
                    ending(outcome, used),
                    &upstream_failure(&error, self.upstream(), self.session.as_deref()),
                )
                .await
            }
            End::TimedOut { limit, ms } => {
                self.cancel_at_upstream(dispatcher, sent, Some(string("the call took too long")));
                let mut error =
                    upstream_failure(&UpstreamError::TimedOut, self.upstream(), self.session.as_deref());
                error.message += &format!(" (its {limit} is {:?})", Duration::from_millis(ms));
                if let Some(data) = error.data.as_mut().and_then(serde_json::Value::as_object_mut) {
                    data.extend([("limit".to_owned(), limit.into()), ("limit_ms".to_owned(), ms.into())]);
                }
                self.conclude_failure(dispatcher, admitted, ending(CallOutcome::TimedOut, used), &error).await
            }
            End::Stopped(ended) => self.conclude_stopped(dispatcher, admitted, ended, sent, used).await,
            End::Withheld(refused) => {
                self.cancel_at_upstream(dispatcher, sent, None);
                self.conclude_withheld(dispatcher, admitted, ending(CallOutcome::Withheld, used), &refused)
                    .await
            }
            End::Overloaded => {
                dispatcher
                    .metrics
                    .by_name()
                    .refused_after_admission(self.caller.tenant.as_str(), Reason::Overloaded);
                let error = RpcError::reason(Reason::Overloaded);
                self.conclude_failure(dispatcher, admitted, ending(CallOutcome::UpstreamFailed, used), &error)
                    .await
            }
            End::NotOffered { why } => {
                let error = RpcError::new(code::METHOD_NOT_FOUND, why);
                self.conclude_failure(dispatcher, admitted, ending(CallOutcome::UpstreamFailed, used), &error)
                    .await
            }
        }
    }

    fn upstream(&self) -> &str {
        self.target.upstream.as_ref().map_or("", |upstream| upstream.as_str())
    }

    /// INVARIANT: P2
    async fn conclude_answer(
        &self,
        dispatcher: &Arc<Dispatcher>,
        admitted: &dyn AdmittedCall,
        mut message: Message,
        connection: &Connection,
        took: Duration,
    ) -> Concluded {
        let members = message.object.take_object("result");
        let result = message.object.source("result").map(|result| (result, members));
        let (body, outcome) = match (&result, message.object.source("error")) {
            (Some((body, Some(result))), None) => {
                let is_error = self.target.method == Method::CallTool && result.is_true("isError");
                (*body, if is_error { CallOutcome::ToolError } else { CallOutcome::Success })
            }
            (None, Some(error)) => (error, CallOutcome::UpstreamError),
            _ => {
                let error = UpstreamError::Protocol { why: "its answer is neither a result nor an error" };
                let error = upstream_failure(&error, self.upstream(), self.session.as_deref());
                let outcome = CallOutcome::UpstreamFailed;
                let (result_digest, used) = (Digest::default(), ReportedUsage::default());
                let ending =
                    CallCompletion { outcome, result_digest, result_bytes: 0, used, masked: Vec::new() };
                return self.conclude_failure(dispatcher, admitted, ending, &error).await;
            }
        };
        let result_digest = digest_of(body.as_bytes());
        let result_bytes = body.len() as u64;
        let read = result.as_ref().map(|(result, _)| *result);
        let task = result.as_ref().and_then(|(_, result)| self.created_task(result.as_ref()?));
        // INVARIANT: P1 (what a task will use is not known, so it costs what was held)
        let used = if task.is_some() {
            ReportedUsage::default()
        } else {
            usage::from_answer(admitted.metering(), read, took, result_bytes)
        };
        let mut ending = CallCompletion { outcome, result_digest, result_bytes, used, masked: Vec::new() };
        if let (Some(finder), Some(read)) = (admitted.subject_finder(), read) {
            let found = Box::pin(find_subjects(finder, read, task.is_some())).await;
            match found {
                Ok(found) => admitted.record_subjects(found),
                Err(error) => {
                    ending.outcome = CallOutcome::Withheld;
                    return self.conclude_failure(dispatcher, admitted, ending, &error).await;
                }
            }
        }
        let mut result = result.and_then(|(_, result)| result);
        let mut is_masked = false;
        if !admitted.masks().is_empty() {
            let Masked { answer, taken_out } = if task.is_some() {
                Masked::of_task()
            } else {
                let (whole, is_success) = (message.object.clone(), outcome == CallOutcome::Success);
                Box::pin(mask_answer(
                    dispatcher,
                    self,
                    &connection.upstream,
                    admitted.masks(),
                    whole,
                    is_success,
                ))
                .await
            };
            ending.masked = taken_out;
            match answer {
                Ok(Some(mut masked)) => {
                    (result, message.object, is_masked) = (masked.take_object("result"), masked, true);
                }
                Ok(None) => {}
                Err(error) => {
                    ending.outcome = CallOutcome::Withheld;
                    return self.conclude_failure(dispatcher, admitted, ending, &error).await;
                }
            }
        }
        if let Some(inspection) = admitted.inspection() {
            let passed = Box::pin(inspect_answer(inspection, &message.object, outcome, task.is_some())).await;
            match passed {
                Ok(Some(mut masked)) => {
                    (result, message.object, is_masked) = (masked.take_object("result"), masked, true);
                }
                Ok(None) => {}
                Err(error) => {
                    ending.outcome = CallOutcome::Withheld;
                    return self.conclude_failure(dispatcher, admitted, ending, &error).await;
                }
            }
        }
        let receipt = match wait_until_sealed(dispatcher, self, admitted).await {
            Ok(receipt) => receipt,
            Err(refused) => return self.conclude_withheld(dispatcher, admitted, ending, &refused).await,
        };
        // INVARIANT: P9
        if took >= LONG_CALL
            && admitted.exposes()
            && let Err(refused) =
                dispatcher.policy.expose(&self.caller, self.target.kind, &self.target.item).await
        {
            return self.conclude_withheld(dispatcher, admitted, ending, &refused).await;
        }
        let body = message.object.source("result").or_else(|| message.object.source("error"));
        admitted.record_content(CallPart::Result, body.unwrap_or_default(), is_masked);
        if let Err(refused) = self.complete(dispatcher, admitted, ending).await {
            return (self.refusal(dispatcher, &refused), CallOutcome::Withheld);
        }
        let mut object = message.object.with("id", self.id.raw.clone());
        let Some(mut result) = result else {
            if self.caller.sees_prefixes() {
                expose_error(&connection.upstream.id, &self.target, &mut object);
            }
            return (object.to_line(), outcome);
        };
        if self.caller.sees_prefixes() {
            expose_result(&connection.upstream.id, &self.target, &mut result);
        }
        if let Some(task) = task
            && let Err(error) = dispatcher.hand_out_task(self, admitted, connection, task, &mut result)
        {
            return (
                upstream_failure(&error, self.upstream(), None).to_response(Some(&self.id.raw)).into(),
                outcome,
            );
        }
        if self.is_sessionless {
            crate::sessionless::complete(self.target.method.name(), &mut result);
        }
        add_receipt(&mut result, &receipt);
        let mut line = object.to_line_with("result", &result);
        line.is_sessionless_result =
            self.is_sessionless && object.names().count() == 3 && object.source("jsonrpc") == Some("\"2.0\"");
        (line, outcome)
    }

    /// Answers with an error by the gateway. It leaves only when the admission is sealed, because the upstream caused
    /// the failure.
    async fn conclude_failure(
        &self,
        dispatcher: &Dispatcher,
        admitted: &dyn AdmittedCall,
        ending: CallCompletion,
        error: &RpcError,
    ) -> Concluded {
        if let Err(refused) = wait_until_sealed(dispatcher, self, admitted).await {
            return self.conclude_withheld(dispatcher, admitted, ending, &refused).await;
        }
        let outcome = ending.outcome;
        match self.complete(dispatcher, admitted, ending).await {
            Ok(()) => (error.to_response(Some(&self.id.raw)).into(), outcome),
            Err(refused) => (self.refusal(dispatcher, &refused), CallOutcome::Withheld),
        }
    }

    async fn conclude_withheld(
        &self,
        dispatcher: &Dispatcher,
        admitted: &dyn AdmittedCall,
        ending: CallCompletion,
        refused: &Refused,
    ) -> Concluded {
        // The answer is a refusal even if this record fails.
        let _ = self
            .complete(dispatcher, admitted, CallCompletion { outcome: CallOutcome::Withheld, ..ending })
            .await;
        (self.refusal(dispatcher, refused), CallOutcome::Withheld)
    }

    async fn conclude_stopped(
        &self,
        dispatcher: &Dispatcher,
        admitted: &dyn AdmittedCall,
        ended: EndReason,
        sent: &SentTo,
        used: ReportedUsage,
    ) -> Concluded {
        let error = ended.error();
        let (outcome, reason) = match ended {
            EndReason::ByClient { reason } => (CallOutcome::Cancelled, reason),
            EndReason::SessionClosed | EndReason::Shutdown => (CallOutcome::Cancelled, None),
            EndReason::AuthorityLost => (CallOutcome::Withheld, None),
        };
        self.cancel_at_upstream(dispatcher, sent, reason);
        let ending = CallCompletion {
            outcome,
            result_digest: Digest::default(),
            result_bytes: 0,
            used,
            masked: Vec::new(),
        };
        let _ = self.complete(dispatcher, admitted, ending).await;
        (error.to_response(Some(&self.id.raw)).into(), outcome)
    }

    /// Records the outcome, and waits until it is committed if the seal mode requires that.
    async fn complete(
        &self,
        dispatcher: &Dispatcher,
        admitted: &dyn AdmittedCall,
        ending: CallCompletion,
    ) -> Result<(), Refused> {
        match timeout(ms(dispatcher.config.seal_ms_max), admitted.complete(ending)).await {
            Ok(recorded) => recorded,
            Err(_) => Err(refuse_unrecorded(dispatcher, self).await),
        }
    }

    fn refusal(&self, dispatcher: &Dispatcher, refused: &Refused) -> Line {
        dispatcher.metrics.refused();
        dispatcher.metrics.by_name().refused_after_admission(self.caller.tenant.as_str(), refused.reason);
        RpcError::refused(refused).to_response(Some(&self.id.raw)).into()
    }

    /// Notifies the upstream in the background that the request was cancelled.
    fn cancel_at_upstream(&self, dispatcher: &Dispatcher, sent: &SentTo, reason: Option<Box<RawValue>>) {
        let sent = sent.lock().unwrap_or_else(PoisonError::into_inner).take();
        let Some((connection, id)) = sent else { return };
        let params = RawObject::default().with("requestId", number(id));
        let params = match reason {
            Some(reason) => params.with("reason", reason),
            None => params,
        };
        dispatcher.lifecycle.tasks.spawn(async move {
            let _ = connection.send(&notification(CANCELLED, Some(params.to_raw()))).await;
        });
    }
}
