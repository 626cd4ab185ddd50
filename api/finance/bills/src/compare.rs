//! Matches the items of a bill with recorded models, and compares their amounts.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::money::{Exact, Overflow, PicoUsd};

use crate::bill::{Bill, times};
use crate::item::Role;
use crate::names::Models;

/// The row of the web searches of all models, if the bill lists them apart.
const SEARCHES: &str = "web_search";
const CENT: u128 = 10_000_000_000;

/// What the cost records say about one model. There may be several for a model, such as one for each tenant.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Recorded {
    pub model: String,
    /// Other names of it, which responses gave.
    pub answered_models: Vec<String>,
    pub calls: u64,
    pub unpriced_calls: u64,
    pub estimated_calls: u64,
    /// `None` if nothing had a price.
    pub cost: Option<PicoUsd>,
    /// The part of `cost` that is for web searches.
    pub search_cost: PicoUsd,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Status {
    #[default]
    Matches,
    Differs,
    /// The amounts differ or cannot be compared, and some usage had no price.
    Unpriced,
    NotRecorded,
    NotBilled,
}

impl Status {
    pub fn name(self) -> &'static str {
        match self {
            Self::Matches => "matches",
            Self::Differs => "differs",
            Self::Unpriced => "unpriced",
            Self::NotRecorded => "not_recorded",
            Self::NotBilled => "not_billed",
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Row {
    pub model: String,
    /// The names on the bill.
    pub billed_as: Vec<String>,
    pub billed: Option<PicoUsd>,
    pub recorded: Option<PicoUsd>,
    /// Billed less recorded; `None` if the recorded calls had no price.
    pub difference: Option<PicoUsd>,
    pub calls: u64,
    pub unpriced_calls: u64,
    pub estimated_calls: u64,
    pub status: Status,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Comparison {
    /// By model.
    pub rows: Vec<Row>,
    pub billed: PicoUsd,
    pub recorded: PicoUsd,
    pub difference: PicoUsd,
    /// Taxes and the other services of a cloud, by name. They are not part of `billed`.
    pub left_out: BTreeMap<String, PicoUsd>,
    /// The names of the rows that were taken for totals, because they equal the sum of others.
    pub totals: BTreeSet<String>,
}

/// `mapped`: names on the bill, each with its model.
pub fn compare(
    bill: &Bill,
    recorded: &[Recorded],
    provider: &str,
    mapped: &[(String, String)],
    tolerance_percent: Exact,
) -> Result<Comparison, Overflow> {
    let (mut rows, mut all) = (BTreeMap::<&str, Row>::new(), Comparison::default());
    let add = |sum: Option<PicoUsd>, more: PicoUsd| sum.unwrap_or_default().checked_add(more).map(Some);
    let models = Models::new(recorded, provider, mapped);
    let (items, derived): (Vec<_>, Vec<_>) = bill
        .items
        .iter()
        .map(|(item, amount)| (item, amount, if item.is_search() { Some(SEARCHES) } else { models.of(item) }))
        .partition(|(item, _, model)| item.role == Role::Charge || model.is_some());
    for (item, amount, _) in derived {
        if item.role == Role::Total {
            all.totals.extend(item.names.first().cloned());
        } else {
            let sum =
                all.left_out.entry(item.names.first().map_or("Tax", String::as_str).to_owned()).or_default();
            *sum = sum.checked_add(*amount)?;
        }
    }
    // A service is compared as a whole if it has a recorded item, and the bill if nothing else would be left.
    let compared = items
        .iter()
        .filter(|(item, _, model)| !item.is_tax && (model.is_some() || item.other_service.is_none()));
    let services: BTreeSet<_> = compared.map(|(item, ..)| item.other_service.as_deref()).collect();
    for (item, amount, model) in items {
        let other = item.other_service.as_deref().filter(|name| !services.contains(&Some(name)));
        if let Some(name) = item.is_tax.then_some("Tax").or(other).filter(|_| !services.is_empty()) {
            let sum = all.left_out.entry(name.to_owned()).or_default();
            *sum = sum.checked_add(*amount)?;
            continue;
        }
        let row = rows.entry(model.unwrap_or(item.name())).or_default();
        if row.billed_as.last().is_none_or(|last| last != item.name()) {
            row.billed_as.push(item.name().to_owned());
        }
        (row.billed, all.billed) = (add(row.billed, *amount)?, all.billed.checked_add(*amount)?);
    }
    for one in recorded {
        let mut cost = one.cost;
        if let Some((row, cost)) =
            rows.get_mut(SEARCHES).zip(cost.as_mut()).filter(|_| one.search_cost != PicoUsd::ZERO)
        {
            (row.recorded, all.recorded) =
                (add(row.recorded, one.search_cost)?, all.recorded.checked_add(one.search_cost)?);
            *cost = cost.checked_sub(one.search_cost)?;
        }
        // Calls that asked for an alias are billed under the name of the model that answered.
        let answered = one.answered_models.iter().filter_map(|name| models.named(name));
        let mut names = std::iter::once(one.model.as_str()).chain(answered);
        let billed = names.find(|name| rows.get(name).is_some_and(|row| row.billed.is_some()));
        let row = rows.entry(billed.unwrap_or(&one.model)).or_default();
        row.calls = row.calls.saturating_add(one.calls);
        row.unpriced_calls = row.unpriced_calls.saturating_add(one.unpriced_calls);
        row.estimated_calls = row.estimated_calls.saturating_add(one.estimated_calls);
        if let Some(cost) = cost {
            (row.recorded, all.recorded) = (add(row.recorded, cost)?, all.recorded.checked_add(cost)?);
        }
    }
    for (model, mut row) in rows {
        model.clone_into(&mut row.model);
        judge(&mut row, tolerance_percent)?;
        all.rows.push(row);
    }
    all.difference = all.billed.checked_sub(all.recorded)?;
    Ok(all)
}

fn judge(row: &mut Row, tolerance_percent: Exact) -> Result<(), Overflow> {
    let billed = row.billed.unwrap_or_default();
    let difference = billed.checked_sub(row.recorded.unwrap_or_default())?;
    let tolerated = times(billed.0, tolerance_percent, 2).ok_or(Overflow)?.unsigned_abs().max(CENT - 1);
    row.difference = (row.recorded.is_some() || row.calls == 0).then_some(difference);
    row.status = match row.difference {
        Some(difference) if difference.0.unsigned_abs() <= tolerated => Status::Matches,
        _ if row.unpriced_calls > 0 => Status::Unpriced,
        _ if row.recorded.is_none() => Status::NotRecorded,
        _ if row.billed.is_none() => Status::NotBilled,
        _ => Status::Differs,
    };
    Ok(())
}
