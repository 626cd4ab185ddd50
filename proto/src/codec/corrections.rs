//! Batches of corrections, and the opening balances of budgets.

use only1mcp_domain::cost::{Adjustment, AdjustmentKind, ChargeChange, CorrectCosts, Correction, CostBasis};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::ledger::{EarlierUsage, OpeningBalances, OpeningShare, Period};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::TimestampMs;

use super::cost::{read_discounts, read_place, write_discounts, write_place};
use super::error::DecodeError;
use super::parts::{Decoded, Text as _, enumeration, money, record, required, text, wire_enum, write_money};
use crate::{log, model};

wire_enum!(AdjustmentKind, log::AdjustmentKind, "AdjustmentKind", [Refund, Reprice, Restore, OpeningBalance]);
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
            discounts: write_discounts(&of.discounts),
            provider: of.model.as_ref().map(|(provider, _)| provider.clone()),
            model: of.model.as_ref().map(|(_, model)| model.clone()),
            earlier_calls: of.earlier_calls,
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
            discounts: read_discounts(&wire.discounts)?,
            model: wire.provider.zip(wire.model),
            earlier_calls: wire.earlier_calls,
        })
    }
}

impl From<&Correction> for log::Correction {
    fn from(of: &Correction) -> Self {
        let charge =
            |one: &ChargeChange| log::ChargeChange { charge: Some((&one.charge).into()), end_ms: one.end.0 };
        Self {
            record: Some(write_place(of.record)),
            adjustment: Some((&of.adjustment).into()),
            charges: of.charges.iter().map(charge).collect(),
        }
    }
}

impl TryFrom<log::Correction> for Correction {
    type Error = DecodeError;

    fn try_from(wire: log::Correction) -> Decoded<Self> {
        let charge = |one: log::ChargeChange| {
            Ok(ChargeChange {
                charge: record("ChargeChange.charge", one.charge)?,
                end: TimestampMs(one.end_ms),
            })
        };
        Ok(Self {
            record: read_place(required("Correction.record", wire.record)?),
            adjustment: record("Correction.adjustment", wire.adjustment)?,
            charges: wire.charges.into_iter().map(charge).collect::<Decoded<_>>()?,
        })
    }
}

impl From<&CorrectCosts> for log::CorrectCosts {
    fn from(of: &CorrectCosts) -> Self {
        Self {
            tenant: of.tenant.to_wire(),
            if_revision: of.if_revision,
            corrections: of.corrections.iter().map(Into::into).collect(),
            reason: of.reason.clone(),
        }
    }
}

impl TryFrom<log::CorrectCosts> for CorrectCosts {
    type Error = DecodeError;

    fn try_from(wire: log::CorrectCosts) -> Decoded<Self> {
        Ok(Self {
            tenant: text("CorrectCosts.tenant", &wire.tenant)?,
            if_revision: wire.if_revision,
            corrections: wire.corrections.into_iter().map(TryInto::try_into).collect::<Decoded<_>>()?,
            reason: wire.reason,
        })
    }
}

impl From<&EarlierUsage> for model::EarlierUsage {
    fn from(of: &EarlierUsage) -> Self {
        Self {
            period_start_ms: of.period.start.0,
            period_end_ms: of.period.end.0,
            through: of.through.0,
            balances_posted: of.balances_posted,
            is_counted: of.is_counted,
        }
    }
}

impl TryFrom<model::EarlierUsage> for EarlierUsage {
    type Error = DecodeError;

    fn try_from(wire: model::EarlierUsage) -> Decoded<Self> {
        Ok(Self {
            period: Period { start: TimestampMs(wire.period_start_ms), end: TimestampMs(wire.period_end_ms) },
            through: AuditIndex(wire.through),
            balances_posted: wire.balances_posted,
            is_counted: wire.is_counted,
        })
    }
}

impl From<&OpeningBalances> for log::OpeningBalances {
    fn from(of: &OpeningBalances) -> Self {
        let balances = of.balances.iter();
        let share = |one: &OpeningShare| log::OpeningShare {
            basis: log::CostBasis::from(one.basis).into(),
            amount: write_money(one.amount),
            calls: one.calls,
        };
        Self {
            tenant: of.tenant.to_wire(),
            budget: of.budget.to_wire(),
            earlier: Some((&of.earlier).into()),
            balances: balances
                .map(|(subject, amount)| log::OpeningBalance {
                    subject: subject.to_string(),
                    amount: write_money(*amount),
                })
                .collect(),
            is_last: of.is_last,
            shares: of.shares.iter().map(share).collect(),
        }
    }
}

impl TryFrom<log::OpeningBalances> for OpeningBalances {
    type Error = DecodeError;

    fn try_from(wire: log::OpeningBalances) -> Decoded<Self> {
        let share = |one: log::OpeningShare| {
            Ok(OpeningShare {
                basis: enumeration::<log::CostBasis, _>("OpeningShare.basis", one.basis)?,
                amount: money("OpeningShare.amount", &one.amount)?,
                calls: one.calls,
            })
        };
        let balance = |one: log::OpeningBalance| {
            Ok((std::sync::Arc::<str>::from(one.subject), money("OpeningBalance.amount", &one.amount)?))
        };
        Ok(Self {
            tenant: text("OpeningBalances.tenant", &wire.tenant)?,
            budget: text("OpeningBalances.budget", &wire.budget)?,
            earlier: record("OpeningBalances.earlier", wire.earlier)?,
            balances: wire.balances.into_iter().map(balance).collect::<Decoded<_>>()?,
            is_last: wire.is_last,
            shares: wire.shares.into_iter().map(share).collect::<Decoded<_>>()?,
        })
    }
}
