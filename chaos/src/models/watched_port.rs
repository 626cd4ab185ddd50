//! The proxy's port to its node. It reports admissions and refusals to the oracle, and contains the proxy's mutants.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::{ActiveRule, ListedModel, ModelTarget, UnresolvedModel};
use only1mcp_domain::ids::{CallId, NodeId, Revision, TenantId, UpstreamId};
use only1mcp_domain::model::{Mask, ModelApi, SealMode};
use only1mcp_domain::price::{Meter, Metering};
use only1mcp_models::ports::{Freshness, ModelDirectory};
use only1mcp_pipeline::CallInspection;
use only1mcp_pipeline::ports::{
    Admission, AdmittedCall, CallCompletion, CallRequest, CallerInfo, HeldLimits, Receipt, Refused,
    ReportedUsage, Route,
};
use only1mcp_ports::GatewayPort;

use crate::node::SimHost;
use crate::oracle::RefusedCall;
use crate::shared::locked;
use crate::world::Mutant;

/// A step that the proxy omits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ModelBug {
    SentBeforeCommit,
    StreamBeforeSeal,
    StreamWhileStale,
    OutputLimitNotSent,
    AbandonedOutputFree,
    WithheldOutputFree,
}

pub struct WatchedPort {
    pub inner: Arc<GatewayPort>,
    pub host: Arc<SimHost>,
}

impl Admission for WatchedPort {
    type Compiled = <GatewayPort as Admission>::Compiled;

    fn route(&self, caller: &CallerInfo, upstream: &UpstreamId, item: &str) -> Option<Route<Self::Compiled>> {
        self.inner.route(caller, upstream, item)
    }

    fn inspection_rules(&self, compiled: &Self::Compiled, caller: &CallerInfo) -> Vec<Arc<ActiveRule>> {
        self.inner.inspection_rules(compiled, caller)
    }

    async fn admit(
        &self,
        compiled: Self::Compiled,
        request: CallRequest<'_>,
    ) -> Result<Arc<dyn AdmittedCall>, Refused> {
        let (shared, life, caller) = (&self.host.shared, self.host.life(), request.facts.caller.clone());
        let requested_ms = shared.time.ms();
        let inner = self.inner.admit(compiled, request).await.inspect_err(|refused| {
            locked(&shared.oracle).refused.push(RefusedCall {
                life,
                decision: refused.decision,
                tenant: caller.tenant.to_string(),
                principal: caller.identity.principal.to_string(),
                reason: refused.reason.code(),
            });
        })?;
        let admitted_once = locked(&shared.oracle).admitted(life, inner.call(), requested_ms);
        shared.check("each call is admitted once", admitted_once);
        let Mutant::Model(bug) = self.host.mutant else { return Ok(inner) };
        Ok(Arc::new(MutatedCall { inner, bug, node: life.node }))
    }
}

impl Freshness for WatchedPort {
    fn is_fresh(&self) -> bool {
        self.host.mutant == Mutant::Model(ModelBug::StreamWhileStale) || self.inner.is_fresh()
    }
}

impl ModelDirectory for WatchedPort {
    fn resolve(
        &self,
        tenant: &TenantId,
        api: ModelApi,
        name: &str,
    ) -> Result<Vec<ModelTarget>, UnresolvedModel> {
        self.inner.resolve(tenant, api, name)
    }

    fn list(&self, tenant: &TenantId) -> Vec<ListedModel> {
        self.inner.list(tenant)
    }
}

struct MutatedCall {
    inner: Arc<dyn AdmittedCall>,
    bug: ModelBug,
    node: NodeId,
}

impl AdmittedCall for MutatedCall {
    fn call(&self) -> CallId {
        self.inner.call()
    }

    fn may_dispatch(&self) -> BoxFuture<'_, Result<(), Refused>> {
        if self.bug == ModelBug::SentBeforeCommit {
            Box::pin(async { Ok(()) })
        } else {
            self.inner.may_dispatch()
        }
    }

    fn sealed(&self) -> BoxFuture<'_, Result<Receipt, Refused>> {
        if self.bug != ModelBug::StreamBeforeSeal {
            return self.inner.sealed();
        }
        let (call, node, mode) = (self.call(), self.node, SealMode::Sealed);
        Box::pin(
            async move { Ok(Receipt { call, node, epoch: 0, revision: Revision(0), mode, audit: None }) },
        )
    }

    fn metering(&self) -> Option<&Metering> {
        self.inner.metering()
    }

    fn held_limits(&self) -> HeldLimits {
        if self.bug == ModelBug::OutputLimitNotSent {
            HeldLimits::default()
        } else {
            self.inner.held_limits()
        }
    }

    fn checkpoint(&self, used: &ReportedUsage) {
        self.inner.checkpoint(used);
    }

    fn masks(&self) -> &[Arc<Mask>] {
        self.inner.masks()
    }

    fn inspection(&self) -> Option<&CallInspection> {
        self.inner.inspection()
    }

    fn complete(&self, mut ending: CallCompletion) -> BoxFuture<'_, Result<(), Refused>> {
        if let (ModelBug::AbandonedOutputFree, CallOutcome::Cancelled)
        | (ModelBug::WithheldOutputFree, CallOutcome::Withheld) = (self.bug, ending.outcome)
        {
            ending.used.amounts.set(Meter::Output, 0);
        }
        self.inner.complete(ending)
    }
}
