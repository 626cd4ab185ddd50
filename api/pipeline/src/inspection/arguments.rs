//! Inspects a call's arguments before it is admitted. The step refuses nothing itself: its report goes into the decision.

use std::sync::Arc;

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::ActiveRule;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::inspection::ArgumentReport;
use only1mcp_domain::model::{InspectionRule, Place, Upstream};
use only1mcp_domain::time::TimestampMs;
use only1mcp_inspection::{Examination, Exemptions, FoundPlaceholders, Scanner};
use parking_lot::Mutex;

use super::checkers::CallCheckers;
use super::examine::CallInspection;
use super::scanners::compiled;
use crate::ports::CallerInfo;
use crate::{Call, Pipeline, Protocol};

/// `None` if the call is not inspected. The decision refuses such a call if an enforcing rule applies to it.
pub(crate) async fn inspect_arguments(
    pipeline: &Pipeline,
    protocol: &impl Protocol,
    call: &Call<'_, '_>,
    upstream: &Arc<Upstream>,
    rules: Vec<Arc<ActiveRule>>,
    placeholders: Option<FoundPlaceholders>,
) -> Option<Arc<CallInspection>> {
    let caller = call.caller;
    // Whoever may not call the tool causes no request to its upstream or to a checker.
    let reaches_out =
        |rule: &InspectionRule| !rule.checker.is_empty() || (rule.input_schema && rule.enforces());
    if rules.iter().any(|rule| reaches_out(&rule.record)) && !pipeline.policy.may_call(caller, call.item) {
        return None;
    }
    let scanners = compiled(pipeline, caller, &rules).await?;
    let validating = || scanners.iter().map(|scanner| &scanner.rule).filter(|rule| rule.input_schema);
    let schema = if call.kind == ItemKind::Tool && validating().next().is_some() {
        let may_fetch = validating().any(InspectionRule::enforces);
        protocol.input_schema(upstream, may_fetch).await
    } else {
        Ok(None)
    };
    let mut inspection = CallInspection {
        schema,
        protected: protocol.protected_values(),
        memory: protocol.protected_values().map(|_| pipeline.memory.of_call()),
        ..CallInspection::new(pipeline, caller, call.item, &rules, scanners.clone())
    };
    let revisions: Vec<_> = rules.iter().map(|rule| (rule.record.id.clone(), rule.revision)).collect();
    let earlier = protocol.earlier_changes();
    let mut objections = earlier.map(|earlier| earlier.objections(&revisions)).unwrap_or_default();
    if earlier.is_some_and(|earlier| earlier.are_by(&revisions)) {
        inspection.report = Arc::new(ArgumentReport { rules: revisions, findings: Vec::new(), objections });
        return Some(Arc::new(inspection));
    }
    let own_uri = protocol.inspected_uri();
    let json: &str = own_uri.as_deref().unwrap_or(call.arguments);
    let reserved = inspection.reserve(Place::Arguments, json).await;
    let mut examination = match &reserved {
        Ok(_) => inspection.examine(Place::Arguments, json, true).await,
        Err(overloaded) => {
            objections.push(overloaded.clone());
            Examination::default()
        }
    };
    pipeline.host.count_findings(&caller.tenant, &examination.findings);
    // The upstream gets the URI of a resource from its name, so changing it here would have no effect.
    if own_uri.is_some() && examination.changed.take().is_some() {
        let masking = inspection.rules().filter(|rule| rule.enforces() && rule.inspects(Place::Arguments));
        let masking: Vec<_> =
            masking.filter(|rule| examination.findings.iter().any(|found| found.rule == rule.id)).collect();
        masking.into_iter().for_each(|rule| examination.fail(rule, "the URI of a resource cannot be masked"));
    }
    objections.extend(examination.objections(&scanners));
    if let Some(found) = placeholders {
        // First, because advice such as "must be an integer" would make a model invent a value.
        objections.splice(..0, found.objection);
        examination.findings.extend(found.findings);
    }
    if let Some(json) = examination.changed {
        let digest = Sha3::digest(&json);
        match inspection.keep_masked(json).await {
            Ok(json) => inspection.changed = Some((Mutex::new(json), digest)),
            Err(overloaded) => objections.push(overloaded),
        }
    }
    inspection.report =
        Arc::new(ArgumentReport { rules: revisions, findings: examination.findings, objections });
    Some(Arc::new(inspection))
}

impl CallInspection {
    /// `scanners` are the compiled `rules`.
    pub(super) fn new(
        pipeline: &Pipeline,
        caller: &CallerInfo,
        item: &str,
        rules: &[Arc<ActiveRule>],
        scanners: Arc<[Arc<Scanner>]>,
    ) -> Self {
        Self {
            tenant: caller.tenant.clone(),
            exemptions: exemptions(pipeline, rules, Some(item)),
            cache: pipeline.search_cache.clone(),
            schema: Ok(None),
            checkers: CallCheckers::new(pipeline, caller, item, &scanners),
            scanners,
            report: Arc::default(),
            changed: None,
            protected: None,
            memory: None,
            answer_findings: Mutex::default(),
            host: pipeline.host.clone(),
        }
    }
}

/// Selects the exemptions of `rules`. Most calls have none, and do not read the clock.
pub(super) fn exemptions(pipeline: &Pipeline, rules: &[Arc<ActiveRule>], item: Option<&str>) -> Exemptions {
    if rules.iter().all(|rule| rule.exemptions.is_empty()) {
        return Exemptions::default();
    }
    let now = TimestampMs(pipeline.host.now_ms()).max(pipeline.host.state().log_time);
    Exemptions::new(rules.iter().flat_map(|rule| &rule.exemptions), item, now)
}
