//! Implements the gateway's port for the admission of calls.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_cluster::{CallFacts, HeldLimits, Remainder, ReportedUsage};
use only1mcp_domain::data_access::{DataAccess, SubjectFinder};
use only1mcp_domain::decide::ActiveRule;
use only1mcp_domain::ids::{CallId, UpstreamId};
use only1mcp_domain::model::{CallPart, Mask};
use only1mcp_domain::price::Metering;
use only1mcp_enforcer::{Admitted, RouteKey};
use only1mcp_gateway::ports::{
    Admission, AdmittedCall, CallCompletion, CallInspection, CallRequest, CallerInfo, Receipt, Refused, Route,
};
use only1mcp_recordings::Recorder;

use super::GatewayPort;

/// It has the recorder only if its content is recorded.
struct EnforcedCall(Admitted, Option<Arc<CallInspection>>, Option<Arc<Recorder>>);

impl AdmittedCall for EnforcedCall {
    fn call(&self) -> CallId {
        self.0.call()
    }

    fn may_dispatch(&self) -> BoxFuture<'_, Result<(), Refused>> {
        Box::pin(self.0.may_dispatch())
    }

    fn sealed(&self) -> BoxFuture<'_, Result<Receipt, Refused>> {
        Box::pin(self.0.sealed())
    }

    fn metering(&self) -> Option<&Metering> {
        self.0.metering()
    }

    fn held_limits(&self) -> HeldLimits {
        self.0.held_limits()
    }

    fn remainder(&self) -> Option<Remainder> {
        self.0.remainder()
    }

    fn checkpoint(&self, used: &ReportedUsage) {
        self.0.checkpoint(used);
    }

    fn uses_approval(&self) -> bool {
        self.0.uses_approval()
    }

    fn depends_on_exposure(&self) -> bool {
        self.0.depends_on_exposure()
    }

    fn exposes(&self) -> bool {
        !self.0.admission().rules.flow.sources().is_empty()
    }

    fn masks(&self) -> &[Arc<Mask>] {
        self.0.masks()
    }

    fn inspection(&self) -> Option<&CallInspection> {
        self.1.as_deref()
    }

    fn subject_finder(&self) -> Option<&Arc<SubjectFinder>> {
        self.0.subject_finder()
    }

    fn record_subjects(&self, found: DataAccess, is_answer: bool) -> bool {
        self.0.record_subjects(found, is_answer)
    }

    fn record_content(&self, part: CallPart, text: &str, is_masked: bool) {
        if let Some(recorder) = &self.2 {
            recorder.record(self.0.admission(), part, text, is_masked);
        }
    }

    fn recorded_bytes_max(&self, part: CallPart) -> Option<usize> {
        let plan = self.0.admission().rules.recording.as_ref()?.of(part)?;
        usize::try_from(plan.bytes_max).ok()
    }

    fn record_excerpt(&self, part: CallPart, excerpt: &str, bytes: u64, is_masked: bool) {
        if let Some(recorder) = &self.2 {
            recorder.record_excerpt(self.0.admission(), part, excerpt, bytes, is_masked);
        }
    }

    fn count_result(&self, estimate: &dyn Fn() -> Option<u64>) {
        self.0.count_result(estimate);
    }

    fn complete(&self, ending: CallCompletion) -> BoxFuture<'_, Result<(), Refused>> {
        Box::pin(async move {
            let CallCompletion {
                outcome,
                result_digest,
                result_bytes,
                used,
                masked: taken_out,
                mut findings,
            } = ending;
            self.0.record_masked(taken_out);
            if let Some(inspection) = self.inspection() {
                findings.extend(inspection.answer_findings());
            }
            self.0.record_findings(findings);
            self.0.settle(outcome, result_digest, result_bytes, &used).await
        })
    }
}

impl Admission for GatewayPort {
    type Compiled = Arc<only1mcp_enforcer::CompiledRoute>;

    fn route(&self, caller: &CallerInfo, upstream: &UpstreamId, item: &str) -> Option<Route<Self::Compiled>> {
        let route = self.enforcer.view().route(RouteKey::new(caller, upstream, item));
        if route.upstream.get().is_none() {
            let _ = route.upstream.set(self.with_references(&caller.tenant, upstream)?);
        }
        // A route outlives the values of referenced secrets, so it must not hold them.
        Some(Route { upstream: self.secrets.upstream(route.upstream.get()?.clone()), compiled: route })
    }

    fn inspection_rules(&self, route: &Self::Compiled, caller: &CallerInfo) -> Vec<Arc<ActiveRule>> {
        if route.is_inspected() {
            self.enforcer.inspection_rules(route, &CallFacts::of(caller))
        } else {
            Vec::new()
        }
    }

    async fn admit(
        &self,
        route: Self::Compiled,
        request: CallRequest<'_>,
    ) -> Result<Arc<dyn AdmittedCall>, Refused> {
        let admitted = self
            .enforcer
            .admit_with(
                &route,
                &request.facts,
                request.kind,
                request.model.as_deref(),
                request.argument_digest,
                request.deadline,
            )
            .await?;
        let recorder = admitted.admission().rules.recording.is_some().then(|| self.recorder.clone());
        let call: Arc<dyn AdmittedCall> = Arc::new(EnforcedCall(admitted, request.inspection, recorder));
        Ok(call)
    }
}
