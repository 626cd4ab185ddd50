//! Arranges listed runs as trees, and words what a run has used.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::model::Run;
use only1mcp_domain::money::PicoUsd;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::ApiKeyInfo;

/// A listed run. Its usage includes its descendants.
pub struct RunRow {
    /// How many of its ancestors are in the list.
    pub depth: usize,
    pub key: ApiKeyInfo,
    pub run: Run,
    /// `running`, `ended` or `expired`.
    pub status: &'static str,
}

impl RunRow {
    fn of(record: pb::KeyRecord) -> Option<Self> {
        let key = record.key?;
        let run = Run::try_from(*key.self_service.clone()?.run?).ok()?;
        let status = match record.status.as_str() {
            "revoked" => "ended",
            "expired" => "expired",
            _ => "running",
        };
        Some(Self { depth: 0, key, run, status })
    }

    pub fn is_running(&self) -> bool {
        self.status == "running"
    }

    pub fn parent(&self) -> &str {
        self.run.ancestors.last().map_or("", |id| id.as_str())
    }

    pub fn spend(&self) -> String {
        spend_text(
            self.run.usage.cost(),
            self.run.budget_pico_usd.map(PicoUsd),
            self.run.usage.unpriced_calls > 0,
        )
    }
}

/// Returns each run before its descendants. Running ones come first, and among them the newest.
pub fn tree(records: Vec<pb::KeyRecord>) -> Vec<RunRow> {
    let mut rows: Vec<RunRow> = records.into_iter().filter_map(RunRow::of).collect();
    rows.sort_by_key(|row| Reverse((!row.is_running(), Reverse(row.key.created_at_ms))));
    let listed: BTreeSet<String> = rows.iter().map(|row| row.key.id.clone()).collect();
    let (nested, mut open): (Vec<_>, Vec<_>) =
        rows.into_iter().partition(|row| listed.contains(row.parent()));
    let mut children: BTreeMap<String, Vec<RunRow>> = BTreeMap::new();
    nested.into_iter().for_each(|row| children.entry(row.parent().to_owned()).or_default().push(row));
    let mut ordered = Vec::new();
    while let Some(row) = open.pop() {
        let below = children.remove(&row.key.id).into_iter().flatten();
        open.extend(below.map(|child| RunRow { depth: row.depth + 1, ..child }));
        ordered.push(row);
    }
    ordered
}

/// Returns a text such as `3.12 of 5.00 USD`. `is_partial`: the cost leaves out some calls.
pub fn spend_text(cost: PicoUsd, budget: Option<PicoUsd>, is_partial: bool) -> String {
    let of = budget.map(|budget| format!(" of {}", usd(budget))).unwrap_or_default();
    format!("{}{}{of} USD", if is_partial { "at least " } else { "" }, usd(cost))
}

/// Shows cents, and more places for an amount that they would hide.
fn usd(amount: PicoUsd) -> String {
    const TEN_CENTS: i128 = 100_000_000_000;
    if amount.0 >= TEN_CENTS {
        return amount.rounded(2);
    }
    let text = amount.rounded(6);
    let (cents, rest) = text.split_at(text.len().saturating_sub(4));
    format!("{cents}{}", rest.trim_end_matches('0'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_amounts_are_not_shown_as_zero() {
        let text = |cost, budget: &str| {
            spend_text(PicoUsd::parse(cost).unwrap(), PicoUsd::parse(budget).ok(), false)
        };
        assert_eq!(text("3.1234", "5"), "3.12 of 5.00 USD");
        assert_eq!(text("0.0003", "0.01"), "0.0003 of 0.01 USD");
        assert_eq!(text("0", ""), "0.00 USD");
    }
}
