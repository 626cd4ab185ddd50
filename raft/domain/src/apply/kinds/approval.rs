//! Approvals as records, and how they are found. Their steps are in `apply/approvals/`.

use crate::agent::AgentId;
use crate::apply::json::Object;
use crate::apply::kinds::exposure;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, invalid};
use crate::ids::{Digest, PrincipalId, RecordId, TenantId};
use crate::limits;
use crate::lookup::{Lookup, of_tenant};
use crate::model::{Approval, ApprovalSubject, Approvers, KindGroup, KindInfo, Permission, ReplayImpact};
use crate::state::State;

impl State {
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

    /// Returns the approvals of this very call, one for each rule at most, whatever their status.
    pub fn approvals_of_call<'s>(
        &'s self,
        (tenant, principal): (&'s TenantId, &'s PrincipalId),
        agent: Option<&'s AgentId>,
        item: &'s str,
        digest: Digest,
    ) -> impl Iterator<Item = &'s Approval> {
        self.approvals_of(tenant, principal)
            .filter(move |approval| approval.agent.as_ref() == agent && approval.is_of_call(item, digest))
    }

    /// Returns who decides on the approval; `None` if its rule is gone.
    pub fn approvers_of(&self, approval: &Approval) -> Option<&Approvers> {
        self.rule_of(approval).map(|(approvers, _)| approvers)
    }

    /// Returns the approvers and the revision of the rule or offer behind an approval.
    pub(in crate::apply) fn rule_of(&self, approval: &Approval) -> Option<(&Approvers, u64)> {
        let (tenant, rule) = (approval.tenant.clone(), &approval.rule);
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

impl Approval {
    pub fn is_of_call(&self, called: &str, of_arguments: Digest) -> bool {
        matches!(&self.wanted, ApprovalSubject::Call { item, digest } if item == called && *digest == of_arguments)
    }
}

impl Kind for Approval {
    const INFO: KindInfo = KindInfo::new("approval", "approval")
        .summary("Requests for a call or for access, pending or decided.")
        .listed(KindGroup::Access, 170)
        .columns("principal wanted status asked_at")
        .read_only("People request approvals and approvers decide them. They expire by themselves.")
        .page("approvals")
        .impact(ReplayImpact::None);
    const PERMISSION: Permission = Permission::RoleAssign;
    const BOUND: CountBound = (limits::approvals_per_tenant_max, "approvals in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_POLICY;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.principal.as_str(), self.rule.as_str()]),
            texts([self.wanted.name(), &self.reason, &self.decided_by, &self.answer]),
            texts(&self.grant),
            texts(&self.agent),
            self.encrypted_item.as_ref().map_or(0, |item| texts([item.as_str()])),
            self.secrets.size_bytes(),
            exposure::calls_bytes(&self.exposed_by),
        ])
    }

    fn describe(&self, _level: u32) -> String {
        let digest = if let ApprovalSubject::Call { digest, .. } = &self.wanted {
            Some(digest.to_string())
        } else {
            None
        };
        Object::new()
            .text("id", &self.id)
            .text("principal", &self.principal)
            .text(self.wanted.kind(), self.recorded_name())
            .optional("argument_digest", digest)
            .optional("agent", self.agent.as_ref())
            .text("rule", &self.rule)
            .text("status", self.status.name())
            .number("for_ms", self.for_ms)
            .number("ends_at_ms", self.ends_at.0)
            .optional("grant", self.grant.as_ref())
            .some_texts("exposed_by", exposure::describe_calls(&self.exposed_by))
            .bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is asked for and decided: see `ctl approval`"))
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(Self::NAME, "ends by itself, or by `ctl approval withdraw`"))
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let by_asker = |one: &Self| (one.tenant.clone(), one.principal.clone(), one.id.clone());
        let by_end = |one: &Self| (one.ends_at, one.key());
        if let Some(old) = old {
            lookup.approvals_of.remove(&by_asker(old));
            lookup.approvals_by_end.remove(&by_end(old));
        }
        if let Some(new) = new {
            lookup.approvals_of.insert(by_asker(new));
            lookup.approvals_by_end.insert(by_end(new));
        }
    }
}
