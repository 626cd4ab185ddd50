//! The metrics of what inspection rules and masks could not check, or cannot.

use std::collections::BTreeMap;
use std::fmt;

use only1mcp_domain::State;
use only1mcp_domain::decide::upstream_in;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_gateway::CallsByName;
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;

use super::{Sources, Writer};

pub(super) fn findings(calls: &CallsByName, writer: &mut Writer<'_>) -> fmt::Result {
    let all = calls.tenants.iter().flat_map(|(tenant, counts)| {
        counts.not_checked.iter().map(move |((action, cause), seen)| {
            ([("tenant", tenant.as_str()), ("action", *action), ("cause", *cause)], *seen)
        })
    });
    let counts = all.clone().map(|(labels, (count, _))| (labels, ConstCounter::new(count)));
    writer.series(
        "tenant_not_checked",
        "Checks of content that could not be done",
        MetricType::Counter,
        counts,
    )?;
    let ages = all.map(|(labels, (_, last))| (labels, ConstGauge::new(last.elapsed().as_secs_f64())));
    let help = "Time since a check of content last could not be done";
    writer.series("tenant_not_checked_age_seconds", help, MetricType::Gauge, ages)
}

impl Sources {
    pub(super) fn checker_gaps(&self, state: &State, writer: &mut Writer<'_>) -> fmt::Result {
        let checkers = state.plain.checkers.values().map(|record| &record.value);
        let is_special = |c: char| !c.is_ascii_alphanumeric() && !":-+".contains(c);
        let gaps: Vec<_> = checkers
            .map(|checker| (checker, self.gateway.unsupported_by(checker).join("+").replace(is_special, "_")))
            .filter(|(_, missing)| !missing.is_empty())
            .collect();
        let series = gaps.iter().map(|(checker, missing)| {
            let (tenant, id) = (checker.tenant.as_str(), checker.id.as_str());
            ([("tenant", tenant), ("checker", id), ("missing", missing.as_str())], ConstGauge::new(1_u32))
        });
        let help = "Checkers whose analyzer lacks entities or their language";
        writer.series("tenant_checker_unsupported", help, MetricType::Gauge, series)
    }

    pub(super) fn unchecked_schemas(&self, state: &State, writer: &mut Writer<'_>) -> fmt::Result {
        let mut counts = BTreeMap::<&str, u32>::new();
        for upstream in state.upstreams.values().map(|record| &record.value).filter(|one| one.enabled) {
            let gaps = self.gateway.schema_gaps(&upstream.tenant, &upstream.id);
            let Some(gaps) = gaps.filter(|gaps| !gaps.is_empty()) else { continue };
            for tenant in state.tenants.keys() {
                if upstream_in(state, tenant, &upstream.id).is_none_or(|used| used.tenant != upstream.tenant)
                {
                    continue;
                }
                for gap in &gaps {
                    if of_tenant(&state.plain.inspection_rules, tenant).any(|rule| gap.affects_rule(rule))
                        || of_tenant(&state.plain.masks, tenant).any(|mask| gap.affects_mask(mask))
                    {
                        *counts.entry(tenant.as_str()).or_default() += 1;
                    }
                }
            }
        }
        let series = counts.into_iter().map(|(tenant, count)| ([("tenant", tenant)], ConstGauge::new(count)));
        let help = "Schemas of tools that a rule or a mask cannot fully check";
        writer.series("tenant_unchecked_schemas", help, MetricType::Gauge, series)
    }
}
