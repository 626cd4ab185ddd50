//! How certain the amount of a cost record is.

use crate::cost::{Cost, CostKind, CostRecord, PricedLine};
use crate::price::FREE_CALLS;

/// What an amount is based on, from most to least certain. A record has the least certain basis of its parts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum CostBasis {
    /// The upstream reported the usage, the gateway measured it, or the call did not run.
    #[default]
    Reported,
    /// Token counts are estimates.
    Estimated,
    /// Some usage or the model is unknown, and is charged as it was held.
    Hold,
    /// Some usage has no price. The amount is incomplete or provisional.
    Unpriced,
}

impl CostBasis {
    pub const ALL: [Self; 4] = [Self::Reported, Self::Estimated, Self::Hold, Self::Unpriced];

    pub fn code(self) -> &'static str {
        match self {
            Self::Reported => "reported",
            Self::Estimated => "estimated",
            Self::Hold => "hold",
            Self::Unpriced => "unpriced",
        }
    }

    pub fn parse(code: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|basis| basis.code() == code)
    }
}

impl Cost {
    /// Delivered content counts only if it lacks a price, because the number of unpriced calls marks a total as incomplete.
    pub fn counts_as_call(&self) -> bool {
        !self.delivered || self.basis() == CostBasis::Unpriced
    }

    pub fn basis(&self) -> CostBasis {
        // No administrator has set the built-in price of free calls, so it alone does not price a call.
        let is_set = |line: &PricedLine| {
            line.price.as_ref().is_some_and(|price| price.as_str() != FREE_CALLS || line.pico_usd.0 > 0)
        };
        let has_price = self.lines.iter().any(is_set);
        if self.lines.iter().any(|line| line.units > 0 && (line.price.is_none() || !has_price)) {
            CostBasis::Unpriced
        } else if self.at_hold {
            CostBasis::Hold
        } else if self.estimated {
            CostBasis::Estimated
        } else {
            CostBasis::Reported
        }
    }
}

impl CostRecord {
    pub fn basis(&self) -> CostBasis {
        match self.kind {
            CostKind::Call => self.cost.as_deref().map_or(CostBasis::Unpriced, Cost::basis),
            CostKind::UnattributedRestart | CostKind::NodeRemoved | CostKind::ForceClosed => CostBasis::Hold,
            CostKind::Correction => {
                self.adjustment.as_ref().map_or(CostBasis::Reported, |adjustment| adjustment.basis)
            }
        }
    }
}
