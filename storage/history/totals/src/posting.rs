//! How one record counts in a total. For a correction that depends on the record that it corrects.

use std::borrow::Cow;

use only1mcp_domain::cost::{
    AdjustmentKind, Cost, CostBasis, CostKind, CostRecord, PricedLine, parts_between, scaled_parts,
};
use only1mcp_domain::money::{Overflow, PicoUsd};
use only1mcp_domain::price::Meter;
use only1mcp_domain::time::TimestampMs;

#[derive(Clone, Copy)]
pub struct Posting<'a> {
    pub record: &'a CostRecord,
    /// The record that it corrects, unless that has expired.
    pub original: Option<&'a CostRecord>,
}

impl<'a> Posting<'a> {
    /// Returns the cost of the call that the record is about.
    pub fn call(self) -> Option<&'a Cost> {
        self.original.unwrap_or(self.record).cost.as_deref()
    }

    /// Returns when the call that the record is about was posted.
    pub fn call_time(self) -> TimestampMs {
        // A call is never later than its correction, unless log time was set back.
        self.record.corrects.map_or(self.record.log_time, |call| call.at.min(self.record.log_time))
    }

    /// Returns the record's amount by meter and currency. A correction that does not state that is divided like its call.
    pub fn parts(self) -> Cow<'a, [PricedLine]> {
        let lines = self.call().map_or(&[][..], |cost| &cost.lines);
        let (adjustment, amount) =
            (self.record.adjustment.as_deref(), self.record.amount().unwrap_or_default());
        let repriced = adjustment.map_or(&[][..], |of| &of.lines);
        match adjustment {
            _ if self.record.kind != CostKind::Correction => lines.into(),
            Some(adjustment) if !adjustment.parts.is_empty() => adjustment.parts.as_slice().into(),
            _ if repriced.is_empty() => scaled_parts(lines, amount).into(),
            _ => {
                let difference = parts_between(lines, repriced);
                let is_first = difference.iter().map(|part| part.pico_usd.0).sum::<i128>() == amount.0;
                if is_first { difference } else { scaled_parts(repriced, amount) }.into()
            }
        }
    }

    /// Returns the part of the amount that is for the meters that `counts` accepts.
    pub fn part(self, counts: impl Fn(Meter) -> bool) -> Result<PicoUsd, Overflow> {
        let parts = self.parts();
        parts
            .iter()
            .filter(|part| counts(part.meter))
            .map(|part| part.pico_usd)
            .try_fold(PicoUsd::ZERO, PicoUsd::checked_add)
    }

    /// Whether it takes a call from one cost center or team, or gives it to another.
    pub fn is_move(self) -> bool {
        self.record.adjustment.as_ref().is_some_and(|of| of.action == AdjustmentKind::Reassign)
    }

    /// Returns the units that the record adds. Only a move or a first price takes those of an earlier call along.
    pub fn units(self) -> impl Iterator<Item = (Meter, i128)> {
        let (cost, sign) = match &self.record.adjustment {
            Some(adjustment) if self.is_move() || adjustment.action == AdjustmentKind::FirstPrice => {
                (self.call(), adjustment.calls.signum())
            }
            _ => (self.record.cost.as_deref(), 1),
        };
        let lines = cost.into_iter().flat_map(|cost| &cost.lines);
        lines.map(move |line| (line.meter, i128::from(line.units) * i128::from(sign)))
    }

    /// A refund without an adjustment has the basis of the record that it corrects.
    pub fn basis(self) -> CostBasis {
        self.original.filter(|_| self.record.adjustment.is_none()).unwrap_or(self.record).basis()
    }

    /// Returns 1 if it charges a call under its basis, -1 if it takes one back whole, and otherwise 0.
    pub fn calls(self) -> i8 {
        if !self.call().is_none_or(Cost::counts_as_call) {
            return 0;
        }
        match (self.original, &self.record.adjustment) {
            (Some(original), _) if original.kind != CostKind::Call => 0,
            (_, Some(adjustment)) => adjustment.calls.signum(),
            (Some(original), None) => {
                let left = original.amount().and_then(|charged| charged.checked_add(self.record.amount()?));
                -i8::from(left.is_ok_and(|left| left.0 <= 0))
            }
            (None, None) => (self.record.kind == CostKind::Call).into(),
        }
    }
}
