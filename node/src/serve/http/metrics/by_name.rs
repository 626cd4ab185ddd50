//! The metrics whose labels name tenants, upstreams, tools, sinks and webhooks. None of these names needs escaping: they
//! are ids, or tools that the gateway has found plain.

use std::collections::BTreeMap;
use std::fmt;

use only1mcp_cluster::PersonalPort as _;
use only1mcp_domain::State;
use only1mcp_domain::model::{JobId, TenantStatus};
use only1mcp_domain::placement::TenantPlacement;
use only1mcp_gateway::{
    CallsByName, FIRST_TOKEN_BUCKETS_MS, Health, LATENCY_BUCKETS_MS, ModelHealth, ModelStatus, TOKEN_TYPES,
    UpstreamCalls,
};
use prometheus_client::encoding::EncodeMetric;
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Unit;

use super::{Sources, Writer, to_f64};

/// How many failing upstreams, and how many failing deliveries, are named.
const FAILING_MAX: usize = 200;

type Label<'a> = (&'static str, &'a str);

impl Writer<'_> {
    pub(super) fn series<'l, const N: usize>(
        &mut self,
        name: &str,
        help: &str,
        kind: MetricType,
        all: impl Iterator<Item = ([Label<'l>; N], impl EncodeMetric)>,
    ) -> fmt::Result {
        self.family(name, help, None, kind, |mut encoder| {
            for (labels, value) in all {
                value.encode(encoder.encode_family(&labels)?)?;
            }
            Ok(())
        })
    }
}

impl Sources {
    pub(super) fn by_name(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let (calls, state) = (self.gateway.calls_by_name(), self.handle.state());
        refusals(&calls, writer)?;
        availability(&calls, &state, writer)?;
        findings(&calls, writer)?;
        super::not_checked::findings(&calls, writer)?;
        self.unchecked_schemas(&state, writer)?;
        self.checker_gaps(&state, writer)?;
        checks(&calls, writer)?;
        upstreams(&calls, writer)?;
        tools(&calls, writer)?;
        models(&calls, writer)?;
        self.tenants_ready(&state, writer)?;
        self.failing_upstreams(&state, writer)?;
        failing_deliveries(&state, writer)
    }

    fn tenants_ready(&self, state: &State, writer: &mut Writer<'_>) -> fmt::Result {
        let (is_ready, places) = (self.readiness.why_not().is_none(), state.places());
        let tenants = state.tenants.values().map(|record| &record.value);
        let series = tenants.filter(|tenant| tenant.status == TenantStatus::Active).filter_map(|tenant| {
            let runs_here = match places.get(&tenant.id) {
                None => true,
                Some(TenantPlacement::Nodes(nodes)) => nodes.contains(&self.handle.node()),
                // That cluster is responsible for the tenant's availability.
                Some(TenantPlacement::Cluster(_)) => return None,
            };
            let serves = is_ready && runs_here && self.personal.serves(state, &tenant.id).is_ok();
            Some(([("tenant", tenant.id.as_str())], ConstGauge::new(u32::from(serves))))
        });
        writer.series("tenant_ready", "1 while this node runs calls of the tenant", MetricType::Gauge, series)
    }

    fn failing_upstreams(&self, state: &State, writer: &mut Writer<'_>) -> fmt::Result {
        let mut all = self.gateway.upstream_health();
        all.retain(|one| {
            state
                .upstreams
                .get(&(one.tenant.clone(), one.upstream.clone()))
                .is_some_and(|record| record.value.enabled)
        });
        let labeled = || {
            all.iter()
                .map(|one| ([("tenant", one.tenant.as_str()), ("upstream", one.upstream.as_str())], one))
        };
        let failing = labeled().filter_map(|(labels, one)| {
            let Health::Failing { failures, .. } = one.health else { return None };
            Some((labels, ConstGauge::new(failures)))
        });
        let help = "Consecutive failures of a failing upstream, by owner";
        writer.series("upstream_failing", help, MetricType::Gauge, failing.take(FAILING_MAX))?;

        let open = labeled()
            .filter(|(_, one)| one.is_circuit_open)
            .map(|(labels, _)| (labels, ConstGauge::new(1_u32)));
        let help = "1 while calls to an upstream fail fast, by owner";
        writer.series("upstream_circuit_open", help, MetricType::Gauge, open.take(FAILING_MAX))?;

        let hiding = labeled()
            .filter(|(_, one)| !one.left_out.is_empty())
            .map(|(labels, _)| (labels, ConstGauge::new(1_u32)));
        let help = "1 while an upstream lists items that clients cannot get, by owner";
        writer.series("upstream_items_left_out", help, MetricType::Gauge, hiding.take(FAILING_MAX))?;

        let mut models: Vec<_> =
            labeled().flat_map(|(labels, one)| one.models.iter().map(move |model| (labels, model))).collect();
        models.retain(|(_, model)| model.status != ModelStatus::Unused);
        // Those in trouble come first, so that the bound drops healthy ones.
        models.sort_by_key(|(_, model)| std::cmp::Reverse(model.status));
        let by_model = |value: fn(&ModelHealth) -> bool| {
            models.iter().take(FAILING_MAX).map(move |([tenant, upstream], model)| {
                (
                    [*tenant, *upstream, ("model", model.model.as_str())],
                    ConstGauge::new(u32::from(value(model))),
                )
            })
        };
        let help = "0 while the circuit of a model at a model provider is open, otherwise 1";
        writer.series("model_up", help, MetricType::Gauge, by_model(|model| !model.is_circuit_open))?;
        let help = "1 while a model at a model provider is avoided after a rate limit";
        let limited = by_model(|model| model.status == ModelStatus::RateLimited);
        writer.series("model_rate_limited", help, MetricType::Gauge, limited)?;

        let mut replicas = Vec::new();
        for (labels, one) in labeled() {
            let known =
                one.replicas.iter().zip(1_u32..).filter(|(replica, _)| replica.health != Health::Unknown);
            replicas.extend(
                known.map(|(replica, number)| (replica.health == Health::Ok, labels, number.to_string())),
            );
        }
        // Failing ones come first, so that the bound drops healthy ones.
        replicas.sort();
        let up = replicas.iter().map(|(is_up, [tenant, upstream], number)| {
            ([*tenant, *upstream, ("replica", number.as_str())], ConstGauge::new(u32::from(*is_up)))
        });
        let help = "1 for a healthy replica of an upstream, 0 for a failing one";
        writer.series("upstream_replica_up", help, MetricType::Gauge, up.take(FAILING_MAX))
    }
}

fn failing_deliveries(state: &State, writer: &mut Writer<'_>) -> fmt::Result {
    let failing = state.singleton_jobs.iter().filter(|(_, job)| job.attempts > 0).filter_map(|(id, job)| {
        let (kind, tenant, id, is_enabled) = match id {
            JobId::Sink { tenant, sink } => {
                let record = state.plain.sinks.get(&(tenant.clone(), sink.clone()))?;
                ("sink", tenant, sink.as_str(), record.value.enabled)
            }
            JobId::Webhook { tenant, webhook } => {
                let record = state.webhooks.get(&(tenant.clone(), webhook.clone()))?;
                ("webhook", tenant, webhook.as_str(), record.value.enabled)
            }
            JobId::Schedule { tenant, schedule } => {
                let record = state.plain.schedules.get(&(tenant.clone(), schedule.clone()))?;
                ("schedule", tenant, schedule.as_str(), record.value.enabled)
            }
            JobId::Backup
            | JobId::Controls
            | JobId::Provider { .. }
            | JobId::Retention
            | JobId::Watch { .. } => return None,
        };
        let is_due = is_enabled && state.tenants.get(tenant)?.value.status != TenantStatus::Closed;
        is_due.then(|| {
            ([("kind", kind), ("tenant", tenant.as_str()), ("id", id)], ConstGauge::new(job.attempts))
        })
    });
    let help = "Consecutive failures of a failing sink, webhook or schedule, as last reported to the cluster";
    writer.series("delivery_failing", help, MetricType::Gauge, failing.take(FAILING_MAX))
}

/// Every active tenant has samples from the start, because Prometheus misses the increase with which a series begins.
fn availability(calls: &CallsByName, state: &State, writer: &mut Writer<'_>) -> fmt::Result {
    let active = state.tenants.iter().filter(|(_, record)| record.value.status == TenantStatus::Active);
    let mut counts: BTreeMap<&str, (u64, u64)> = active.map(|(id, _)| (id.as_str(), (0, 0))).collect();
    counts.extend(calls.tenants.iter().map(|(id, calls)| (id.as_str(), (calls.total(), calls.failures()))));
    let series = counts.iter().map(|(id, (total, _))| ([("tenant", *id)], ConstCounter::new(*total)));
    writer.series("tenant_calls", "Calls that have ended, admitted or not", MetricType::Counter, series)?;
    let series = counts.iter().map(|(id, (_, failed))| ([("tenant", *id)], ConstCounter::new(*failed)));
    writer.series(
        "tenant_call_failures",
        "Calls that the cluster failed to serve",
        MetricType::Counter,
        series,
    )
}

fn refusals(calls: &CallsByName, writer: &mut Writer<'_>) -> fmt::Result {
    let series = calls.tenants.iter().flat_map(|(tenant, counts)| {
        [("denied", counts.denied), ("unavailable", counts.unavailable)]
            .map(|(cause, count)| ([("tenant", tenant.as_str()), ("cause", cause)], ConstCounter::new(count)))
    });
    writer.series("tenant_refusals", "Calls that were not admitted", MetricType::Counter, series)
}

fn findings(calls: &CallsByName, writer: &mut Writer<'_>) -> fmt::Result {
    let series = calls.tenants.iter().flat_map(|(tenant, counts)| {
        counts.findings.iter().map(move |((action, place), count)| {
            ([("tenant", tenant.as_str()), ("action", *action), ("place", *place)], ConstCounter::new(*count))
        })
    });
    writer.series("tenant_findings", "Findings of inspection rules", MetricType::Counter, series)
}

fn checks(calls: &CallsByName, writer: &mut Writer<'_>) -> fmt::Result {
    let series = calls.tenants.iter().flat_map(|(tenant, counts)| {
        counts.checks.iter().map(move |(outcome, count)| {
            ([("tenant", tenant.as_str()), ("outcome", *outcome)], ConstCounter::new(*count))
        })
    });
    writer.series("tenant_checks", "Checks by external checkers", MetricType::Counter, series)
}

fn each_upstream(calls: &CallsByName) -> impl Iterator<Item = ([Label<'_>; 2], &UpstreamCalls)> {
    calls.tenants.iter().flat_map(|(tenant, counts)| {
        let upstreams = counts.upstreams.iter();
        upstreams.map(move |(id, counts)| ([("tenant", tenant.as_str()), ("upstream", id.as_str())], counts))
    })
}

fn upstreams(calls: &CallsByName, writer: &mut Writer<'_>) -> fmt::Result {
    let series = each_upstream(calls).flat_map(|([tenant, upstream], counts)| {
        counts
            .outcomes()
            .map(move |(name, count)| ([tenant, upstream, ("outcome", name)], ConstCounter::new(count)))
    });
    writer.series(
        "upstream_calls",
        "Admitted calls by calling tenant and upstream",
        MetricType::Counter,
        series,
    )?;
    let help = "Duration of admitted calls by calling tenant and upstream";
    writer.family("upstream_call", help, Some(&Unit::Seconds), MetricType::Histogram, |mut encoder| {
        for (labels, counts) in each_upstream(calls) {
            let bounds = LATENCY_BUCKETS_MS.iter().map(|ms| to_f64(*ms) / 1e3).chain([f64::INFINITY]);
            let buckets: Vec<(f64, u64)> = bounds.zip(counts.latency_buckets).collect();
            let (sum, count) = (to_f64(counts.latency_sum_us) / 1e6, counts.latency_buckets.iter().sum());
            encoder
                .encode_family(&labels)?
                .encode_histogram::<[(&str, &str); 0]>(sum, count, &buckets, None)?;
        }
        Ok(())
    })
}

fn tools(calls: &CallsByName, writer: &mut Writer<'_>) -> fmt::Result {
    let each = || {
        each_upstream(calls).flat_map(|([tenant, upstream], counts)| {
            counts.tools.iter().map(move |(name, tool)| ([tenant, upstream, ("tool", name.as_str())], tool))
        })
    };
    let series = each().map(|(labels, tool)| (labels, ConstCounter::new(tool.calls)));
    writer.series("tool_calls", "Admitted calls of a tool", MetricType::Counter, series)?;
    let series = each().map(|(labels, tool)| (labels, ConstCounter::new(tool.failures)));
    writer.series(
        "tool_failures",
        "Calls of a tool that neither succeeded nor were cancelled",
        MetricType::Counter,
        series,
    )?;
    let series = each().map(|(labels, tool)| (labels, ConstCounter::new(to_f64(tool.latency_sum_us) / 1e6)));
    writer.series("tool_seconds", "Duration of a tool's calls", MetricType::Counter, series)
}

fn models(calls: &CallsByName, writer: &mut Writer<'_>) -> fmt::Result {
    let each = || {
        each_upstream(calls).flat_map(|([tenant, upstream], counts)| {
            counts
                .models
                .iter()
                .map(move |(name, model)| ([tenant, upstream, ("model", name.as_str())], model))
        })
    };
    let series = each().flat_map(|([tenant, upstream, model], counts)| {
        let types = TOKEN_TYPES.into_iter().zip(counts.tokens);
        types.map(move |(name, count)| ([tenant, upstream, model, ("type", name)], ConstCounter::new(count)))
    });
    writer.series("model_tokens", "Tokens of answered model calls", MetricType::Counter, series)?;
    let help = "Time from the admission of a stream to the model's first output";
    writer.family("model_first_token", help, Some(&Unit::Seconds), MetricType::Histogram, |mut encoder| {
        for (labels, counts) in each() {
            let bounds = FIRST_TOKEN_BUCKETS_MS.iter().map(|ms| to_f64(*ms) / 1e3).chain([f64::INFINITY]);
            let buckets: Vec<(f64, u64)> = bounds.zip(counts.first_token_buckets).collect();
            let (sum, count) =
                (to_f64(counts.first_token_sum_us) / 1e6, counts.first_token_buckets.iter().sum());
            encoder
                .encode_family(&labels)?
                .encode_histogram::<[(&str, &str); 0]>(sum, count, &buckets, None)?;
        }
        Ok(())
    })
}
