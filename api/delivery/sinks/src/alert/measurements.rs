//! Finds the budgets, sinks, nodes and limits that exceed an alert's threshold.

use std::borrow::Cow;
use std::sync::Arc;

use only1mcp_domain::ids::{SYSTEM_TENANT, TenantId};
use only1mcp_domain::ledger::{LimitId, limit_of_account};
use only1mcp_domain::model::{Alert, AlertInstance, AlertSource};

use super::rule;
use crate::inspect::lag;
use crate::receiver::Connector;
use crate::runner::Shared;
use crate::selection::{Selection, is_closed};

/// Returns a candidate alert instance for each, with its value; `None` if the value is currently unknown.
pub(super) async fn beyond(
    shared: &Arc<Shared>,
    alert: &Alert,
    selection: &Selection,
) -> Vec<(AlertInstance, Option<u64>)> {
    let (state, mut found) = (shared.port.state(), Vec::new());
    let mut add = |[tenant, item, actor, reason]: [&str; 4], value| {
        let fields = |name: &str| {
            Cow::from(match name {
                "tenant" => tenant,
                "item" => item,
                "actor" => actor,
                _ => reason,
            })
        };
        if selection.holds(fields) {
            found.push((rule::instance(alert, &fields, state.chain.index.0, state.log_time.0), value));
        }
    };
    match alert.watch() {
        AlertSource::Budget => {
            for (key, account) in &state.ledger.accounts {
                let LimitId::Budget(id) = &key.limit else { continue };
                if selection.has_tenant(key.tenant.as_str())
                    && (key.start..account.end).contains(&state.log_time)
                    && let Some(percent) = limit_of_account(&state, key)
                        .and_then(|limit| account.posted.saturating_mul(100).checked_div(limit.amount))
                    && percent >= alert.threshold.into()
                    && let Some(subject) = state.current_budget_subject(key)
                {
                    add(
                        [key.tenant.as_str(), id.as_str(), subject, ""],
                        Some(u64::try_from(percent).unwrap_or(u64::MAX)),
                    );
                }
            }
        }
        AlertSource::SinkLag => {
            let sinks: Vec<_> = state
                .plain
                .sinks
                .values()
                .map(|record| &record.value)
                .filter(|sink| {
                    sink.enabled
                        && !is_closed(&state, &sink.tenant)
                        && selection.has_tenant(sink.tenant.as_str())
                })
                .collect();
            for sink in sinks {
                let lag = lag(&Connector::new(shared, sink)).await.ok();
                if lag.is_none_or(|lag| lag.ms >= alert.window_ms) {
                    let reason = state.singleton_jobs.get(&sink.job()).map_or("", |job| &job.last_error);
                    add([sink.tenant.as_str(), sink.id.as_str(), "", reason], lag.map(|lag| lag.events));
                }
            }
        }
        watch @ (AlertSource::NodeLost | AlertSource::Certificate) => {
            for member in shared.node.members().await {
                let value = match (watch, member.is_reachable, member.certificate_days_left) {
                    (AlertSource::NodeLost, false, _) => Some(1),
                    (AlertSource::Certificate, false, _) => None,
                    (AlertSource::Certificate, true, Some(days)) if days <= alert.threshold.into() => {
                        Some(u64::try_from(days).unwrap_or(0))
                    }
                    _ => continue,
                };
                add(
                    [
                        alert.tenant.as_str(),
                        state.nodes.get(&member.node).map_or("", |node| &node.value.name),
                        "",
                        "",
                    ],
                    value,
                );
            }
        }
        AlertSource::Capacity => {
            // Limits of the cluster and of nodes belong to the operators' tenant.
            let report = shared.node.capacity();
            for usage in report.at_least(alert.threshold) {
                let tenant = usage.tenant.as_ref().map_or(SYSTEM_TENANT, TenantId::as_str);
                if selection.has_tenant(tenant) {
                    add([tenant, &usage.bound, &usage.subject, &usage.to_string()], Some(usage.percent()));
                }
            }
            let members =
                if selection.has_tenant(SYSTEM_TENANT) { shared.node.members().await } else { Vec::new() };
            for member in members {
                let name = state.nodes.get(&member.node).map_or("", |node| &node.value.name);
                for usage in member.capacity.iter().filter(|usage| usage.percent() >= alert.threshold.into())
                {
                    add([SYSTEM_TENANT, &usage.bound, name, &usage.to_string()], Some(usage.percent()));
                }
                // The instances of a member that reports nothing keep firing.
                for usage in report.local().iter().filter(|_| member.capacity.is_empty()) {
                    add([SYSTEM_TENANT, &usage.bound, name, ""], None);
                }
            }
        }
        AlertSource::Events
        | AlertSource::FirstUse
        | AlertSource::Approval
        | AlertSource::BreakGlass
        | AlertSource::Spike
        | AlertSource::AverageSpike
        | AlertSource::Decoy
        | AlertSource::RevokedKey
        | AlertSource::DormantKey
        | AlertSource::RefusedTools
        | AlertSource::NewNetwork
        | AlertSource::ResultVolume => {}
    }
    found
}
