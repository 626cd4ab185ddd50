//! The sums of a repair, and the records that it leaves alone.

use std::collections::BTreeMap;

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::money::PicoUsd;
use only1mcp_proto::admin as pb;
use only1mcp_tables::costs::record_id;

use crate::plan::Planned;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Skip {
    Unchanged,
    Refunded,
    NoCall,
    NoPrice,
    PriceOverwritten,
    UsageUnknown,
    VariantUnknown,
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
                "no price or exchange rate is valid at the time of the call; set one with an earlier start",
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
}

impl Summary {
    pub fn add(&mut self, planned: &Planned) {
        self.records += 1;
        self.before = self.before.saturating_add(planned.before.0);
        self.after = self.after.saturating_add(planned.before.0);
        for correction in &planned.corrections {
            self.after = self.after.saturating_add(correction.adjustment.amount.0);
            self.tokens = self.tokens.saturating_add(correction.adjustment.tokens);
        }
    }

    pub fn skip(&mut self, reason: Skip, record: CostPosition) {
        self.skipped.entry(reason).or_insert((0, record)).0 += 1;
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
        pb::CostRepairSummary {
            records: self.records,
            cost_before: PicoUsd(self.before).to_string(),
            cost_after: PicoUsd(self.after).to_string(),
            difference: PicoUsd(self.after.saturating_sub(self.before)).to_string(),
            tokens: self.tokens.to_string(),
            skipped: skipped.collect(),
        }
    }
}
