//! The columns of `cost_records`.
//! Source: specification, "Cost Tracking & Chargeback", `CostRecord`.

use only1mcp_domain::cost::{Cost, CostBasis, CostPosition, CostRecord};
use only1mcp_domain::groups::{CallGroups, GroupResolver};
use only1mcp_domain::model::Permission;
use only1mcp_domain::money::{Overflow, PicoUsd};
use only1mcp_domain::price::{CostClass, Meter};
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_totals::{Posting, request_type, session_key};

use crate::calls::user_id;
use crate::schema::{Row as _, Table, columns};
use crate::value::Value;

pub static COST_RECORDS: Table = Table {
    name: "cost_records",
    description: "One row per cost record. A correction has the change in cost, and the attributes of what it corrects. \
                  With only CostViewOwn, it holds your own calls.",
    permissions: &[Permission::CostView],
    columns: CostRow::COLUMNS,
    restricted: &[],
    view: None,
};

/// The positions of the columns that are stored in a form of their own.
pub(super) const ID: usize = 0;
pub(super) const TIME: usize = 1;
pub(super) const CALL_ID: usize = 25;

/// Formats the id of the record at a position: `TIME-INDEX`, and `-PART` if one event made several records.
pub fn record_id(CostPosition { at, index, part }: CostPosition) -> String {
    if part == 0 { format!("{}-{index}", at.0) } else { format!("{}-{index}-{part}", at.0) }
}

/// Returns the first day of the UTC month, in days since the Unix epoch.
fn month_start_day(at: TimestampMs) -> u64 {
    // Years begin in March here, so leap days come last. The calendar repeats every 146,097 days.
    let day = at.0 / DAY_MS;
    let in_cycle = (day + 719_468) % 146_097;
    let years = (in_cycle - in_cycle / 1_460 + in_cycle / 36_524 - in_cycle / 146_096) / 365;
    let in_year = in_cycle - (365 * years + years / 4 - years / 100);
    day - (5 * in_year + 2) % 153 / 5
}

pub(super) struct CostRow {
    record: CostRecord,
    /// The cost of the corrected record.
    original: Option<Box<Cost>>,
    basis: CostBasis,
    net_calls: i128,
    tokens: Vec<(Meter, i128)>,
    call_time: TimestampMs,
    total: PicoUsd,
    token: PicoUsd,
    compute: PicoUsd,
    storage: PicoUsd,
    network: PicoUsd,
}

impl CostRow {
    pub(super) fn new(record: CostRecord, original: Option<CostRecord>) -> Result<Self, Overflow> {
        let posting = Posting { record: &record, original: original.as_ref() };
        let part = |class| posting.part(|meter| meter.class() == class);
        let corrects_other_month =
            record.corrects.is_some_and(|of| month_start_day(of.at) != month_start_day(record.log_time));
        Ok(Self {
            basis: posting.basis(),
            net_calls: if corrects_other_month && !posting.is_move() { 0 } else { posting.calls().into() },
            tokens: posting.units().filter(|(meter, _)| meter.is_token()).collect(),
            call_time: posting.call_time(),
            total: record.amount()?,
            token: part(CostClass::Token)?,
            compute: part(CostClass::Compute)?,
            storage: part(CostClass::Storage)?,
            network: part(CostClass::Network)?,
            original: original.and_then(|original| original.cost),
            record,
        })
    }

    /// Returns the cost of the call that the record is about.
    fn call(&self) -> Option<&Cost> {
        self.original.as_deref().or(self.record.cost.as_deref())
    }

    fn units(&self, counts: impl Fn(Meter) -> bool) -> Value<'static> {
        Value::Number(self.tokens.iter().filter(|(meter, _)| counts(*meter)).map(|(_, units)| units).sum())
    }

    fn is_unpriced(&self) -> bool {
        let mut lines = self.record.cost.iter().flat_map(|cost| &cost.lines);
        lines.any(|line| line.price.is_none() && line.units > 0)
    }
}

/// Returns the values of a record's row, in the order of the columns. `original` is the record that it corrects.
pub fn cost_row(
    record: CostRecord,
    original: Option<CostRecord>,
    resolver: &GroupResolver,
) -> Result<Vec<Value<'static>>, Overflow> {
    let row = CostRow::new(record, original)?;
    let owned = |name: &str, value| match value {
        Value::Null => Value::Null,
        Value::Text(text) if name == "groups" => resolve_groups(&text, resolver).into(),
        Value::Text(text) => String::from(text).into(),
        Value::Number(number) => Value::Number(number),
    };
    Ok(CostRow::COLUMNS
        .iter()
        .zip(CostRow::GETTERS)
        .map(|(column, get)| owned(column.name, get(&row)))
        .collect())
}

/// Returns the stored form of the column `groups`: the record's words as a JSON array. None needs an escape.
fn groups(cost: &Cost) -> String {
    match CallGroups::text(cost.groups.as_ref()) {
        "" => "[]".to_owned(),
        words => format!("[\"{}\"]", words.replace(' ', "\",\"")),
    }
}

/// Returns what a reader gets for a stored value of the column `groups`.
pub fn resolve_groups(stored: &str, resolver: &GroupResolver) -> String {
    let words = stored.replace(['[', ']', '"', ','], " ");
    resolver.ids(&words).into_iter().collect::<serde_json::Value>().to_string()
}

fn tags(cost: &Cost) -> Value<'_> {
    if cost.tags.is_empty() { "{}".into() } else { Value::object(&cost.tags) }
}

columns! { row: CostRow;
    id: Text, "The record, as `ctl cost correct` names it." => record_id(CostPosition::of(&row.record));
    timestamp: Timestamp, "When the cost was posted." => row.record.log_time;
    tenant_id: Text, "The tenant that pays." => row.record.tenant.as_str();
    user_id: Text, "The caller; TENANT/PRINCIPAL for one of another tenant." => row.call().map(|cost| {
        user_id(row.record.tenant.as_str(), cost.caller_tenant.as_str(), cost.principal.as_str())
    });
    project_id: Text, "The project that the caller named."
        => row.call().and_then(|cost| cost.project.as_ref()).map(|project| project.as_str());
    cost_center: Text, "The cost center at the time of the call." => row.call().map(|cost| cost.cost_center.as_str());
    team: Text, "The team at the time of the call." => row.call().map(|cost| cost.team.as_str());
    tags: Json, "The call's tags, as an object of strings." => row.call().map(tags);
    request_type: Text, "tool, prompt, resource or model." => row.call().map(|cost| request_type(cost.kind));
    backend_server: Text, "The upstream." => row.call().map(|cost| cost.upstream.as_str());
    tool_name: Text, "The tool, prompt, resource or model." => row.call().map(|cost| cost.item.as_str());
    input_tokens: Bigint, "Input tokens, including cached ones." => row.units(Meter::is_input);
    output_tokens: Bigint, "Output tokens, including reasoning."
        => row.units(|meter| meter.is_token() && !meter.is_input());
    cached_tokens: Bigint, "Input tokens that were read from a cache." => row.units(|meter| meter == Meter::CacheRead);
    total_tokens: Bigint, "Input and output tokens." => row.units(Meter::is_token);
    token_cost: Numeric, "USD for tokens." => row.token;
    compute_cost: Numeric, "USD for calls and their duration." => row.compute;
    storage_cost: Numeric, "USD for stored bytes." => row.storage;
    network_cost: Numeric, "USD for transferred bytes." => row.network;
    total_cost: Numeric, "USD. For a call and its corrections, the sum of the four columns before." => row.total;
    model_provider: Text, "The provider that the metering names." => row.call().map(|cost| cost.provider.as_str());
    model_name: Text, "The model that the metering names." => row.call().map(|cost| cost.model.as_str());
    model_version: Text, "The model that the response names." => row.call().map(|cost| cost.model_answered.as_str());
    kind: Text, "call, correction, unattributed_restart, node_removed or force_closed." => row.record.kind.text();
    unpriced: Boolean, "True if some usage had no price, so the cost is incomplete." => row.is_unpriced();
    call_id: Text, "The call." => row.record.call.as_ref().map(|call| call.to_hex());
    corrects: Text, "The id of the record that a correction refunds." => row.record.corrects.map(record_id);
    cost_basis: Text, "What the cost rests on: reported, estimated, hold or unpriced." => row.basis.code();
    net_calls: Bigint, "1 if the record charges a call under its cost_basis, -1 if it takes one back whole, else 0. \
                        A refund or repricing of a call in another UTC month has 0."
        => Value::Number(row.net_calls);
    agent_id: Text, "The agent that acted for the caller."
        => row.call().and_then(|cost| cost.agent.as_ref()).map(|agent| agent.as_str());
    agent_session: Text, "The agent session, as USER_ID/ID."
        => row.call().map(|cost| session_key(&row.record.tenant, cost));
    service_tier: Text, "The tier in which a model provider served the call."
        => row.call().map(|cost| cost.service.tier.as_str());
    speed: Text, "The speed at which it served the call." => row.call().map(|cost| cost.service.speed.as_str());
    geography: Text, "Where it served the call." => row.call().map(|cost| cost.service.geography.as_str());
    call_time: Timestamp, "When the call was posted. For a correction, the timestamp of the record that it corrects."
        => row.call_time;
    correction: Text, "For a correction: refund, reprice, reassign, restore, first_price or opening_balance." => row.record.correction();
    run_id: Text, "The outermost run that the call counts against."
        => row.call().and_then(|cost| cost.runs.first()).map(|run| run.as_str());
    run_chain: Text, "The ids of all its runs, outermost first, joined by /."
        => row.call().map(|cost| only1mcp_domain::model::run_chain(&cost.runs));
    groups: Json, "The ids of the groups that the caller had at the call, as an array. ? stands for groups that were not recorded."
        => row.call().map(groups);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_those_of_their_columns() {
        assert_eq!(
            [ID, TIME, CALL_ID].map(|position| COST_RECORDS.columns[position].name),
            ["id", "timestamp", "call_id"]
        );
    }
}
