//! The labels of one tenant's items, and the calls whose decision depends on the caller's exposure.

use std::sync::Arc;

use crate::decide::index::Hashed;
use crate::decide::rules::Rules;
use crate::decide::scan::of_tenant;
use crate::ids::{RuleId, TenantId};
use crate::model::{CallConditions, CallFlow, FlowLabels, Glob, ToolLabel};
use crate::state::State;

#[derive(Clone, Debug)]
pub(super) struct FlowRules {
    /// A record is there once for each of its patterns.
    labels: Rules<Arc<ToolLabel>>,
    /// The enforced rules that test the exposure, each with the labels that it asks of an item.
    guards: Rules<FlowLabels>,
}

impl FlowRules {
    /// `None` if the tenant has neither labels nor such rules, so that its calls pay nothing for them.
    pub(super) fn of(state: &State, tenant: &TenantId) -> Option<Self> {
        let mut labels: Vec<(RuleId, Glob, Arc<ToolLabel>)> = Vec::new();
        for (id, record) in of_tenant(&state.plain.tool_labels, tenant) {
            let shared = Arc::new(record.clone());
            labels.extend(record.tools.iter().map(|tools| (RuleId::from(id), tools.clone(), shared.clone())));
        }
        let guard = |id: &RuleId, tools: &Glob, when: Option<&CallConditions>, observe: bool| {
            let when = when.filter(|when| !observe && !when.exposed_to.is_empty())?;
            Some((id.clone(), tools.clone(), when.labels))
        };
        let denies = of_tenant(&state.denies, tenant)
            .filter_map(|(id, rule)| guard(id, &rule.tools, rule.when.as_deref(), rule.observe));
        let restrictions = of_tenant(&state.restrictions, tenant)
            .filter_map(|(id, rule)| guard(id, &rule.tools, rule.when.as_deref(), rule.observe));
        let guards: Vec<(RuleId, Glob, FlowLabels)> = denies.chain(restrictions).collect();
        let is_used = !labels.is_empty() || !guards.is_empty();
        is_used.then(|| Self { labels: Rules::new(labels), guards: Rules::new(guards) })
    }

    /// Returns what the labels mean for a call of `item`. An unknown `exposure` counts as complete.
    pub(super) fn of_call(&self, item: Hashed<'_>, exposure: Option<FlowLabels>) -> CallFlow {
        let records = self.labels.matching(item).map(|(_, record)| &**record);
        let flow = records
            .filter(|record| !record.except_tools.iter().any(|tools| tools.allows(item.text)))
            .fold(CallFlow::default(), CallFlow::with);
        let is_guarded = self.guards.matching(item).any(|(_, wanted)| flow.labels.meet(*wanted));
        CallFlow { decided_on: is_guarded.then(|| exposure.unwrap_or(FlowLabels::SOURCES)), ..flow }
    }
}
