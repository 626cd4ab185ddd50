//! One approval, and the policy decisions on who may decide it.

use std::net::IpAddr;

use only1mcp_domain::activity::{Caller, ItemKind, Refusal};
use only1mcp_domain::command::Command;
use only1mcp_domain::decide::{Action, CallContext, Context, Reason, Request, UnspecifiedContext};
use only1mcp_domain::ids::{ApiKeyId, DecisionId, PrincipalId, RecordId};
use only1mcp_domain::model::{ApiKey, Approval, ApprovalChange, ApprovalStep, Approvers};

use crate::auth_request::random;
use crate::http_request::HttpRequest;
use crate::port::{PolicyView, ProposalError};
use crate::store::LoginStore;

/// A principal of the approval's tenant, with the context of its request.
#[derive(Clone, Copy)]
pub(super) struct Candidate<'c> {
    pub(super) principal: &'c PrincipalId,
    pub(super) key: Option<&'c ApiKeyId>,
    pub(super) ip: Option<IpAddr>,
    pub(super) mfa: bool,
}

pub(super) struct ApprovalCase<'c> {
    pub(super) store: &'c LoginStore,
    pub(super) view: PolicyView,
    pub(super) approval: Approval,
    pub(super) approvers: Approvers,
}

impl<'c> ApprovalCase<'c> {
    /// Looks in the tenant of `key` alone. INVARIANT: P7
    pub(super) fn find(store: &'c LoginStore, key: &ApiKey, id: &str) -> Option<Self> {
        let view = store.port.policy();
        let approval = view.state.approval(&key.tenant, &RecordId::new(id).ok()?)?.clone();
        let approvers = view.state.approvers_of(&approval).cloned().unwrap_or_default();
        (view.now < approval.ends_at).then_some(Self { store, view, approval, approvers })
    }

    fn ask(&self, candidate: Candidate<'_>, among: &Approvers, call: CallContext<'_>) -> Result<(), Reason> {
        let Candidate { principal, key, ip, mfa } = candidate;
        let (tenant, zones) = (&self.approval.tenant, self.store.port.zones());
        let context = Context { now: self.view.now, ip, mfa, project: None, server: None, zones, call };
        let action = Action::Administer(self.approval.wanted.deciding_permission());
        let request = Request { tenant, caller_tenant: tenant, principal, key, action, context };
        self.view.policy.may_approve(&request, among)
    }

    pub(super) fn may_approve(&self, candidate: Candidate<'_>) -> Result<(), Reason> {
        self.ask(candidate, &self.approvers, CallContext::default())
    }

    /// Checks whether it would be an approver from another network, at another hour, or with a second factor.
    pub(super) fn could_approve(&self, candidate: Candidate<'_>) -> Result<(), Reason> {
        let lenient =
            CallContext { unknown: UnspecifiedContext::ALL, lenient: true, ..CallContext::default() };
        self.ask(candidate, &self.approvers, lenient)
    }

    pub(super) fn may_relay(&self, candidate: Candidate<'_>) -> Result<(), Reason> {
        let relays = Approvers { principals: self.approvers.relays.clone(), ..Approvers::default() };
        // That would stand for the administrators.
        if relays.names_nobody() {
            return Err(Reason::NoPermission);
        }
        self.ask(candidate, &relays, CallContext::default())
    }

    /// Records a refused attempt to decide. INVARIANT: P3
    pub(super) fn refused(&self, key: &ApiKey, http_request: &HttpRequest, reason: Reason) {
        self.store.port.refused(Refusal {
            decision: DecisionId(random().unwrap_or_default()),
            caller: Caller {
                key: Some(key.id.clone()),
                ip: http_request.source,
                user_agent: http_request.user_agent.clone(),
                ..Caller::new(key.tenant.clone(), key.principal.clone())
            },
            tenant: self.approval.tenant.clone(),
            kind: ItemKind::Administration,
            item: format!("Approvals/DecideApproval {}", self.approval.wanted.deciding_permission().name()),
            reason,
            limit: None,
            revision: self.view.state.policy_revision,
            count: 1,
            first_at: self.view.now,
            last_at: self.view.now,
            findings: Vec::new(),
        });
    }

    /// Commits the step with the authority of the key, which `apply` checks again.
    pub(super) async fn decide(
        &self,
        key: &ApiKey,
        http_request: &HttpRequest,
        step: ApprovalStep,
    ) -> Result<(), ProposalError> {
        let change = ApprovalChange {
            tenant: self.approval.tenant.clone(),
            id: self.approval.id.clone(),
            encrypted_item: None,
            step,
        };
        let entry = self.store.entry_by(key, http_request, Command::Approval(Box::new(change)));
        self.store.port.propose(entry).await.map(drop)
    }
}
