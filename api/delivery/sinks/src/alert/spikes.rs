//! Finds the cost spikes of an alert's tenants, and describes who and what caused them.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use only1mcp_domain::State;
use only1mcp_domain::audit::FieldFilter;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{Alert, AlertInstance, AlertSource};
use only1mcp_domain::money::PicoUsd;
use only1mcp_forecast::{Baseline, Cause, Spike, SpikeRule, Threshold};
use only1mcp_totals::{Attribute, CostHistory, key_values};

use super::rule;
use super::tracker::InstanceTracker;
use crate::ports::NodePort;
use crate::selection::{Selection, is_closed};
use crate::totals::{NodeTotals, Unreadable};

/// Each evaluation reads today's hourly totals and the records of the current hour.
pub(super) const INTERVAL: Duration = Duration::from_mins(1);
/// Finding causes takes several reports. Further spikes of a tenant wait for the next evaluation.
const NEW_SPIKES_MAX: usize = 10;
/// The principals, and the tools, that a notification names.
const CAUSES_MAX: usize = 3;
const USD: i128 = 1_000_000_000_000;

type Costs<'a> = CostHistory<'a, NodeTotals<'a>>;
type Measurement = (AlertInstance, Option<u64>);

/// Keeps each tenant's baseline for the rest of the day.
#[derive(Default)]
pub(super) struct SpikeFinder(BTreeMap<TenantId, Baseline>);

impl SpikeFinder {
    /// Returns a candidate instance for each spike, with its cost today in whole USD. The instances of a tenant whose
    /// costs cannot be read keep their state.
    pub(super) async fn measure(
        &mut self,
        node: &dyn NodePort,
        state: &State,
        tracker: &InstanceTracker,
        selection: &Selection,
    ) -> Vec<Measurement> {
        self.0.retain(|_, baseline| baseline.is_for(state.log_time));
        let watched = |tenant: &&TenantId| selection.has_tenant(tenant.as_str()) && !is_closed(state, tenant);
        let tenants: Vec<_> = state.tenants.keys().filter(watched).collect();
        let (source, mut found) = (NodeTotals(node), Vec::new());
        for tenant in tenants {
            match self.of_tenant(&CostHistory::new(&source, state, tenant), state, tenant, tracker).await {
                Ok(spikes) => found.extend(spikes),
                Err(Unreadable(why)) => {
                    tracing::warn!(job = %tracker.alert.job(), %tenant, why, "cannot read costs to look for spikes");
                    let own = |open: &&AlertInstance| open.subject.split(' ').next() == Some(tenant.as_str());
                    found.extend(tracker.open.values().filter(own).map(|open| (open.clone(), None)));
                }
            }
        }
        found
    }

    async fn of_tenant(
        &mut self,
        costs: &Costs<'_>,
        state: &State,
        tenant: &TenantId,
        tracker: &InstanceTracker,
    ) -> Result<Vec<Measurement>, Unreadable> {
        let (alert, now) = (&tracker.alert, state.log_time);
        let Settings { rule, threshold, by, filter } = Settings::of(alert)?;
        let baseline = match self.0.remove(tenant) {
            Some(baseline) => baseline,
            None => Baseline::read(costs, rule, &by, now).await?,
        };
        let baseline = &*self.0.entry(tenant.clone()).or_insert(baseline);
        let (mut found, mut new) = (Vec::new(), 0);
        for spike in baseline.spikes(costs, threshold).await? {
            let values = by.iter().zip(key_values(&spike.key, by.len()));
            let mut fields: BTreeMap<_, _> =
                values.map(|(by, value)| (by.name(), value.to_owned())).collect();
            fields.insert("tenant", tenant.to_string());
            if !filter.holds(|name| field(&fields, name)) {
                continue;
            }
            // A firing instance keeps its text.
            if !tracker.open.contains_key(&rule::subject(alert, &|name| field(&fields, name))) {
                new += 1;
                if new > NEW_SPIKES_MAX {
                    continue;
                }
                fields.extend(describe(costs, baseline, &spike).await?);
            }
            let instance = rule::instance(alert, &|name| field(&fields, name), state.chain.index.0, now.0);
            let whole_usd = spike.spent.0.saturating_add(USD / 2) / USD;
            found.push((instance, Some(u64::try_from(whole_usd).unwrap_or(u64::MAX))));
        }
        Ok(found)
    }
}

/// The settings of an alert that has its defaults filled in.
struct Settings {
    rule: SpikeRule,
    threshold: Threshold,
    by: Vec<Attribute>,
    filter: FieldFilter,
}

impl Settings {
    /// Errors: none that `apply` would have accepted.
    fn of(alert: &Alert) -> Result<Self, Unreadable> {
        let is_weekday = alert.watch() == AlertSource::Spike;
        let increase_min = PicoUsd::parse(&alert.increase_min).map_err(|why| Unreadable(why.to_string()))?;
        let attribute = |name: &String| Attribute::ALL.into_iter().find(|known| known.name() == name);
        Ok(Self {
            rule: if is_weekday { SpikeRule::Weekday } else { SpikeRule::DailyAverage },
            threshold: Threshold { percent: alert.threshold, increase_min },
            by: alert.group_by.iter().filter_map(attribute).collect(),
            filter: FieldFilter::parse(&alert.filter, &AlertSource::SPIKE_DIMENSIONS).map_err(Unreadable)?,
        })
    }
}

fn field<'f>(fields: &'f BTreeMap<&'static str, String>, name: &str) -> Cow<'f, str> {
    fields.get(name).map_or("", String::as_str).into()
}

/// Returns the template fields that explain a spike.
async fn describe(
    costs: &Costs<'_>,
    baseline: &Baseline,
    spike: &Spike,
) -> Result<[(&'static str, String); 5], Unreadable> {
    let who = baseline.causes(costs, spike, Attribute::Principal).await?;
    let what = baseline.causes(costs, spike, Attribute::Tool).await?;
    let first = |causes: &[Cause]| causes.first().map_or("(unknown)", name).to_owned();
    let list = |causes: &[Cause]| {
        let named = causes.iter().take(CAUSES_MAX);
        named
            .map(|cause| format!("{} +{} USD", name(cause), usd(cause.increase)))
            .collect::<Vec<_>>()
            .join(", ")
    };
    Ok([
        ("actor", first(&who)),
        ("item", first(&what)),
        ("reason", format!("By caller: {}. By tool: {}.", list(&who), list(&what))),
        ("spent", usd(spike.spent)),
        ("usual", usd(spike.usual)),
    ])
}

/// Amounts that were posted without a call have neither principal nor tool.
fn name(cause: &Cause) -> &str {
    if cause.value.is_empty() { "(unattributed)" } else { &cause.value }
}

fn usd(amount: PicoUsd) -> String {
    amount.rounded(if (1..USD / 100).contains(&amount.0) { 6 } else { 2 })
}
