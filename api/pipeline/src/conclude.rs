//! The steps that end a call: meter, check the answer, wait for the seal, settle and record.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{Digest, RecordId};
use only1mcp_domain::inspection::{Finding, Objection};
use only1mcp_domain::model::{CallPart, InspectionAction, Mask, Place};
use only1mcp_inspection::Cause;
use tokio::time::timeout;

use crate::held::{Final, Held};
use crate::inspection::inspect_answer;
use crate::ports::{CallCompletion, Receipt, Refused, ReportedUsage};
use crate::{Admitted, Answer, AnswerFormat, CallHandle, Generated, Masked, usage};

/// During a call of this length, the exposure from its admission may have expired or been cleared.
pub(crate) const LONG_CALL: Duration = Duration::from_millis(250);

/// An answer that has passed every step, and may leave the node.
#[non_exhaustive]
pub struct Released<A> {
    pub answer: A,
    /// Whether a mask or an inspection rule has changed it.
    pub is_masked: bool,
    pub receipt: Receipt,
    pub handle: CallHandle,
}

/// What the client gets instead of an answer. The call is settled.
#[derive(Debug)]
pub enum Failure<E> {
    /// The protocol's error, and the recorded outcome.
    Error(E, CallOutcome),
    /// Not even an error that the upstream caused may leave.
    Refused(Refused),
}

/// Why a check withholds an answer. It contains nothing of the answer.
#[derive(Debug)]
pub enum Withheld {
    ByRule(Objection),
    /// Its data subjects cannot be recorded.
    Subjects {
        reason: Reason,
        why: String,
    },
}

impl Admitted<'_> {
    /// Ends a call with its upstream's answer. `took`: the time since the request was sent.
    /// INVARIANT: P2
    pub async fn release<F: AnswerFormat>(
        self,
        format: &F,
        held: Held<F::Message, Final>,
        took: Duration,
    ) -> Result<Released<F::Answer>, Failure<F::Error>> {
        let answer = match format.read(held.message) {
            Ok(answer) => answer,
            Err(error) => {
                let ending = self.unanswered(CallOutcome::UpstreamFailed);
                return Err(self.conclude_failure(ending, error).await);
            }
        };
        let used = usage::of_answer(self.handle.port.metering(), &answer, took).await;
        let subjects = if self.handle.records_subjects() {
            Box::pin(self.handle.record_answer_subjects(&answer)).await
        } else {
            Ok(())
        };
        self.conclude(format, answer, took, used, subjects).await
    }

    /// Like [`Self::release`], for a generated answer whose usage the protocol has read.
    pub async fn release_metered<F: AnswerFormat<Answer: Generated>>(
        self,
        format: &F,
        held: Held<F::Message, Final>,
        took: Duration,
        used: ReportedUsage,
    ) -> Result<Released<F::Answer>, Failure<F::Error>> {
        let answer = match format.read(held.message) {
            Ok(answer) => answer,
            Err(error) => return Err(self.fail_metered(CallOutcome::UpstreamFailed, error, used).await),
        };
        let subjects = self.handle.record_generated_subjects(|| answer.texts(), true).await;
        self.conclude(format, answer, took, used, subjects).await
    }

    /// `subjects`: the result of recording the answer's data subjects.
    async fn conclude<F: AnswerFormat>(
        self,
        format: &F,
        mut answer: F::Answer,
        took: Duration,
        used: ReportedUsage,
        subjects: Result<(), Withheld>,
    ) -> Result<Released<F::Answer>, Failure<F::Error>> {
        let (result_digest, result_bytes) = (Sha3::digest(answer.body()), answer.body().len() as u64);
        let mut ending =
            CallCompletion { result_digest, result_bytes, ..without_result(answer.outcome(), used) };
        let checked = match subjects {
            Ok(()) => self.check(format, &mut answer, &mut ending).await,
            Err(why) => Err(why.into()),
        };
        let is_masked = match checked {
            Ok(is_masked) => is_masked,
            Err(error) => {
                ending.outcome = CallOutcome::Withheld;
                return Err(self.conclude_failure(ending, error).await);
            }
        };
        let receipt = match self.wait_until_sealed().await {
            Ok(receipt) => receipt,
            Err(refused) => return Err(self.conclude_withheld(ending, refused).await),
        };
        // INVARIANT: P9
        if took >= LONG_CALL
            && self.handle.port.exposes()
            && let Err(refused) = self.pipeline.policy.expose(self.caller, self.kind, self.item).await
        {
            return Err(self.conclude_withheld(ending, refused).await);
        }
        self.handle.port.count_result(&|| (!answer.is_deferred()).then(|| answer.tokens()));
        self.handle.port.record_content(CallPart::Result, answer.body(), is_masked);
        self.complete(ending).await.map_err(Failure::Refused)?;
        Ok(Released { answer, is_masked, receipt, handle: self.handle })
    }

    /// Ends a call with an error. It leaves only when the admission is sealed, because the upstream caused the failure.
    pub async fn fail<E>(self, outcome: CallOutcome, error: E) -> Failure<E> {
        self.conclude_failure(self.unanswered(outcome), error).await
    }

    /// Ends a call that is cancelled or withheld. The client gets nothing of the upstream, even if this record fails.
    pub async fn stop(self, outcome: CallOutcome) {
        let _ = self.complete(self.unanswered(outcome)).await;
    }

    /// Like [`Self::fail`], with the usage that the protocol has read or estimated.
    pub async fn fail_metered<E>(self, outcome: CallOutcome, error: E, used: ReportedUsage) -> Failure<E> {
        self.conclude_failure(without_result(outcome, used), error).await
    }

    /// Like [`Self::stop`], with the usage that the protocol has read or estimated.
    pub async fn stop_metered(self, outcome: CallOutcome, used: ReportedUsage) {
        let _ = self.complete(without_result(outcome, used)).await;
    }

    /// A request that was never sent, or was rejected, cost nothing. The cost of any other without an answer is unknown.
    fn unanswered(&self, outcome: CallOutcome) -> CallCompletion {
        without_result(
            outcome,
            if self.is_sent() { ReportedUsage::default() } else { ReportedUsage::nothing() },
        )
    }

    /// Applies masks and inspection rules. Returns whether they changed the answer.
    /// Errors: the answer is withheld.
    async fn check<F: AnswerFormat>(
        &self,
        format: &F,
        answer: &mut F::Answer,
        ending: &mut CallCompletion,
    ) -> Result<bool, F::Error> {
        let port = &self.handle.port;
        let mut is_masked = false;
        if !port.masks().is_empty() {
            let Masked { answer: masked, taken_out, not_checked } = format.mask(port.masks(), answer).await;
            ending.masked = taken_out;
            if let Some(cause) = not_checked {
                ending.findings.extend(mask_finding(port.masks(), cause, ending.outcome, masked.is_err()));
                self.pipeline.host.count_findings(&self.caller.tenant, &ending.findings);
            }
            if let Some(masked) = masked? {
                (*answer, is_masked) = (masked, true);
            }
        }
        if let Some(inspection) = port.inspection() {
            let passed = Box::pin(inspect_answer(inspection, &*answer)).await;
            if let Some(masked) = passed.map_err(Withheld::ByRule)? {
                (*answer, is_masked) = (masked, true);
            }
        }
        Ok(is_masked)
    }

    async fn conclude_failure<E>(&self, ending: CallCompletion, error: E) -> Failure<E> {
        if let Err(refused) = self.wait_until_sealed().await {
            return self.conclude_withheld(ending, refused).await;
        }
        let outcome = ending.outcome;
        match self.complete(ending).await {
            Ok(()) => Failure::Error(error, outcome),
            Err(refused) => Failure::Refused(refused),
        }
    }

    async fn conclude_withheld<E>(&self, ending: CallCompletion, refused: Refused) -> Failure<E> {
        // The answer is a refusal even if this record fails.
        let _ = self.complete(CallCompletion { outcome: CallOutcome::Withheld, ..ending }).await;
        Failure::Refused(refused)
    }

    /// Waits until the answer may leave the node.
    /// Errors: it may not leave, or its admission was not committed in time.
    pub(crate) async fn wait_until_sealed(&self) -> Result<Receipt, Refused> {
        match timeout(self.pipeline.seal_timeout, self.handle.port.sealed()).await {
            Ok(sealed) => sealed,
            Err(_) => Err(self.refuse_unrecorded().await),
        }
    }

    /// Settles the hold and records the outcome. Waits until that is committed if the seal mode requires it.
    async fn complete(&self, ending: CallCompletion) -> Result<(), Refused> {
        match timeout(self.pipeline.seal_timeout, self.handle.port.complete(ending)).await {
            Ok(recorded) => recorded,
            Err(_) => Err(self.refuse_unrecorded().await),
        }
    }

    /// Refuses the answer because the call could not be recorded (P5).
    async fn refuse_unrecorded(&self) -> Refused {
        self.pipeline.policy.refuse(self.caller, self.kind, self.item, Reason::AuditUnavailable).await
    }
}

/// Masks are applied together, so one finding stands for all. Its rule is `mask:ID`.
fn mask_finding(
    masks: &[Arc<Mask>],
    cause: Cause,
    outcome: CallOutcome,
    is_withheld: bool,
) -> Option<Finding> {
    let id = &masks.iter().min_by_key(|mask| !mask.check_schema)?.id;
    let rule = RecordId::new(format!("mask:{id}")).unwrap_or_else(|_| id.clone());
    let place = if outcome == CallOutcome::Success { Place::Results } else { Place::Errors };
    let action = if is_withheld { InspectionAction::Refuse } else { InspectionAction::Observe };
    Some(Finding { action, ..Finding::not_checked(rule, place, cause.name()) })
}

pub(crate) fn without_result(outcome: CallOutcome, used: ReportedUsage) -> CallCompletion {
    CallCompletion {
        outcome,
        result_digest: Digest::default(),
        result_bytes: 0,
        used,
        masked: Vec::new(),
        findings: Vec::new(),
    }
}
