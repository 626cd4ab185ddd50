//! Adds up cost records by the names under which a provider bills them.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::cost::{Cost, CostKind};
use only1mcp_domain::limits;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{BasisSums, Billed, CostHistory, Source, request_type};

use crate::error::ChargebackError;
use crate::usage::{Progress, Reading, Usage, each_billed};

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ModelUsage {
    /// Names of the model that responses gave, such as one with the date of its version.
    pub answered_models: BTreeSet<String>,
    pub usage: Usage,
    /// Includes corrections.
    pub cost: PicoUsd,
    pub shares: BasisSums,
}

/// Returns the usage of `period` by provider and model. Calls without a metering count by upstream and tool, and amounts
/// without a call under empty names. Past the bound on groups, further models count under an empty name.
pub async fn usage_by_model<S: Source<Error: From<ChargebackError>>>(
    history: &CostHistory<'_, S>,
    period: (TimestampMs, TimestampMs),
    progress: Progress<'_>,
) -> Result<BTreeMap<(String, String), ModelUsage>, S::Error> {
    let mut models: BTreeMap<(String, String), ModelUsage> = BTreeMap::new();
    each_billed(history, (period.0, period.1, Reading::Records), progress, |billed, amount| {
        let Billed::Record(posting) = billed else { return Ok(()) };
        let (record, cost) = (posting.record, posting.call());
        let mut key = cost.map(names).unwrap_or_default();
        if models.len() >= limits::REPORT_GROUPS_HELD_MAX && !models.contains_key(&key) {
            key.1.clear();
        }
        let model = models.entry(key).or_default();
        model.cost = model.cost.checked_add(amount)?;
        model.shares.add(&BasisSums::of(posting, amount, period.0))?;
        if record.kind == CostKind::Call {
            model.usage.add(Usage::with_basis(cost, posting.basis(), true));
        } else if record.corrects.is_some_and(|corrected| corrected.at >= period.0) {
            model.usage.correct(posting, true);
        }
        if let Some(answered) = cost.map(|cost| &cost.model_answered).filter(|name| !name.is_empty())
            && model.answered_models.len() < limits::LIST_MAX
        {
            model.answered_models.insert(answered.clone());
        }
        Ok(())
    })
    .await?;
    Ok(models)
}

fn names(cost: &Cost) -> (String, String) {
    match cost.kind {
        _ if !cost.model.is_empty() => (cost.provider.clone(), cost.model.clone()),
        ItemKind::Tool | ItemKind::Model => (cost.upstream.to_string(), cost.item.clone()),
        kind => (cost.upstream.to_string(), request_type(kind).to_owned()),
    }
}
