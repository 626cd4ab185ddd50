//! Matches the items of a bill with recorded models, and compares their amounts.

use std::collections::BTreeMap;

use only1mcp_domain::money::{Exact, Overflow, PicoUsd};

use crate::bill::{Bill, times};
use crate::table::key;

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
    let models = models_by_name(recorded, provider, mapped);
    for (name, amount) in &bill.items {
        let model = readings(name).into_iter().find_map(|reading| models.get(&normalized(reading)).copied());
        let row = rows.entry(model.unwrap_or(name)).or_default();
        row.billed_as.push(name.clone());
        (row.billed, all.billed) = (add(row.billed, *amount)?, all.billed.checked_add(*amount)?);
    }
    for one in recorded {
        // Calls that asked for an alias are billed under the name of the model that answered.
        let answered = one.answered_models.iter().filter_map(|name| models.get(&normalized(name)).copied());
        let mut names = std::iter::once(one.model.as_str()).chain(answered);
        let billed = names.find(|name| rows.get(name).is_some_and(|row| row.billed.is_some()));
        let row = rows.entry(billed.unwrap_or(&one.model)).or_default();
        row.calls = row.calls.saturating_add(one.calls);
        row.unpriced_calls = row.unpriced_calls.saturating_add(one.unpriced_calls);
        row.estimated_calls = row.estimated_calls.saturating_add(one.estimated_calls);
        if let Some(cost) = one.cost {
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

/// Ignores case and the kind of separator, so that `Big Model 4.1` is `big-model-4-1`, but not `big-model-41`.
fn normalized(name: &str) -> String {
    let words = name.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
    words.map(key).collect::<Vec<_>>().join("-")
}

/// Returns the model that each name stands for. Of several, the last to be added here counts.
fn models_by_name<'a>(
    recorded: &'a [Recorded],
    provider: &str,
    mapped: &'a [(String, String)],
) -> BTreeMap<String, &'a str> {
    let mut models = BTreeMap::new();
    for one in recorded {
        let tool = one.model.split_once("__").map(|(_, tool)| tool);
        let aliases = one.answered_models.iter().map(String::as_str).chain([undated(&one.model)]).chain(tool);
        models.extend(aliases.map(|name| (normalized(name), one.model.as_str())));
    }
    for one in recorded {
        let names = [format!("{provider}/{}", one.model), one.model.clone()];
        models.extend(names.map(|name| (normalized(&name), one.model.as_str())));
    }
    for (name, model) in mapped {
        let known = models.get(&normalized(model)).copied();
        models.insert(normalized(name), known.unwrap_or(model));
    }
    models
}

/// Returns what may be the model in a bill's name, the most exact first: `big-2026-08-06, input` is also `big`.
fn readings(name: &str) -> [&str; 3] {
    let model = [",", " (", " - "]
        .iter()
        .filter_map(|separator| name.split(*separator).next())
        .min_by_key(|part| part.len());
    let model = model.unwrap_or(name).trim();
    [name, model, undated(model)]
}

/// Removes the date of a model's version from the end of its name.
fn undated(name: &str) -> &str {
    let without = |pattern: &str| {
        let (model, end) = name.split_at_checked(name.len().checked_sub(pattern.len())?)?;
        let fits = |(c, wanted): (char, char)| if wanted == 'N' { c.is_ascii_digit() } else { c == wanted };
        end.chars().zip(pattern.chars()).all(fits).then_some(model)
    };
    ["-20NN-NN-NN", "-20NNNNNN", "@20NNNNNN"].into_iter().find_map(without).unwrap_or(name)
}
