//! An admitted call: when its response may leave the node (P2), and how its completion is recorded.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use only1mcp_cluster::{HeldLimits, Receipt, Refused, Remainder, ReportedUsage};
use only1mcp_domain::activity::{Admission, CallOutcome, Completion, ItemKind, Record};
use only1mcp_domain::audit::{DigestKey, Digested};
use only1mcp_domain::data_access::{DataAccess, SubjectFinder};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{AuditIndex, CallId, Digest};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Mask, SealMode};
use only1mcp_domain::price::Metering;
use only1mcp_domain::time::TimestampMs;
use parking_lot::Mutex;
use tokio::time::{Duration, Instant, timeout};

use crate::allowance::Held;
use crate::batcher::{Progress, ProgressReceiver};
use crate::checkpoints::is_outdated;
use crate::enforcer::Enforcer;
use crate::estimates::exhausts_limit;
use crate::recover::unknown_end;
use crate::subjects::ReturnedSubjects;
use crate::truncate::truncate;

/// How long a response waits for its completion, if the caller's next call depends on that.
const POSTING_WAIT_MAX: Duration = Duration::from_secs(1);

/// An admitted call. Dropping it without [`Admitted::complete`] records the call as canceled.
pub struct Admitted {
    enforcer: Arc<Enforcer>,
    /// Boxed, because the whole is moved through several futures.
    admission: Box<Admission>,
    /// What the call holds on its accounts. It is charged when the call ends.
    held: Mutex<Held>,
    metering: Option<Arc<Metering>>,
    masks: Vec<Arc<Mask>>,
    finder: Option<Arc<SubjectFinder>>,
    /// What the finder found so far.
    subjects: Mutex<Option<Box<ReturnedSubjects>>>,
    digest_key: Option<DigestKey>,
    taken_out: OnceLock<Vec<(String, u64)>>,
    findings: OnceLock<Vec<Finding>>,
    /// The usage in its latest checkpoint.
    checkpoint: Mutex<Option<Box<ReportedUsage>>>,
    progress: ProgressReceiver,
    started: Instant,
    completed: AtomicBool,
    counted: AtomicBool,
    /// Whether the caller has received it. Before that the call cannot have been sent.
    handed_out: AtomicBool,
}

impl Admitted {
    pub(crate) fn new(
        enforcer: Arc<Enforcer>,
        admission: Box<Admission>,
        mut held: Held,
        masks: Vec<Arc<Mask>>,
        finder: Option<Arc<SubjectFinder>>,
        digest_key: Option<DigestKey>,
        progress: ProgressReceiver,
    ) -> Self {
        held.keep_until_completion();
        if admission.kind == ItemKind::Model {
            enforcer.running_holds.add(&admission.holds);
        }
        let metering = held.plan.priced.metering.clone();
        let held = Mutex::new(held);
        Self {
            enforcer,
            admission,
            held,
            metering,
            masks,
            finder,
            subjects: Mutex::default(),
            digest_key,
            taken_out: OnceLock::new(),
            findings: OnceLock::new(),
            checkpoint: Mutex::default(),
            progress,
            started: Instant::now(),
            completed: AtomicBool::new(false),
            counted: AtomicBool::new(false),
            handed_out: AtomicBool::new(false),
        }
    }

    /// Marks the call as one that may be sent. From now on its usage is unknown until it is reported.
    pub(crate) fn hand_out(self) -> Self {
        self.handed_out.store(true, Ordering::Relaxed);
        self
    }

    pub fn call(&self) -> CallId {
        self.admission.call
    }

    /// Returns what ending the call needs of its admission, which holds no personal data.
    pub fn admission(&self) -> &Admission {
        &self.admission
    }

    /// Returns how the usage of the call is found in its response, as configured when the call was admitted.
    pub fn metering(&self) -> Option<&Metering> {
        self.metering.as_deref()
    }

    /// Returns the limits with which a request to a model must be sent.
    pub fn held_limits(&self) -> HeldLimits {
        let held = self.held.lock();
        held.plan.priced.request.as_ref().map(|request| request.limits).unwrap_or_default()
    }

    /// For a request to a model: returns the hard limit of which least is left.
    pub fn remainder(&self) -> Option<Remainder> {
        self.held.lock().plan.priced.request.as_ref()?.remainder.clone()
    }

    pub fn uses_approval(&self) -> bool {
        !self.admission.rules.approvals.is_empty()
    }

    /// Whether a flow rule allowed it because of what its key had not read. `apply` checks that again.
    pub fn depends_on_exposure(&self) -> bool {
        self.admission.rules.flow.decided_on.is_some()
    }

    /// Returns the masks that its response must pass.
    pub fn masks(&self) -> &[Arc<Mask>] {
        &self.masks
    }

    /// Records what masks removed, for the call's completion. Lines above the limit are omitted.
    pub fn record_masked(&self, mut lines: Vec<(String, u64)>) {
        lines.truncate(limits::TAKEN_OUT_MAX);
        lines.iter_mut().for_each(|(what, _)| truncate(what, 2 * limits::CONDITION_TEXT_BYTES_MAX));
        let _ = self.taken_out.set(lines);
    }

    /// Records what inspection rules found in what the upstream sent, for the call's completion.
    pub fn record_findings(&self, mut findings: Vec<Finding>) {
        Finding::bound(&mut findings);
        let _ = self.findings.set(findings);
    }

    /// Records the tokens of what the client receives. `estimate` runs only if tokens are counted, and returns `None` for a
    /// result that is fetched later.
    pub fn count_result(&self, estimate: impl FnOnce() -> Option<u64>) {
        if let Some(counting) = &mut self.held.lock().plan.counting {
            let tokens = estimate();
            (counting.tokens.result, counting.is_deferred) = (tokens.unwrap_or(0), tokens.is_none());
        }
    }

    /// Returns what finds the data subjects in its result, if declarations name any there.
    pub fn subject_finder(&self) -> Option<&Arc<SubjectFinder>> {
        self.finder.as_ref()
    }

    /// Records what [`Admitted::subject_finder`] found, for the call's completion.
    /// Returns false if the call has ended, or would name too many subjects.
    pub fn record_subjects(&self, found: DataAccess, is_answer: bool) -> bool {
        let mut subjects = self.subjects.lock();
        !self.completed.load(Ordering::Acquire) && subjects.get_or_insert_default().add(found, is_answer)
    }

    /// Resolves when the call may be sent: immediately, except in `before_dispatch` mode, if it consumes an approval, or
    /// if it depends on its key's exposure. INVARIANT: P9
    pub async fn may_dispatch(&self) -> Result<(), Refused> {
        match self.admission.mode {
            SealMode::BeforeDispatch => self.applied().await.map(drop),
            _ if self.uses_approval() || self.depends_on_exposure() => self.applied().await.map(drop),
            SealMode::Journaled | SealMode::Sealed | SealMode::Completion => Ok(()),
        }
    }

    /// Resolves when the upstream's response may leave the node. INVARIANT: P2
    pub async fn sealed(&self) -> Result<Receipt, Refused> {
        let audit = match self.admission.mode {
            SealMode::Journaled => match self.progress.now() {
                Progress::Applied(applied) => applied.audit,
                Progress::Queued | Progress::Synced | Progress::Failed => None,
            },
            SealMode::Sealed | SealMode::BeforeDispatch | SealMode::Completion => self.applied().await?,
        };
        Ok(Receipt {
            call: self.admission.call,
            node: self.enforcer.parts.cluster.node(),
            epoch: self.enforcer.view().state.cluster.as_ref().map_or(0, |cluster| cluster.epoch),
            revision: self.admission.revision,
            mode: self.admission.mode,
            audit,
        })
    }

    async fn applied(&self) -> Result<Option<(AuditIndex, Digest)>, Refused> {
        let applied = self.progress.applied().await.ok_or_else(|| self.refuse(Reason::AuditUnavailable))?;
        if !self.counted.swap(true, Ordering::Relaxed) {
            self.enforcer.metrics.committed(self.started.elapsed());
        }
        // INVARIANT: P4 (an admission that raced with a revoke: charged, recorded, its result withheld).
        if applied.revoked_in_flight {
            self.enforcer.metrics.revoked_in_flight();
            return Err(self.refuse(Reason::RevokedInFlight));
        }
        Ok(applied.audit)
    }

    fn refuse(&self, reason: Reason) -> Refused {
        Refused {
            reason,
            decision: self.admission.decision,
            revision: self.admission.revision,
            message: format!(
                "the answer to {} is withheld ({}): {}",
                self.admission.item,
                reason.code(),
                reason.ask()
            ),
            limit: None,
        }
    }

    /// Records what a request to a model has used so far. That is charged if the node crashes. It never waits.
    pub fn checkpoint(&self, used: &ReportedUsage) {
        let mut last = self.checkpoint.lock();
        let is_current = last.as_ref().is_some_and(|last| {
            (last.estimated, &last.service) == (used.estimated, &used.service)
                && !is_outdated(&last.amounts, &used.amounts)
        });
        if is_current || self.completed.load(Ordering::Acquire) {
            return;
        }
        let (charges, cost) = self.held.lock().charge_so_far(&self.admission, used);
        let end = unknown_end(&self.admission, charges, cost, self.enforcer.now());
        self.enforcer.checkpoints.put(self.call(), Record::Completion(end));
        *last = Some(Box::new(used.clone()));
    }

    /// Records the end of a call whose usage is unknown. See [`Admitted::settle`].
    pub async fn complete(
        &self,
        outcome: CallOutcome,
        result_digest: Digest,
        result_bytes: u64,
    ) -> Result<(), Refused> {
        self.settle(outcome, result_digest, result_bytes, &ReportedUsage::default()).await
    }

    /// Records how the call ended. Only the first call of this function counts. In `completion` mode, and if the result
    /// has data subjects, known or not, it resolves once the record is committed.
    /// An amount missing in `used` costs what was held for it.
    pub async fn settle(
        &self,
        outcome: CallOutcome,
        result_digest: Digest,
        result_bytes: u64,
        used: &ReportedUsage,
    ) -> Result<(), Refused> {
        if self.completed.swap(true, Ordering::AcqRel) {
            return Ok(());
        }
        let record = self.completion(outcome, result_digest, result_bytes, used);
        let has_subjects = matches!(&record, Record::Completion(Completion { data: Some(data), .. })
            if data.subject_count() > 0 || !data.incomplete.is_empty());
        if self.admission.mode != SealMode::Completion && !has_subjects {
            // The caller's next call must see the exhausted limit, or the size of the conversation.
            if self.exhausts_limit(&record) || (used.prompt.is_some() && self.held_limits().output.is_some())
            {
                let progress = self.enforcer.intake.submit_required_and_follow(record);
                let _ = Box::pin(timeout(POSTING_WAIT_MAX, progress.applied())).await;
                return Ok(());
            }
            // A response does not wait for this record: a restart finds the call open and records it as unknown.
            self.enforcer.intake.submit_required(record, false);
            return Ok(());
        }
        let progress = self.enforcer.intake.submit_required_and_follow(record);
        progress.applied().await.map(drop).ok_or_else(|| self.refuse(Reason::AuditUnavailable))
    }

    fn exhausts_limit(&self, record: &Record) -> bool {
        let Record::Completion(Completion { tokens: Some(_), charges, .. }) = record else { return false };
        charges
            .iter()
            .any(|charge| !charge.held && exhausts_limit(&self.enforcer.parts.cluster.state(), charge))
    }

    fn completion(
        &self,
        outcome: CallOutcome,
        result_digest: Digest,
        result_bytes: u64,
        used: &ReportedUsage,
    ) -> Record {
        if self.admission.kind == ItemKind::Model {
            self.enforcer.running_holds.remove(&self.admission.holds);
        }
        if self.checkpoint.lock().is_some() {
            self.enforcer.checkpoints.remove(self.call());
        }
        let mut held = self.held.lock();
        held.plan.settle_model(&self.enforcer, &self.admission, used);
        let (charges, cost) = held.charge(&self.admission, used);
        let tokens = held.tokens();
        let model = held.plan.priced.request.as_ref().and_then(|price| price.report(used, &charges));
        drop(held);
        let record = Record::Completion(Completion {
            call: self.admission.call,
            tenant: self.admission.tenant.clone(),
            outcome,
            result_digest: self
                .digest_key
                .as_ref()
                .map_or(result_digest, |key| key.keyed(Digested::Result, result_digest)),
            result_bytes,
            duration_ms: u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX),
            observed_at: TimestampMs(self.enforcer.parts.clock.now_ms()),
            charges,
            cost,
            tokens,
            taken_out: self.taken_out.get().cloned().unwrap_or_default(),
            findings: self.findings.get().cloned().unwrap_or_default(),
            data: self.data_of_result(outcome, result_bytes > 0),
            model,
        });
        // The permits are returned after the end has its timestamp. So by the records, no call begins on a permit that
        // is still in use.
        let newest = || self.enforcer.parts.cluster.state();
        let returned = self.held.lock().end(newest);
        returned.into_iter().for_each(|record| self.enforcer.intake.submit_required(record, true));
        record
    }

    fn data_of_result(&self, outcome: CallOutcome, has_answer: bool) -> Option<Box<DataAccess>> {
        let in_arguments = self.admission.rules.data.as_deref()?;
        let searched: Vec<_> = self.finder.iter().flat_map(|finder| finder.classes()).collect();
        let found = self.subjects.lock().take().unwrap_or_default();
        Some(Box::new(found.finish(in_arguments, &searched, outcome, has_answer)))
    }
}

impl Drop for Admitted {
    fn drop(&mut self) {
        if !self.completed.swap(true, Ordering::AcqRel) {
            let used = if self.handed_out.load(Ordering::Relaxed) {
                self.checkpoint.get_mut().as_deref().cloned().unwrap_or_default()
            } else {
                ReportedUsage::nothing()
            };
            let record = self.completion(CallOutcome::Cancelled, Digest::default(), 0, &used);
            self.enforcer.intake.submit_required(record, false);
        }
    }
}
