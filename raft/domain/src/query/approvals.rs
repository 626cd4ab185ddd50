//! Finds approvals, and the rule behind each. Restrictions go by their id, other kinds by a prefix and their id.

use crate::agent::AgentId;
use crate::ids::{ApiKeyId, Digest, GrantId, PrincipalId, RecordId, RuleId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{
    ApiKey, Approval, ApprovalStatus, ApprovalSubject, Approvers, Glob, InspectionAction, InspectionRule,
};
use crate::state::State;

/// The agent and the key of a call.
pub type Requester<'c> = (Option<&'c AgentId>, Option<&'c ApiKeyId>);

/// What the approval workflow needs of a rule, whatever its kind.
#[derive(Clone, Copy, Debug)]
pub struct CallRule<'s> {
    pub requires_approval: bool,
    pub tools: &'s Glob,
    pub approvers: &'s Approvers,
    /// 0: `limits::APPROVAL_MS`. Units: milliseconds.
    pub approval_ms: u64,
    pub revision: u64,
    pub description: &'s str,
}

impl State {
    pub fn call_rule(&self, tenant: &TenantId, rule: &RuleId) -> Option<CallRule<'_>> {
        let key =
            |prefix: &str| Some((tenant.clone(), RecordId::new(rule.as_str().strip_prefix(prefix)?).ok()?));
        if let Some(found) = self.restrictions.get(&(tenant.clone(), rule.clone())) {
            return Some(CallRule {
                requires_approval: found.value.require_approval,
                tools: &found.value.tools,
                approvers: &found.value.approvers,
                approval_ms: found.value.approval_ms,
                revision: found.revision,
                description: &found.value.description,
            });
        }
        let found = self.plain.inspection_rules.get(&key(InspectionRule::RULE_PREFIX)?)?;
        Some(CallRule {
            requires_approval: found.value.action == InspectionAction::RequireApproval,
            tools: &found.value.tools,
            approvers: &found.value.approvers,
            approval_ms: found.value.approval_ms,
            revision: found.revision,
            description: &found.value.description,
        })
    }

    pub fn approval(&self, tenant: &TenantId, id: &RecordId) -> Option<&Approval> {
        self.plain.approvals.get(&(tenant.clone(), id.clone())).map(|record| &record.value)
    }

    /// Returns all approvals of a tenant, by id.
    pub fn approvals<'s>(&'s self, tenant: &'s TenantId) -> impl Iterator<Item = &'s Approval> {
        of_tenant(&self.plain.approvals, tenant)
    }

    /// Returns the approvals that a principal has asked for, by id.
    pub fn approvals_of<'s>(
        &'s self,
        tenant: &'s TenantId,
        principal: &'s PrincipalId,
    ) -> impl Iterator<Item = &'s Approval> {
        self.lookup.approvals_of(tenant, principal).filter_map(|id| self.approval(tenant, id))
    }

    /// Returns [`Approval::issued_key`] for a request with this key.
    pub fn issued_key(&self, key: Option<&ApiKeyId>) -> Option<&ApiKeyId> {
        let key = key.filter(|_| self.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS)?;
        self.api_keys.get(key)?.value.issued_id()
    }

    /// Whether an approval of the caller's principal is about this caller. A refusal holds for all their agents and keys.
    /// INVARIANT: P12
    pub fn is_about(&self, approval: &Approval, (agent, key): Requester<'_>) -> bool {
        (approval.agent.as_ref() == agent && approval.issued_key.as_ref() == self.issued_key(key))
            || (approval.status == ApprovalStatus::Refused
                && self.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS)
    }

    /// Whether an approval has made the grant, and the key is an issued one that did not ask for it. INVARIANT: P10
    pub fn is_approved_for_other(&self, grant: &GrantId, key: &ApiKey) -> bool {
        let id = grant.as_str().strip_prefix(Approval::MADE_ID_PREFIX).and_then(|id| RecordId::new(id).ok());
        let approval = id.and_then(|id| self.approval(&key.tenant, &id));
        self.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS
            && key
                .issued_id()
                .is_some_and(|id| approval.is_some_and(|one| one.issued_key.as_ref() != Some(id)))
    }

    /// Returns the approvals of this very call, whatever their status.
    pub fn approvals_of_call<'s>(
        &'s self,
        (tenant, principal): (&'s TenantId, &'s PrincipalId),
        requester: Requester<'s>,
        item: &'s str,
        digest: Digest,
    ) -> impl Iterator<Item = &'s Approval> {
        self.approvals_of(tenant, principal)
            .filter(move |approval| approval.is_of_call(item, digest) && self.is_about(approval, requester))
    }

    /// Returns who decides on the approval; `None` if its rule is gone.
    pub fn approvers_of(&self, approval: &Approval) -> Option<&Approvers> {
        self.rule_of(approval).map(|(approvers, _)| approvers)
    }

    /// Returns the approvers and the revision of the rule or offer behind an approval. Edits of a budget do not count.
    pub fn rule_of(&self, approval: &Approval) -> Option<(&Approvers, u64)> {
        let (tenant, rule) = (approval.tenant.clone(), &approval.rule);
        if let Some(increase) = approval.wanted.increase() {
            static UNNAMED: Approvers =
                Approvers { roles: Vec::new(), principals: Vec::new(), relays: Vec::new() };
            return self.budgets.contains_key(&(tenant, increase.budget.clone())).then_some((&UNNAMED, 0));
        }
        if matches!(approval.wanted, ApprovalSubject::Call { .. }) {
            return self.call_rule(&tenant, rule).map(|rule| (rule.approvers, rule.revision));
        }
        self.plain
            .access_offers
            .get(&(tenant, rule.into()))
            .map(|offer| (&offer.value.approvers, offer.revision))
    }

    /// Returns the address of an approval's page; `None` if nobody logs in to the tenant by browser.
    pub fn approval_link(&self, tenant: &TenantId, id: &RecordId) -> Option<String> {
        let provider = self.browser_providers(tenant).next()?;
        Some(format!("{}/t/{tenant}/approvals/{id}", provider.address))
    }
}
