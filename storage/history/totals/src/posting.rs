//! How one record counts in a total. For a correction that depends on the record that it corrects.

use only1mcp_domain::cost::{Cost, CostBasis, CostKind, CostRecord};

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
