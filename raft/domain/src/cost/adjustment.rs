//! Corrections that state their own amount, and the command that posts many of them.

use crate::cost::{CostBasis, CostCharge, CostPosition, CostRecord, PricedLine};
use crate::ids::{DiscountId, TenantId};
use crate::model::Measure;
use crate::money::PicoUsd;
use crate::time::TimestampMs;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AdjustmentKind {
    Refund,
    Reprice,
    /// Undoes all earlier corrections of a record.
    Restore,
    /// Posts earlier usage on a budget. It corrects no record and changes no cost.
    OpeningBalance,
    /// Moves a call to another cost center or team.
    Reassign,
    /// Charges usage that had no price at its call. Nodes post it by themselves. Feature level 37.
    FirstPrice,
}

impl AdjustmentKind {
    pub fn code(self) -> &'static str {
        match self {
            Self::Refund => "refund",
            Self::Reprice => "reprice",
            Self::Restore => "restore",
            Self::OpeningBalance => "opening_balance",
            Self::Reassign => "reassign",
            Self::FirstPrice => "first_price",
        }
    }
}

/// The difference that a correction makes. It has one basis, model and owner, so moving a call to another takes two corrections.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Adjustment {
    pub action: AdjustmentKind,
    pub amount: PicoUsd,
    /// The change in the tokens that limits count.
    pub tokens: i128,
    pub basis: CostBasis,
    /// -1 if the call no longer counts under `basis`, 1 if it begins to, and otherwise 0.
    pub calls: i8,
    /// The new prices of a repriced call. Their units are those of the corrected record.
    pub lines: Vec<PricedLine>,
    pub discounts: Vec<(DiscountId, u64)>,
    /// The provider and model that it counts under, if they are not those of the corrected record.
    pub model: Option<(String, String)>,
    /// In an opening balance, the calls that it adds to the budget under `basis`.
    pub earlier_calls: i64,
    /// The cost center and team that it counts under, if they are not those of the corrected record.
    pub owner: Option<(String, String)>,
    /// `amount` by meter and currency.
    pub parts: Vec<PricedLine>,
}

impl Adjustment {
    /// Returns an adjustment that changes nothing.
    pub fn new(action: AdjustmentKind, basis: CostBasis) -> Self {
        let (lines, discounts) = (Vec::new(), Vec::new());
        Self {
            action,
            amount: PicoUsd::ZERO,
            tokens: 0,
            basis,
            calls: 0,
            lines,
            discounts,
            model: None,
            earlier_calls: 0,
            owner: None,
            parts: Vec::new(),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Correction {
    pub record: CostPosition,
    pub adjustment: Adjustment,
    pub charges: Vec<ChargeChange>,
}

/// An amount to add to an account; negative to give it back.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChargeChange {
    pub charge: CostCharge,
    /// The end of the account's period if the account may have to be opened, and otherwise 0.
    pub end: TimestampMs,
}

/// Corrections that the proposer has computed from the records and from all their earlier corrections.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CorrectCosts {
    pub tenant: TenantId,
    /// [`crate::State::corrections_revision`] when the earlier corrections were read.
    pub if_revision: u64,
    pub corrections: Vec<Correction>,
    pub reason: String,
}

impl CorrectCosts {
    /// Whether it has only first prices, which a node may post.
    pub fn has_only_first_prices(&self) -> bool {
        !self.corrections.is_empty()
            && self.corrections.iter().all(|one| one.adjustment.action == AdjustmentKind::FirstPrice)
    }
}

impl CostRecord {
    /// Returns the code of what a correction does; empty for another record.
    pub fn correction(&self) -> &'static str {
        let plain = self.corrects.map(|_| AdjustmentKind::Refund);
        self.adjustment
            .as_ref()
            .map(|adjustment| adjustment.action)
            .or(plain)
            .map_or("", AdjustmentKind::code)
    }

    pub fn is_opening_balance(&self) -> bool {
        self.adjustment.as_ref().is_some_and(|adjustment| adjustment.action == AdjustmentKind::OpeningBalance)
    }

    /// Returns the tokens that a call used, or by how many a correction changes what limits count.
    pub fn counted_tokens(&self) -> i128 {
        if let Some(adjustment) = &self.adjustment {
            return adjustment.tokens;
        }
        let charges = self.charges.iter().filter(|charge| charge.measure == Some(Measure::Tokens));
        match &self.cost {
            Some(cost) => cost.counted_as(Measure::Tokens),
            None => {
                charges.map(|charge| charge.amount).max_by_key(|amount| amount.unsigned_abs()).unwrap_or(0)
            }
        }
    }
}
