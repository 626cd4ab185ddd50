//! The caller's relation to a tenant's approvals, which determines what it may see and do.

use only1mcp_apply::check_key_reach;
use only1mcp_domain::decide::{Action, CallContext, Context, Reason, Request};
use only1mcp_domain::ids::{DecisionId, PrincipalId, RecordId, TenantId};
use only1mcp_domain::model::ApiKey;
use only1mcp_domain::model::{AccessOffer, Approval, ApprovalStatus, Approvers, Permission};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::model as m;

use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::{AdminRefusal, View};
use crate::subjects::open_principal;

static READS_ALL: RequiredAuthority = RequiredAuthority::InTenant(Permission::GlobalRead);

pub(super) struct Visibility<'a> {
    pub(super) core: &'a Core,
    call: &'a AdminCall,
    pub(super) view: &'a View,
    tenant: &'a TenantId,
    /// The caller is of the tenant, and meets what the tenant and its own key demand of administration.
    pub(super) is_member: bool,
    reads_all: bool,
    key: Option<&'a ApiKey>,
}

impl<'a> Visibility<'a> {
    /// Errors: `Denied`, which is recorded, if the caller is no member and may not read the tenant. INVARIANT: P7
    pub(super) fn of(
        core: &'a Core,
        call: &'a AdminCall,
        view: &'a View,
        tenant: &'a TenantId,
    ) -> Result<Self, AdminError> {
        let visibility = Self::unchecked(core, call, view, tenant);
        if !visibility.is_member {
            core.authorize_need(call, view, tenant, &READS_ALL)?;
        }
        Ok(visibility)
    }

    /// Like [`Visibility::of`], for one approval whose id the caller has, and on the public port. A run or limited key may then wait for that of
    /// its call.
    pub(super) fn of_named(
        core: &'a Core,
        call: &'a AdminCall,
        view: &'a View,
        tenant: &'a TenantId,
    ) -> Result<Self, AdminError> {
        let visibility = Self::unchecked(core, call, view, tenant);
        if visibility.only_calls() { Ok(visibility) } else { Self::of(core, call, view, tenant) }
    }

    fn unchecked(core: &'a Core, call: &'a AdminCall, view: &'a View, tenant: &'a TenantId) -> Self {
        let key = call.identity.key.as_ref().and_then(|id| Some(&view.state.api_keys.get(id)?.value));
        let reads_all = core.may(call, view, tenant, &READS_ALL);
        let visibility = Self { core, call, view, tenant, is_member: false, reads_all, key };
        Self { is_member: view.policy.may_ask(&visibility.request(), &[]).is_ok(), ..visibility }
    }

    fn only_calls(&self) -> bool {
        self.key.is_some_and(|key| (key.run().is_some() || self.call.is_public) && key.tenant == *self.tenant)
    }

    fn request(&self) -> Request<'_> {
        let who = &self.call.identity;
        Request {
            tenant: self.tenant,
            caller_tenant: &who.tenant,
            principal: &who.principal,
            key: who.key.as_ref(),
            action: Action::Administer(&Permission::RoleAssign),
            context: Context {
                now: self.view.now,
                ip: self.call.ip,
                mfa: who.mfa,
                project: None,
                server: None,
                zones: &*self.core.ports.zones,
                call: CallContext::default(),
            },
        }
    }

    pub(super) fn may_ask(&self, offer: &AccessOffer) -> bool {
        self.view.policy.may_ask(&self.request(), &offer.askers).is_ok()
    }

    /// If the rule was deleted, anyone who may assign roles is an approver, as in `apply`.
    pub(super) fn may_approve(&self, approval: &Approval) -> Result<(), Reason> {
        let unnamed = Approvers::default();
        let request =
            Request { action: Action::Administer(approval.wanted.deciding_permission()), ..self.request() };
        self.view.policy.may_approve(&request, self.view.state.approvers_of(approval).unwrap_or(&unnamed))
    }

    pub(super) fn has_asked(&self, approval: &Approval) -> bool {
        self.is_member && approval.principal == self.call.identity.principal
    }

    pub(super) fn is_relay(&self, approval: &Approval) -> bool {
        let approvers = self.view.state.approvers_of(approval);
        self.is_member && approvers.is_some_and(|named| named.relays.contains(&self.call.identity.principal))
    }

    pub(super) fn knows(&self, approval: &Approval) -> bool {
        approval.ends_at > self.view.now
            && (!self.call.is_public || approval.principal == self.call.identity.principal)
            && (self.reads_all
                || self.has_asked(approval)
                || (self.only_calls() && approval.principal == self.call.identity.principal)
                || self.is_relay(approval)
                || self.may_approve(approval).is_ok())
    }

    /// An impersonator is no approver, and an issued key is one only if its issuer could be.
    fn acts_as_approver(&self, approval: &Approval) -> bool {
        let reaches = |key: &ApiKey| {
            key.run_as.is_none() && check_key_reach(&self.view.state, key, approval.rule.as_str()).is_ok()
        };
        self.may_approve(approval).is_ok() && self.key.is_none_or(reaches)
    }

    pub(super) fn sees_arguments(&self, approval: &Approval) -> bool {
        let is_person = self.key.is_none_or(|key| self.view.state.other_holder(key).is_none());
        (is_person && self.has_asked(approval)) || self.acts_as_approver(approval)
    }

    pub(super) fn may_decide(&self, approval: &Approval) -> bool {
        approval.status == ApprovalStatus::Waiting
            && !self.has_asked(approval)
            && self.acts_as_approver(approval)
    }

    /// As in `apply`: the requester cannot withdraw a refusal.
    pub(super) fn may_end(&self, approval: &Approval) -> bool {
        if self.has_asked(approval) {
            return approval.status != ApprovalStatus::Refused;
        }
        self.acts_as_approver(approval)
    }

    pub(super) fn sees_names(&self, approval: &Approval) -> bool {
        self.reads_all || self.has_asked(approval) || self.may_approve(approval).is_ok()
    }

    /// Returns a principal of the tenant with its personal data opened.
    pub(super) fn person(&self, id: &PrincipalId) -> Option<m::Principal> {
        let record = self.view.state.principals.get(&(self.tenant.clone(), id.clone()))?;
        Some(open_principal(self.core, &self.view.state, &record.value))
    }

    /// Errors: `NotFound`, the same for one that there is not and for one that the caller may not know of.
    pub(super) fn find(&self, id: &RecordId) -> Result<&'a Approval, AdminError> {
        let found = self.view.state.approval(self.tenant, id).filter(|approval| self.knows(approval));
        found.ok_or_else(|| AdminError::not_found_in("approval", (self.tenant, id)))
    }

    /// Records a step that is refused before it reaches the log. INVARIANT: P3
    pub(super) fn record_refusal(&self, reason: Reason) -> DecisionId {
        let decision = DecisionId(self.core.random_id().0);
        self.core.ports.host.record_refusal(AdminRefusal {
            decision,
            caller: self.call.caller(),
            tenant: self.tenant.clone(),
            method: self.call.method,
            permission: Permission::RoleAssign,
            reason,
            revision: self.view.state.policy_revision,
            at: TimestampMs(self.core.ports.host.now_ms()),
        })
    }
}
