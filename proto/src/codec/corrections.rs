//! Batches of corrections, and the opening balances of budgets.

use std::sync::Arc;

use only1mcp_domain::cost::{Adjustment, AdjustmentKind, ChargeChange, CorrectCosts, Correction, CostBasis};
use only1mcp_domain::ledger::{EarlierUsage, OpeningBalances, OpeningShare, Period};
use only1mcp_domain::money::PicoUsd;

use super::error::DecodeError;
use super::fields::message_list;
use super::messages::{codecs, messages, pairs};
use super::parts::{Decoded, enumeration, money, wire_enum, write_money};
use crate::{log, model};

wire_enum!(
    AdjustmentKind,
    log::AdjustmentKind,
    "AdjustmentKind",
    [Refund, Reprice, Restore, OpeningBalance, Reassign, FirstPrice]
);
wire_enum!(CostBasis, log::CostBasis, "CostBasis", [Reported, Estimated, Hold, Unpriced]);

impl From<&Adjustment> for log::Adjustment {
    fn from(of: &Adjustment) -> Self {
        Self {
            action: log::AdjustmentKind::from(of.action).into(),
            amount: write_money(of.amount.0),
            tokens: write_money(of.tokens),
            basis: log::CostBasis::from(of.basis).into(),
            adds_call: (of.calls != 0).then_some(of.calls > 0),
            lines: of.lines.iter().map(Into::into).collect(),
            discounts: of.discounts.iter().map(Into::into).collect(),
            provider: of.model.as_ref().map(|(provider, _)| provider.clone()),
            model: of.model.as_ref().map(|(_, model)| model.clone()),
            earlier_calls: of.earlier_calls,
            cost_center: of.owner.as_ref().map(|(cost_center, _)| cost_center.clone()),
            team: of.owner.as_ref().map(|(_, team)| team.clone()),
            parts: message_list::write(&of.parts),
        }
    }
}

impl TryFrom<log::Adjustment> for Adjustment {
    type Error = DecodeError;

    fn try_from(wire: log::Adjustment) -> Decoded<Self> {
        Ok(Self {
            action: enumeration::<log::AdjustmentKind, _>("Adjustment.action", wire.action)?,
            amount: PicoUsd(money("Adjustment.amount", &wire.amount)?),
            tokens: money("Adjustment.tokens", &wire.tokens)?,
            basis: enumeration::<log::CostBasis, _>("Adjustment.basis", wire.basis)?,
            calls: wire.adds_call.map_or(0, |adds| if adds { 1 } else { -1 }),
            lines: wire.lines.into_iter().map(TryInto::try_into).collect::<Decoded<_>>()?,
            discounts: message_list::read("Adjustment.discounts", wire.discounts)?,
            model: wire.provider.zip(wire.model),
            earlier_calls: wire.earlier_calls,
            owner: wire.cost_center.zip(wire.team),
            parts: message_list::read("Adjustment.parts", wire.parts)?,
        })
    }
}

codecs! {
    subject[] Arc<str> => String,
        |value| value.to_string(),
        |_, wire| Ok(wire.into());
}

pairs! {
    (Arc<str>, i128): log::OpeningBalance { subject: subject, amount: money }
}

messages! {
    ChargeChange <=> log::ChargeChange { charge: message, end as end_ms: number }
    Correction <=> log::Correction { record: message, adjustment: message, charges: message_list }
    CorrectCosts <=> log::CorrectCosts { tenant: text, if_revision, corrections: message_list, reason }
    EarlierUsage <=> model::EarlierUsage { through: number, balances_posted, is_counted }
        + period: Period { start as period_start_ms: number, end as period_end_ms: number }
    OpeningShare <=> log::OpeningShare { basis: enumeration, amount: money, calls }
    OpeningBalances <=> log::OpeningBalances {
        tenant: text, budget: text, earlier: message, balances: message_list, is_last, shares: message_list,
    }
}
