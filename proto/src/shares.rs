//! Reads the shares of a total by basis, so that all reports name them alike.

use only1mcp_domain::cost::CostBasis;

use crate::admin::CostShare;

/// The shares of one total. There are none if it is empty, or comes from an older node.
#[derive(Clone, Copy)]
pub struct Shares<'a>(pub &'a [CostShare]);

impl<'a> Shares<'a> {
    /// The names of the cost and of the calls of each basis, in CSV and JSON.
    pub const COLUMNS: [(CostBasis, &'static str, &'static str); 4] = [
        (CostBasis::Reported, "reported_usd", "reported_calls"),
        (CostBasis::Estimated, "estimated_usd", "estimated_calls"),
        (CostBasis::Hold, "hold_usd", "hold_calls"),
        (CostBasis::Unpriced, "unpriced_charged_usd", "unpriced_calls"),
    ];

    fn find(self, basis: CostBasis) -> Option<&'a CostShare> {
        self.0.iter().find(|share| share.basis == basis.code())
    }

    pub fn calls(self, basis: CostBasis) -> u64 {
        self.find(basis).map_or(0, |share| share.calls)
    }

    pub fn cost(self, basis: CostBasis) -> &'a str {
        self.find(basis).map_or("0", |share| &share.cost)
    }

    pub fn is_all_reported(self) -> bool {
        self.0.iter().all(|share| share.basis == CostBasis::Reported.code())
    }

    /// Whether the total is zero only because its usage has no price.
    pub fn is_unknown(self) -> bool {
        self.calls(CostBasis::Unpriced) > 0 && self.0.iter().all(|share| share.cost == "0")
    }

    /// Marks the text of the total if it leaves out usage: `unpriced` instead of zero, or `1.5 + unpriced`.
    pub fn mark(self, total: &str) -> String {
        match self.calls(CostBasis::Unpriced) {
            0 => total.to_owned(),
            _ if self.is_unknown() => "unpriced".to_owned(),
            _ => format!("{total} + unpriced"),
        }
    }

    /// Lists the shares exactly, as `reported 0.01 USD (1 call), unpriced (3 calls)`.
    pub fn sentence(self) -> String {
        self.describe(|usd| format!("{usd} USD"))
    }

    /// Lists the shares, with amounts as `money` formats them.
    pub fn describe(self, money: impl Fn(&str) -> String) -> String {
        let describe = |CostShare { basis, calls, cost }: &CostShare| {
            let count = match calls {
                0 => String::new(),
                1 => " (1 call)".to_owned(),
                _ => format!(" ({calls} calls)"),
            };
            match (basis == CostBasis::Unpriced.code(), cost.as_str()) {
                (true, "0") => format!("{basis}{count}"),
                (true, _) => format!("{basis}{count} with {} charged so far", money(cost)),
                (false, _) => format!("{basis} {}{count}", money(cost)),
            }
        };
        self.0.iter().map(describe).collect::<Vec<_>>().join(", ")
    }

    /// Returns the shares other than the reported one, which comes first.
    pub fn uncertain(self) -> Self {
        match self.0 {
            [first, others @ ..] if first.basis == CostBasis::Reported.code() => Self(others),
            _ => self,
        }
    }
}
