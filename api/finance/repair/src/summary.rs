//! The sums of a repair, and the records that it leaves alone.

use std::collections::BTreeMap;

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::money::PicoUsd;
use only1mcp_proto::admin as pb;
use only1mcp_tables::costs::record_id;

use crate::plan::Planned;

/// Further moves are made, but not listed.
const MOVES_MAX: usize = 1_000;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Skip {
    Unchanged,
    Refunded,
    NoCall,
    NoPrice,
    PriceOverwritten,
    UsageUnknown,
    VariantUnknown,
    CallerGone,
    CorrectedMeanwhile,
}

impl Skip {
    fn code_and_explanation(self) -> (&'static str, &'static str) {
        match self {
            Self::Unchanged => ("unchanged", "the amount would not change"),
            Self::Refunded => ("refunded", "already refunded; restoring undoes a refund"),
            Self::NoCall => ("no_call", "no usage was recorded, so the amount can only be refunded"),
            Self::NoPrice => (
                "no_price",
                "no price or exchange rate covers the time of the call; set one, or give it an earlier start",
            ),
            Self::PriceOverwritten => (
                "price_overwritten",
                "its price or discount now starts after the call; set one for that time, or restore a repriced call",
            ),
            Self::UsageUnknown => {
                ("usage_unknown", "the price names a meter that was not recorded for the call")
            }
            Self::VariantUnknown => {
                ("variant_unknown", "it was charged at its hold, by iteration or with tool fees")
            }
            Self::CallerGone => {
                ("caller_gone", "its caller was deleted; select such calls, and name their cost center")
            }
            Self::CorrectedMeanwhile => {
                ("corrected_meanwhile", "another request corrected it after the preview")
            }
        }
    }
}

#[derive(Default)]
pub struct Summary {
    records: u64,
    before: i128,
    after: i128,
    tokens: i128,
    /// The number of records, and the first of them.
    skipped: BTreeMap<Skip, (u64, CostPosition)>,
    /// The number and the cost of the records, by their owners before and after.
    moves: BTreeMap<[(String, String); 2], (u64, i128)>,
}

impl Summary {
    pub fn add(&mut self, planned: &Planned) {
        self.records += 1;
        self.before = self.before.saturating_add(planned.before.0);
        self.after = self.after.saturating_add(planned.before.0);
        if let Some(owners) = planned
            .moved
            .as_ref()
            .filter(|owners| self.moves.len() < MOVES_MAX || self.moves.contains_key(*owners))
        {
            let (records, cost) = self.moves.entry(owners.clone()).or_default();
            (*records, *cost) = (*records + 1, cost.saturating_add(planned.before.0));
        }
        for correction in &planned.corrections {
            self.after = self.after.saturating_add(correction.adjustment.amount.0);
            self.tokens = self.tokens.saturating_add(correction.adjustment.tokens);
        }
    }

    pub fn skip(&mut self, reason: Skip, record: CostPosition) {
        self.skipped.entry(reason).or_insert((0, record)).0 += 1;
    }

    pub fn has_skipped(&self, reason: Skip) -> bool {
        self.skipped.contains_key(&reason)
    }

    pub fn to_wire(&self) -> pb::CostRepairSummary {
        let skipped = self.skipped.iter().map(|(skip, (records, first))| {
            let (reason, explanation) = skip.code_and_explanation();
            pb::SkippedCosts {
                reason: reason.to_owned(),
                explanation: explanation.to_owned(),
                records: *records,
                example: record_id(*first),
            }
        });
        let moves = self.moves.iter().map(|(owners, (records, cost))| {
            let [(from_cost_center, from_team), (cost_center, team)] = owners.clone();
            pb::CostMove {
                from_cost_center,
                from_team,
                cost_center,
                team,
                records: *records,
                cost: PicoUsd(*cost).to_string(),
            }
        });
        pb::CostRepairSummary {
            moves: moves.collect(),
            records: self.records,
            cost_before: PicoUsd(self.before).to_string(),
            cost_after: PicoUsd(self.after).to_string(),
            difference: PicoUsd(self.after.saturating_sub(self.before)).to_string(),
            tokens: self.tokens.to_string(),
            skipped: skipped.collect(),
        }
    }
}
