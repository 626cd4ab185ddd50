//! Exposes a key that is about to receive content of an earlier call. The record is an admission that has no arguments,
//! holds nothing and costs nothing, so `apply` checks and orders it like any other. INVARIANT: P9

use only1mcp_cluster::{CallFacts, Refused};
use only1mcp_domain::activity::{Admission, ItemKind, Record, RulesMet};
use only1mcp_domain::decide::{Action, Arguments, Decision, Denial, Evidence, Reason, split_item};
use only1mcp_domain::ids::{CallId, DecisionId, UpstreamId};
use only1mcp_domain::model::{CallFlow, FlowLabels, SealMode, Tags};
use tokio::time::{Duration, Instant, timeout_at};

use crate::call::NotAdmitted;
use crate::enforcer::Enforcer;
use crate::judge::Evaluator;

const WAIT_MAX: Duration = Duration::from_secs(10);
/// A change of policy can void the admission, which is then decided again.
const ATTEMPTS_MAX: usize = 3;
/// An exposure is renewed at most this often within its duration, so that polling does not fill the trail.
const RENEWALS_MAX: u64 = 100;

impl Enforcer {
    /// Resolves when the caller may still use the item, and its key's exposure to the item's labels is committed.
    pub async fn expose(&self, facts: &CallFacts<'_>, kind: ItemKind, item: &str) -> Result<(), Refused> {
        match self.try_expose(facts, kind, item).await {
            Ok(()) => Ok(()),
            Err(why) => Err(self.refuse_admission(facts, kind, item, why).await),
        }
    }

    async fn try_expose(&self, facts: &CallFacts<'_>, kind: ItemKind, item: &str) -> Result<(), NotAdmitted> {
        let deadline = Instant::now() + WAIT_MAX;
        for _ in 0..ATTEMPTS_MAX {
            self.wait_until_fresh(&facts.caller.tenant, deadline).await?;
            let evidence = self.decide_delivery(facts, item, None)?;
            if self.is_exposed(facts, evidence.flow) {
                return Ok(());
            }
            self.check_stall()?;
            let admission = self.delivery(facts, kind, item, &evidence).ok_or(Reason::UpstreamUnknown)?;
            let committed = timeout_at(deadline, self.commit_delivery(Box::new(admission))).await;
            if committed.ok().flatten().ok_or(Reason::AuditUnavailable)? {
                return Ok(());
            }
        }
        Err(Reason::Stale.into())
    }

    /// Decides on the current view whether the caller may read content of an earlier call with these arguments. The
    /// call itself has used up the approvals that it needed. Records nothing.
    pub fn decide_delivery(
        &self,
        facts: &CallFacts<'_>,
        item: &str,
        arguments: Option<Arguments<'_>>,
    ) -> Result<Evidence, Denial> {
        let view = self.view();
        let mut judge = Evaluator { lenient: true, arguments, ..self.judge(&view, facts) };
        loop {
            match judge.decide(Action::Execute(item), None) {
                Decision::Allow(evidence) => return Ok(evidence),
                Decision::Deny(Denial { reason: Reason::ApprovalRequired, rule: Some(rule), .. })
                    if !judge.approved.contains(&rule) =>
                {
                    judge.approved.push(rule);
                }
                Decision::Deny(denial) => return Err(denial),
            }
        }
    }

    fn is_exposed(&self, facts: &CallFacts<'_>, flow: CallFlow) -> bool {
        // The view may not show the call's own admission yet.
        let state = self.parts.cluster.state();
        let until = state.log_time.plus_ms(flow.exposure_ms - flow.exposure_ms / RENEWALS_MAX);
        let calls = facts
            .caller
            .identity
            .key
            .iter()
            .flat_map(|key| state.exposing_calls(&facts.caller.identity.tenant, key));
        let lasting: FlowLabels =
            calls.filter(|call| call.expires_at >= until).map(|call| call.label).collect();
        lasting.includes(flow.sources())
    }

    fn delivery(
        &self,
        facts: &CallFacts<'_>,
        kind: ItemKind,
        item: &str,
        evidence: &Evidence,
    ) -> Option<Admission> {
        Some(Admission {
            call: CallId(self.random()),
            caller: facts.caller.to_record(),
            tenant: facts.caller.tenant.clone(),
            kind,
            item: item.to_owned(),
            upstream: UpstreamId::new(split_item(item)?.0).ok()?,
            argument_digest: Admission::DELIVERY,
            decision: DecisionId(self.random()),
            grant: evidence.path.grant.clone(),
            role_path: evidence.path.roles.clone(),
            revision: evidence.revision,
            mode: SealMode::Sealed,
            observed_at: self.now(),
            holds: Vec::new(),
            quote: None,
            counts: Vec::new(),
            tags: Tags::default(),
            owner: None,
            rules: RulesMet { flow: CallFlow { decided_on: None, ..evidence.flow }, ..RulesMet::default() },
        })
    }

    /// Returns whether the admission stands; `None` if it could not be recorded.
    async fn commit_delivery(&self, admission: Box<Admission>) -> Option<bool> {
        let progress = self.intake.submit_and_follow(Record::Admission(admission), true).ok()?;
        let stands = !progress.applied().await?.revoked_in_flight;
        if !stands {
            let applied = self.parts.cluster.state().last_applied;
            self.wait_view(applied).await;
        }
        Some(stands)
    }
}
