//! Implements the gateway's port for policy decisions outside an admission.

use futures_util::future::BoxFuture;
use only1mcp_cluster::CallFacts;
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::{Action, Arguments, Decision, Evidence, Hints, Reason};
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::inspection::{ArgumentReport, Finding};
use only1mcp_domain::tokens::DeliveredKind;
use only1mcp_gateway::ports::{Approvals, CallPolicy, CallerInfo, Refused};

use super::GatewayPort;

impl GatewayPort {
    /// Whether `item`, in the form `upstream__name`, belongs to a disabled upstream that the tenant may use.
    fn is_disabled(&self, tenant: &TenantId, item: &str) -> bool {
        let Some(id) = item.split_once("__").and_then(|(id, _)| UpstreamId::new(id).ok()) else {
            return false;
        };
        self.enforcer.view().policy.upstream(tenant, &id).is_some_and(|upstream| !upstream.enabled)
    }
}

impl CallPolicy for GatewayPort {
    fn may_view(&self, caller: &CallerInfo, item: &str, hints: Option<Hints>) -> Decision {
        self.enforcer.decide(&CallFacts { hints, ..CallFacts::of(caller) }, Action::View(item))
    }

    fn may_call(&self, caller: &CallerInfo, item: &str) -> bool {
        match self.enforcer.decide(&CallFacts::of(caller), Action::Execute(item)) {
            Decision::Allow(_) => true,
            // It is the last check.
            Decision::Deny(denial) => denial.reason == Reason::ApprovalRequired,
        }
    }

    fn may_read(
        &self,
        caller: &CallerInfo,
        item: &str,
        arguments: Option<Arguments<'_>>,
        hints: Option<Hints>,
    ) -> Option<Evidence> {
        let hints = hints.or_else(|| {
            self.asks_for_hints(caller)
                .then(|| self.enforcer.view().state.pinned_hints(&caller.tenant, item))?
        });
        self.enforcer.decide_delivery(&CallFacts { hints, ..CallFacts::of(caller) }, item, arguments).ok()
    }

    fn expose<'a>(
        &'a self,
        caller: &'a CallerInfo,
        kind: ItemKind,
        item: &'a str,
    ) -> BoxFuture<'a, Result<(), Refused>> {
        Box::pin(async move { self.enforcer.expose(&CallFacts::of(caller), kind, item).await })
    }

    fn count_delivered(
        &self,
        caller: &CallerInfo,
        kind: DeliveredKind,
        items: &mut dyn Iterator<Item = (&str, u64)>,
    ) {
        self.enforcer.count_delivered(caller, kind, items);
    }

    fn asks_for_hints(&self, caller: &CallerInfo) -> bool {
        let policy = &self.enforcer.view().policy;
        policy.asks_for_hints(&caller.tenant) || policy.asks_for_hints(&caller.identity.tenant)
    }

    fn refuse<'a>(
        &'a self,
        caller: &'a CallerInfo,
        kind: ItemKind,
        item: &'a str,
        reason: Reason,
    ) -> BoxFuture<'a, Refused> {
        Box::pin(async move {
            // The gateway sees enabled upstreams only. A caller of a disabled one learns that it is disabled.
            let disabled = reason == Reason::UpstreamUnknown && self.is_disabled(&caller.tenant, item);
            let reason = if disabled { Reason::UpstreamDisabled } else { reason };
            let facts = CallFacts::of(caller);
            match reason {
                // The audit was unavailable already, so this refusal does not wait for it again.
                Reason::AuditUnavailable => self.enforcer.refuse(&facts, kind, item, reason, None),
                _ => self.enforcer.refuse_durably(&facts, kind, item, reason, None).await,
            }
        })
    }

    fn refuse_input<'a>(
        &'a self,
        caller: &'a CallerInfo,
        item: &'a str,
        reason: Reason,
        findings: Vec<Finding>,
    ) -> BoxFuture<'a, Refused> {
        let inspected = Some(ArgumentReport { findings, ..ArgumentReport::default() }.into());
        let facts = CallFacts { inspected, ..CallFacts::of(caller) };
        Box::pin(
            async move { self.enforcer.refuse_durably(&facts, ItemKind::Tool, item, reason, None).await },
        )
    }

    fn approvals(&self) -> Option<&dyn Approvals> {
        Some(self)
    }

    fn pace<'a>(&'a self, tenant: &'a TenantId, bytes: u64) -> BoxFuture<'a, ()> {
        Box::pin(self.enforcer.pace(tenant, bytes))
    }
}
