//! What a cost record charges after all its corrections.

use std::collections::BTreeMap;

use only1mcp_domain::cost::{
    AdjustmentKind, Cost, CostBasis, CostCharge, CostKind, CostPosition, CostRecord, PricedLine,
};
use only1mcp_domain::ids::{AuditIndex, DiscountId};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{Condition, CostHistory, Dimension, Selection, TotalsError, first_position};

use crate::counted::charged_tokens;
use crate::pace::Pace;
use crate::source::{PeriodTooLong, RepairSource};

/// The corrected records of a period that one request keeps in memory.
const CORRECTED_MAX: usize = 500_000;

/// Identifies a record. Unlike its time, this stays when log time is set back.
pub type RecordKey = (AuditIndex, u32);

pub fn key_of(position: CostPosition) -> RecordKey {
    (position.index, position.part)
}

#[derive(Clone, PartialEq, Debug)]
pub struct Prices {
    pub(crate) lines: Vec<PricedLine>,
    pub(crate) discounts: Vec<(DiscountId, u64)>,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Balance {
    pub amount: PicoUsd,
    pub tokens: i128,
    /// `None` once all of it is refunded.
    pub basis: Option<CostBasis>,
    /// `None` unless it was repriced.
    pub prices: Option<Prices>,
    /// The provider and model, if repricing has moved it to others.
    pub model: Option<(String, String)>,
    /// The cost center and team, if it was reassigned.
    pub owner: Option<(String, String)>,
    /// In full or in part.
    pub is_refunded: bool,
}

impl Balance {
    pub(crate) fn as_posted(record: &CostRecord) -> Result<Self, TotalsError> {
        let (amount, tokens) = (record.amount().map_err(|_| TotalsError::Overflow)?, charged_tokens(record));
        Ok(Self { amount, tokens, basis: Some(record.basis()), ..Self::default() })
    }

    /// Returns the call as it counts now.
    pub(crate) fn applied_to(&self, cost: &Cost) -> Cost {
        let mut cost = cost.clone();
        cost.count_under(self.model.as_ref(), self.owner.as_ref());
        if let Some(prices) = &self.prices {
            cost.lines.clone_from(&prices.lines);
        }
        cost
    }

    pub fn refunded() -> Self {
        Self { is_refunded: true, ..Self::default() }
    }
}

/// The sum of one record's corrections.
#[derive(Default)]
struct Changes {
    /// Its amount and tokens are differences. The rest is as of the last adjustment.
    net: Balance,
    has_adjustment: bool,
    charges: Vec<CostCharge>,
}

/// The corrections of the records of a period, whenever they were made.
#[derive(Default)]
pub struct Corrections {
    by_record: BTreeMap<RecordKey, Changes>,
    pub pace: Pace,
}

impl Corrections {
    /// Reads the corrections of the records in `from..to`. Days without any are skipped by their totals.
    pub async fn read<S: RepairSource>(
        history: &CostHistory<'_, S>,
        (from, to): (TimestampMs, TimestampMs),
    ) -> Result<Self, S::Error> {
        let filter = [Condition { dimension: Dimension::Kind, value: CostKind::Correction.text() }];
        let (mut all, mut next, end) = (Self::default(), first_position(from), history.now().plus_ms(1));
        loop {
            let selection =
                Selection { from: next, to: end, filter: &filter, limit: None, unpriced_only: false };
            let Some(found) = Box::pin(history.page(&selection, 0)).await?.next else { return Ok(all) };
            let mut scan = history.scan_from(found, end);
            loop {
                let Some(page) = scan.page().await? else { return Ok(all) };
                for record in &page {
                    next = CostPosition::of(record).following();
                    if record.corrects.is_some() {
                        all.pace.count(record.audit_index);
                    }
                    // A record is never later than its correction, unless log time was set back.
                    if let Some(original) =
                        record.corrects.filter(|of| (from..to).contains(&of.at.min(record.log_time)))
                    {
                        all.add(key_of(original), record)?;
                        all.check_size(CORRECTED_MAX)?;
                    }
                }
                if page.iter().all(|record| record.corrects.is_none()) {
                    break;
                }
            }
        }
    }

    fn add(&mut self, original: RecordKey, correction: &CostRecord) -> Result<(), TotalsError> {
        let Changes { net, has_adjustment, charges } = self.by_record.entry(original).or_default();
        net.amount = correction
            .amount()
            .and_then(|amount| net.amount.checked_add(amount))
            .map_err(|_| TotalsError::Overflow)?;
        net.tokens = net.tokens.saturating_add(correction.counted_tokens());
        correction.charges.iter().for_each(|charge| add_charge(charges, charge));
        charges.shrink_to_fit();
        net.is_refunded = match correction.adjustment.as_ref().map(|of| of.action) {
            None | Some(AdjustmentKind::Refund) => true,
            Some(AdjustmentKind::Reassign) => net.is_refunded,
            Some(
                AdjustmentKind::Reprice
                | AdjustmentKind::FirstPrice
                | AdjustmentKind::Restore
                | AdjustmentKind::OpeningBalance,
            ) => false,
        };
        if let Some(of) = &correction.adjustment {
            *has_adjustment = true;
            (net.model, net.owner) = (of.model.clone(), of.owner.clone());
            net.basis = (of.calls >= 0).then_some(of.basis);
            net.prices = (!of.lines.is_empty())
                .then(|| Prices { lines: of.lines.clone(), discounts: of.discounts.clone() });
        }
        Ok(())
    }

    fn check_size(&self, max: usize) -> Result<(), PeriodTooLong> {
        if self.by_record.len() > max { Err(PeriodTooLong { max }) } else { Ok(()) }
    }

    /// Returns the record's balance, and what it has posted on each account.
    pub fn applied_to(&self, record: &CostRecord) -> Result<(Balance, Vec<CostCharge>), TotalsError> {
        let (posted, mut charges) = (Balance::as_posted(record)?, record.charges.clone());
        let Some(changes) = self.by_record.get(&key_of(CostPosition::of(record))) else {
            return Ok((posted, charges));
        };
        changes.charges.iter().for_each(|charge| add_charge(&mut charges, charge));
        let amount = posted.amount.checked_add(changes.net.amount).map_err(|_| TotalsError::Overflow)?;
        let basis =
            if changes.has_adjustment { changes.net.basis } else { posted.basis.filter(|_| amount.0 != 0) };
        let tokens = posted.tokens.saturating_add(changes.net.tokens);
        Ok((Balance { amount, tokens, basis, ..changes.net.clone() }, charges))
    }
}

pub(crate) fn add_charge(charges: &mut Vec<CostCharge>, charge: &CostCharge) {
    match charges.iter_mut().find(|sum| sum.account == charge.account) {
        Some(sum) => sum.amount = sum.amount.saturating_add(charge.amount),
        None => charges.push(charge.clone()),
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::{NodeId, TenantId};

    use super::*;

    #[test]
    fn only_distinct_records_count_toward_the_bound() {
        let correction = CostRecord {
            tenant: TenantId::system(),
            log_time: TimestampMs(5),
            audit_index: AuditIndex(6),
            part: 0,
            kind: CostKind::Correction,
            node: NodeId(1),
            call: None,
            observed_at: TimestampMs(5),
            cost: None,
            charges: Vec::new(),
            corrects: None,
            adjustment: None,
        };
        let mut all = Corrections::default();
        for index in [1, 2, 2] {
            all.add((AuditIndex(index), 0), &correction).unwrap();
        }
        all.check_size(2).unwrap();
        all.add((AuditIndex(3), 0), &correction).unwrap();
        let error = all.check_size(2).unwrap_err();
        assert!(error.to_string().contains("choose a shorter one"), "{error}");
    }
}
