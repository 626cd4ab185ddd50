//! The costs of a month's calls by the groups that their callers had. They overlap, so they are not lines of a statement.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::groups::{CallGroups, GroupResolver};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::money::PicoUsd;
use only1mcp_totals::{Attribute, Breakdown, CostHistory, Dimension, Source, key_values};
use serde::{Deserialize, Serialize};

use crate::statement::is_default;
use crate::tally::Tally;
use crate::terms::Terms;

/// The groups that one statement lists.
const GROUPS_LISTED: usize = 20;
/// A group with a longer name is listed by its id, so that the lines keep most of a statement's bytes.
const NAME_BYTES: usize = 64;

/// A row of the cost report by group and call date, for a statement's month and cost center.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StatementGroup {
    /// Empty for callers without a group, or [`CallGroups::UNRECORDED`].
    pub id: String,
    /// Its name when the statement was issued, unless that is its id.
    #[serde(default, skip_serializing_if = "is_default")]
    pub name: String,
    pub cost_usd: String,
}

impl StatementGroup {
    /// Returns what documents call it. Their bytes depend on it.
    pub fn label(&self) -> &str {
        match self.id.as_str() {
            "" => "no group",
            CallGroups::UNRECORDED => "groups not recorded",
            id if self.name.is_empty() => id,
            _ => &self.name,
        }
    }
}

impl Tally {
    /// Adds the costliest groups of each cost center that has any. Below feature level 37, none has.
    pub async fn add_groups<S: Source>(
        tally: &mut Arc<Self>,
        history: &CostHistory<'_, S>,
        (state, tenant): (&State, &TenantId),
        terms: &Terms,
    ) -> Result<(), S::Error> {
        let ((from, to), resolver) = (terms.period(), GroupResolver::new(state, tenant));
        let by = [Dimension::Attribute(Attribute::CostCenter), Dimension::CallerGroup(&resolver)];
        let history = history.by_call_date(history.correction_days(from..to, to).await?);
        let report = history.breakdown(&Breakdown { from, to, by: &by, filter: &[], limit: None }).await?;
        let mut centers = BTreeMap::<String, Vec<StatementGroup>>::new();
        let rows = report.groups.list(usize::MAX, false)?.groups;
        for (key, sums) in rows.iter().filter(|(_, sums)| sums.cost != PicoUsd::ZERO) {
            let mut values = key_values(key, by.len()).map(str::to_owned);
            let [center, id] = std::array::from_fn(|_| values.next().unwrap_or_default());
            let listed = centers.entry(center).or_default();
            if listed.len() < GROUPS_LISTED {
                let name = state.group_label(tenant, &id).filter(|name| name.len() <= NAME_BYTES);
                let name = name.unwrap_or_default().to_owned();
                listed.push(StatementGroup { id, name, cost_usd: sums.cost.to_string() });
            }
        }
        centers
            .retain(|_, all| all.iter().any(|one| !["", CallGroups::UNRECORDED].contains(&one.id.as_str())));
        if !centers.is_empty() {
            Arc::make_mut(tally).groups = centers;
        }
        Ok(())
    }
}
