//! Arranges listed runs as trees, and words what a run has used.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use clap::Subcommand;
use only1mcp_text::time::time_text;
use rust_decimal::Decimal;
use serde_json::{Value, json};

use super::fields::{field, items, number, text};
use crate::output::{Column, Printer};
use crate::{Caller, Failure};

#[derive(Subcommand, Debug)]
pub enum Command {
    /// List your running and recently ended runs. The figures of a run include the runs nested in it.
    List,
    /// Stop a run and the runs nested in it. Their calls are refused, and their processes keep running.
    Stop {
        /// The id of the run.
        id: String,
    },
}

pub const RUN_COLUMNS: [Column<'static>; 9] = [
    ("ID", "id"),
    ("NAME", "name"),
    ("PRINCIPAL", "principal"),
    ("STATUS", "status"),
    ("SPEND", "spend"),
    ("MODEL CALLS", "model_calls"),
    ("TOOL CALLS", "tool_calls"),
    ("REFUSED", "refusals"),
    ("EXPIRES", "expires_at"),
];

/// A listed run. Its usage includes its descendants.
pub struct RunRow {
    /// How many of its ancestors are in the list.
    pub depth: usize,
    pub id: String,
    parent: String,
    pub name: String,
    pub principal: String,
    /// `running`, `ended` or `expired`.
    pub status: &'static str,
    cost: Decimal,
    budget: Option<Decimal>,
    pub model_calls: u64,
    pub tool_calls: u64,
    pub refusals: u64,
    open_calls: u64,
    unpriced_calls: u64,
    pub created_at_ms: u64,
    pub expires_at_ms: Option<u64>,
    pub ended_at_ms: Option<u64>,
}

pub(super) fn run(caller: &Caller, printer: &Printer, command: Option<Command>) -> anyhow::Result<()> {
    let rows = run_tree(&caller.call("SelfService/ListOwnKeys", &json!({"runs": true}))?);
    let Some(Command::Stop { id }) = command else {
        return printer.list(&RUN_COLUMNS, rows.iter().map(|row| row.to_json(printer.is_table())).collect());
    };
    if !rows.iter().any(|row| row.id == id) {
        // The id is not repeated, because it may be a credential that was given by mistake.
        Err(Failure::new("NOT_FOUND", "you have no run with this id: see `only1 runs`"))?;
    }
    caller.call("Principals/RevokeKey", &json!({"keyId": id}))?;
    printer.done(&format!("run {id} is stopped"), &json!({"id": id}))
}

impl RunRow {
    fn of(record: &Value) -> Option<Self> {
        let (key, run) = (field(record, "key"), record.pointer("/key/selfService/run")?);
        let count = |name: &str| number(field(run, "usage"), name).unwrap_or_default();
        Some(Self {
            depth: 0,
            id: text(key, "id").to_owned(),
            parent: items(run, "ancestors").last()?.as_str()?.to_owned(),
            name: text(key, "label").to_owned(),
            principal: text(key, "principal").to_owned(),
            status: match text(record, "status") {
                "revoked" => "ended",
                "expired" => "expired",
                _ => "running",
            },
            cost: text(run, "usage/costUsd").parse().unwrap_or_default(),
            budget: text(run, "budgetUsd").parse().ok(),
            model_calls: count("modelCalls"),
            tool_calls: count("toolCalls"),
            refusals: count("refusals"),
            open_calls: count("pricedCalls").saturating_sub(count("settledCalls")),
            unpriced_calls: count("unpricedCalls"),
            created_at_ms: number(key, "createdAtMs")?,
            expires_at_ms: number(key, "expiresAtMs"),
            ended_at_ms: number(key, "revokedAtMs"),
        })
    }

    pub fn is_running(&self) -> bool {
        self.status == "running"
    }

    pub fn spend(&self) -> String {
        spend_text(self.cost, self.budget, self.unpriced_calls > 0)
    }

    pub fn to_json(&self, is_indented: bool) -> Value {
        let levels = self.depth.checked_sub(1).filter(|_| is_indented);
        let indent = levels.map(|levels| format!("{}└ ", "· ".repeat(levels))).unwrap_or_default();
        json!({
            "id": format!("{indent}{}", self.id),
            "parent": self.parent,
            "name": self.name,
            "principal": self.principal,
            "status": self.status,
            "spend": self.spend(),
            "cost_usd": self.cost.to_string(),
            "budget_usd": self.budget.map(|budget| budget.to_string()),
            "model_calls": self.model_calls,
            "tool_calls": self.tool_calls,
            "refusals": self.refusals,
            "open_calls": self.open_calls,
            "unpriced_calls": self.unpriced_calls,
            "created_at": time_text(self.created_at_ms),
            "expires_at": self.expires_at_ms.map(time_text),
            "ended_at": self.ended_at_ms.map(time_text),
        })
    }
}

/// Returns each run of a list of keys before its descendants. Running ones come first, and among them the newest.
pub fn run_tree(response: &Value) -> Vec<RunRow> {
    let mut rows: Vec<RunRow> = items(response, "records").iter().filter_map(RunRow::of).collect();
    rows.sort_by_key(|row| Reverse((!row.is_running(), Reverse(row.created_at_ms))));
    let listed: BTreeSet<String> = rows.iter().map(|row| row.id.clone()).collect();
    let (nested, mut open): (Vec<_>, Vec<_>) = rows.into_iter().partition(|row| listed.contains(&row.parent));
    let mut children: BTreeMap<String, Vec<RunRow>> = BTreeMap::new();
    nested.into_iter().for_each(|row| children.entry(row.parent.clone()).or_default().push(row));
    let mut ordered = Vec::new();
    while let Some(row) = open.pop() {
        let below = children.remove(&row.id).into_iter().flatten();
        open.extend(below.map(|child| RunRow { depth: row.depth + 1, ..child }));
        ordered.push(row);
    }
    ordered
}

/// Returns a text such as `3.12 of 5.00 USD`. `is_partial`: the cost leaves out some calls.
pub fn spend_text(cost: Decimal, budget: Option<Decimal>, is_partial: bool) -> String {
    let of = budget.map(|budget| format!(" of {}", usd(budget))).unwrap_or_default();
    format!("{}{}{of} USD", if is_partial { "at least " } else { "" }, usd(cost))
}

/// Shows cents, and more places for an amount that they would hide.
fn usd(amount: Decimal) -> String {
    let mut rounded = amount.round_dp(if amount >= Decimal::new(10, 2) { 2 } else { 6 }).normalize();
    rounded.rescale(rounded.scale().max(2));
    rounded.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_amounts_are_not_shown_as_zero() {
        let text = |cost: &str, budget: &str| spend_text(cost.parse().unwrap(), budget.parse().ok(), false);
        assert_eq!(text("3.1234", "5"), "3.12 of 5.00 USD");
        assert_eq!(text("0.0003", "0.01"), "0.0003 of 0.01 USD");
        assert_eq!(text("0", ""), "0.00 USD");
    }
}
