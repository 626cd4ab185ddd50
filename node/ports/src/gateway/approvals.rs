//! Implements the gateway's port to approvals: proposes them for a caller that this node has verified, and reads them.

use futures_util::future::BoxFuture;
use only1mcp_cluster::{CallFacts, Opened};
use only1mcp_domain::command::{Command, Entry, Via};
use only1mcp_domain::ids::{CommandId, Digest, RecordId, RuleId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    Approval, ApprovalChange, ApprovalStatus, ApprovalStep, ApprovalSubject, Confidential, SlotPart,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::approvals::Requester;
use only1mcp_enforcer::View;
use only1mcp_gateway::ports::{
    ApprovalError, ApprovalRequest, Approvals, CallerInfo, ClusterView as _, PendingApproval, Verdict,
};
use tokio::time::{Duration, Instant, sleep};

use super::{GatewayPort, PROPOSAL_DEADLINE, actor};

/// The retry delay for an expired approval, which the next entry removes.
const REMOVED_SOON: Duration = Duration::from_millis(250);

/// Returns an unexpired approval of the caller.
fn own<'v>(view: &'v View, caller: &CallerInfo, id: &RecordId) -> Option<&'v Approval> {
    let who = &caller.identity;
    let found = view.state.approval(&caller.tenant, id).filter(|found| found.ends_at > view.now());
    found.filter(|found| {
        (&found.tenant, &found.principal) == (&who.tenant, &who.principal)
            && view.state.is_about(found, requester(caller))
    })
}

fn requester(caller: &CallerInfo) -> Requester<'_> {
    (caller.identity.agent.as_ref(), caller.identity.key.as_ref())
}

fn pending(port: &GatewayPort, view: &View, approval: &Approval) -> PendingApproval {
    PendingApproval {
        id: approval.id.clone(),
        rule: approval.rule.clone(),
        verdict: match approval.status {
            ApprovalStatus::Waiting => Verdict::Waiting,
            ApprovalStatus::Approved | ApprovalStatus::Granted => Verdict::Approved,
            ApprovalStatus::Refused => Verdict::Refused,
        },
        is_used: approval.status == ApprovalStatus::Granted && approval.secrets.size_bytes() == 0,
        answer: port.personal.reveal(&view.state, &approval.tenant, &approval.answer),
        ends_at: approval.ends_at,
        link: view.state.approval_link(&approval.tenant, &approval.id),
    }
}

impl GatewayPort {
    /// Commits the caller's step and waits until this node has applied it. `None` if the outcome is unknown.
    async fn take_step(
        &self,
        caller: &CallerInfo,
        id: &RecordId,
        step: ApprovalStep,
    ) -> Option<Result<(), Rejection>> {
        let change =
            ApprovalChange { tenant: caller.tenant.clone(), id: id.clone(), encrypted_item: None, step };
        let mut entry = Entry {
            actor: actor(caller, Via::Node(self.node())),
            ..Entry::of_node(self.node(), self.enforcer.now(), Command::Approval(change.into()))
        };
        self.personal.seal_entry(&mut entry).await.ok()?;
        let outcome = self.cluster.propose(entry, Instant::now() + PROPOSAL_DEADLINE).await.ok()?;
        self.catch_up().await.then_some(outcome.map(drop))
    }

    /// Checks what would keep the call from being parked whatever the cluster has decided meanwhile.
    fn check_parking(
        &self,
        ApprovalRequest { caller, shown, .. }: &ApprovalRequest<'_>,
    ) -> Result<(), ApprovalError> {
        let state = self.state();
        // An impersonator could approve their own call.
        let is_own_key = caller.identity.key_record(&state).is_some_and(|key| key.run_as.is_none());
        if !is_own_key || caller.identity.tenant != caller.tenant {
            return Err(ApprovalError::Foreign);
        }
        let bytes_max = limits::APPROVAL_ARGUMENTS_BYTES_MAX;
        if shown.len() > bytes_max { Err(ApprovalError::TooLarge { bytes_max }) } else { Ok(()) }
    }

    async fn find_or_ask(
        &self,
        parking: &ApprovalRequest<'_>,
        rule: &RuleId,
    ) -> Result<Option<PendingApproval>, ApprovalError> {
        let ApprovalRequest { caller, item, argument_digest: digest, .. } = *parking;
        let find = || {
            let view = self.enforcer.view();
            let all = view.state.approvals_of_call(
                (&caller.tenant, &caller.identity.principal),
                requester(caller),
                item,
                digest,
            );
            let found = all
                .filter(|one| one.rule == *rule && one.ends_at > view.now())
                .map(|one| pending(self, &view, one));
            found.max_by_key(|one| one.verdict == Verdict::Refused)
        };
        if let Some(found) = find() {
            return Ok(Some(found));
        }
        let id = RecordId::new(CommandId(self.enforcer.random()).to_string().get(..20).unwrap_or_default());
        let id = id.map_err(|why| ApprovalError::Rejected(why.to_string()))?;
        let secrets = Confidential::new(parking.shown.to_owned());
        let step = ApprovalStep::Park {
            item: item.to_owned(),
            digest,
            rule: rule.clone(),
            secrets,
            agent: caller.identity.agent.clone(),
        };
        match self.take_step(caller, &id, step).await.ok_or(ApprovalError::Unavailable)? {
            // An equal call was quicker, or the rule has just been changed.
            Ok(()) | Err(Rejection::AlreadyExists { .. } | Rejection::NotFound { .. }) => {}
            Err(bound @ Rejection::LimitReached { .. }) => {
                return Err(ApprovalError::TooMany(bound.to_string()));
            }
            Err(other) => return Err(ApprovalError::Rejected(other.to_string())),
        }
        let found = find();
        if found.is_none() {
            sleep(REMOVED_SOON).await;
        }
        Ok(found)
    }
}

impl Approvals for GatewayPort {
    fn park<'a>(
        &'a self,
        parking: ApprovalRequest<'a>,
    ) -> BoxFuture<'a, Result<Option<PendingApproval>, (RuleId, ApprovalError)>> {
        Box::pin(async move {
            let facts = CallFacts {
                arguments: Some(parking.arguments.clone()),
                hints: parking.hints,
                inspected: parking.inspection.map(|inspection| inspection.report().clone()),
                ..CallFacts::of(parking.caller)
            };
            let argument_digest =
                self.enforcer.recorded_digest(&facts, parking.item, parking.argument_digest);
            let parking = ApprovalRequest { argument_digest, ..parking };
            let asking = || self.enforcer.rule_that_asks(&facts, parking.item, parking.argument_digest);
            let Some(rule) = asking() else { return Ok(None) };
            self.check_parking(&parking).map_err(|why| (rule.clone(), why))?;
            // An approver may have decided a moment ago, at another node.
            if !self.catch_up().await {
                return Err((rule, ApprovalError::Unavailable));
            }
            let Some(rule) = asking() else { return Ok(None) };
            self.find_or_ask(&parking, &rule).await.map_err(|why| (rule.clone(), why))
        })
    }

    fn exists(&self, caller: &CallerInfo, item: &str, argument_digest: Digest) -> bool {
        let (view, who) = (self.enforcer.view(), &caller.identity);
        let digest = self.enforcer.recorded_digest(&CallFacts::of(caller), item, argument_digest);
        let mut all =
            view.state.approvals_of_call((&caller.tenant, &who.principal), requester(caller), item, digest);
        all.any(|one| own(&view, caller, &one.id).is_some())
    }

    fn of_call(&self, caller: &CallerInfo, id: &RecordId) -> Vec<PendingApproval> {
        let view = self.enforcer.view();
        let Some(Approval { tenant, principal, wanted: ApprovalSubject::Call { item, digest }, .. }) =
            own(&view, caller, id)
        else {
            return Vec::new();
        };
        let all = view.state.approvals_of_call((tenant, principal), requester(caller), item, *digest);
        all.filter(|one| one.ends_at > view.now()).map(|one| pending(self, &view, one)).collect()
    }

    fn arguments(&self, caller: &CallerInfo, id: &RecordId) -> Option<String> {
        let view = self.enforcer.view();
        let approval = own(&view, caller, id).filter(|one| one.status != ApprovalStatus::Refused)?;
        let Some(slot) = &approval.secrets.slot else {
            return (!pending(self, &view, approval).is_used).then(|| approval.secrets.text.clone());
        };
        match self.personal.open(&view.state, SlotPart::Secrets, slot) {
            Opened::Open { fields, .. } => {
                Some(fields.into_iter().next().map(|(_, text)| text).unwrap_or_default())
            }
            Opened::Erased | Opened::Elsewhere(_) | Opened::Sealed => None,
        }
    }

    fn withdraw<'a>(&'a self, caller: &'a CallerInfo, id: &'a RecordId) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            // A standing approval is for other calls too.
            if own(&self.enforcer.view(), caller, id).is_none_or(|one| one.status == ApprovalStatus::Granted)
            {
                return true;
            }
            // What the cluster refuses to end is used, over or refused.
            self.take_step(caller, id, ApprovalStep::End).await.is_some()
        })
    }
}
