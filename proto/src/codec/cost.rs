//! Costs of calls, cost records, corrections, and the usage of a month that prices and discounts depend on.

use only1mcp_domain::activity::{ModelReport, PromptSize};
use only1mcp_domain::command::CorrectCost;
use only1mcp_domain::cost::{
    Cost, CostCharge, CostKind, CostOwner, CostPosition, CostRecord, PricedLine, RequestParts,
};
use only1mcp_domain::ids::DiscountId;
use only1mcp_domain::ledger::AccountKey;
use only1mcp_domain::price::{Amounts, Exchange, ServiceMode};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;

use super::messages::{messages, pairs};
use super::model::price::{boxed, read_amounts, write_amounts};
use super::parts::{Decoded, text, wire_enum};
use crate::log;

wire_enum!(
    CostKind,
    log::CostKind,
    "CostKind",
    [Call, UnattributedRestart, NodeRemoved, ForceClosed, Correction]
);

pairs! {
    (DiscountId, u64): log::TakenDiscount { id: text, version: identity }
    (AccountKey, i128): log::CorrectedCharge { account: message, amount: money }
}

messages! {
    Cost <=> log::Cost {
        groups: optional_parsed,
        caller_tenant: text, principal: text, project: optional_text, cost_center, team, agent: optional_text,
        agent_session, kind: enumeration, item, upstream: text, provider, model, model_answered,
        metering: optional_text, lines: message_list, discounts: message_list, held: usd, at_hold, estimated,
        delivered, composite, budget_models, month as month_ms: number, tags, key: optional_text,
        runs: text_list,
    } + service: ServiceMode { tier as service_tier, speed, geography }
        + parts: RequestParts { provider_tools, iterations: message_list }
    CostOwner <=> log::CostOwner {
        cost_center, team, key: optional_text, runs: text_list, declared_agent: optional_text, groups: optional_parsed,
        implied_project: optional_text,
    }
    ModelReport <=> log::ModelReport { prompt: optional_message, unknown_fields }
    PromptSize <=> log::PromptSize { id: raw, tokens, cached_until as cached_until_ms: number }
    PricedLine <=> log::PricedLine {
        meter: enumeration, units, price: optional_text, price_version, exchange_version, pico_usd as amount: usd,
        exchange: optional_message,
    }
    Exchange <=> log::Exchange { currency: text, usd_per_unit: text }
    CostCharge <=> log::CostCharge { account: message, measure: enumeration_or_zero, amount: money }
    CostPosition <=> log::CorrectedRecord { at as log_time_ms: number, index as audit_index: number, part }
    CostRecord <=> log::CostRecord {
        tenant: text, log_time as log_time_ms: number, audit_index: number, part, kind: enumeration, node: number,
        call: optional_raw, observed_at as observed_at_ms: number, cost: optional_box, charges: message_list,
        adjustment: optional_box, corrects: optional_message,
    }
    CorrectCost <=> log::CorrectCost { tenant: text, record: message, charges: message_list, reason }
}

impl From<&Amounts> for log::Iteration {
    fn from(used: &Amounts) -> Self {
        Self { used: write_amounts(used) }
    }
}

impl TryFrom<log::Iteration> for Amounts {
    type Error = super::DecodeError;

    fn try_from(wire: log::Iteration) -> Decoded<Self> {
        read_amounts("Iteration.used", &wire.used)
    }
}

pub(super) fn write_month(
    tenant: String,
    month: TimestampMs,
    scope: String,
    used: &Amounts,
) -> log::MonthUsageRow {
    log::MonthUsageRow { tenant, month_ms: month.0, scope, used: write_amounts(used) }
}

pub(super) fn read_month(wire: &log::MonthUsageRow) -> Decoded<RowValue> {
    Ok(RowValue::MonthUsage {
        tenant: text("MonthUsageRow.tenant", &wire.tenant)?,
        month: TimestampMs(wire.month_ms),
        scope: wire.scope.clone(),
        used: read_amounts("MonthUsageRow.used", &wire.used)?,
    })
}

pub(super) fn read_raised(wire: &log::RaisedRow) -> Decoded<RowValue> {
    Ok(RowValue::Raised {
        tenant: text("RaisedRow.tenant", &wire.tenant)?,
        metering: text("RaisedRow.metering", &wire.metering)?,
        bounds: read_amounts("RaisedRow.bounds", &wire.bounds)?,
    })
}

pub(super) fn read_record(wire: log::CostRecord) -> Decoded<RowValue> {
    boxed("Row.cost", Some(wire)).map(RowValue::Cost)
}
