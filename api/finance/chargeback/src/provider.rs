//! Adds up cost records by the names under which a provider bills them.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::cost::{Cost, CostKind};
use only1mcp_domain::limits;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Meter;
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{BasisSums, Billed, CostHistory, Source, request_type, rest_of_days};

use crate::error::ChargebackError;
use crate::usage::{Progress, Reading, Usage, each_billed};

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ModelUsage {
    /// Names of the model that responses gave, such as one with the date of its version.
    pub answered_models: BTreeSet<String>,
    pub usage: Usage,
    /// Includes corrections.
    pub cost: PicoUsd,
    /// The part of `cost` that is for web searches.
    pub search_cost: PicoUsd,
    pub shares: BasisSums,
}

/// Returns the usage of `period` by provider and model, with all corrections of its calls. Calls without a metering count by upstream and tool, and amounts
/// without a call under empty names. Past the bound on groups, further models count under an empty name.
pub async fn usage_by_model<S: Source<Error: From<ChargebackError>>>(
    history: &CostHistory<'_, S>,
    period: (TimestampMs, TimestampMs),
    progress: Progress<'_>,
) -> Result<BTreeMap<(String, String), ModelUsage>, S::Error> {
    let mut models: BTreeMap<(String, String), ModelUsage> = BTreeMap::new();
    let mut add = |billed: Billed<'_>, amount| {
        let Billed::Record(posting) = billed else { return Ok(()) };
        if !(period.0..period.1).contains(&posting.call_time()) {
            return Ok(());
        }
        let (record, cost) = (posting.record, posting.call());
        let mut key = cost.map(names).unwrap_or_default();
        if models.len() >= limits::REPORT_GROUPS_HELD_MAX && !models.contains_key(&key) {
            key.1.clear();
        }
        let model = models.entry(key).or_default();
        model.cost = model.cost.checked_add(amount)?;
        model.search_cost = model.search_cost.checked_add(posting.part(|meter| meter == Meter::Search)?)?;
        model.shares.add(&BasisSums::of(posting, amount, period.0))?;
        if record.kind == CostKind::Call {
            model.usage.add(Usage::with_basis(cost, posting.basis(), true));
        } else {
            model.usage.correct(posting, true, false);
        }
        if let Some(answered) = cost.map(|cost| &cost.model_answered).filter(|name| !name.is_empty())
            && model.answered_models.len() < limits::LIST_MAX
        {
            model.answered_models.insert(answered.clone());
        }
        Ok(())
    };
    each_billed(history, (period.0, period.1, Reading::Records), progress, &mut add).await?;
    let days = Box::pin(history.correction_days(period.0..period.1, period.1)).await?;
    for (from, to) in rest_of_days(&days, period.1) {
        each_billed(history, (from, to, Reading::Totals), &|_| (), &mut add).await?;
    }
    Ok(models)
}

fn names(cost: &Cost) -> (String, String) {
    match cost.kind {
        _ if !cost.model.is_empty() => (cost.provider.clone(), cost.model.clone()),
        ItemKind::Tool | ItemKind::Model => (cost.upstream.to_string(), cost.item.clone()),
        kind => (cost.upstream.to_string(), request_type(kind).to_owned()),
    }
}
