//! The fees of tools that a provider runs. Searches and containers are metered. Any tool can have a price per request
//! that enables it, and needs one if nothing else measures its cost.

use crate::model::{Glob, PROVIDER_TOOL_PREFIX};
use crate::money::{Exact, PICO_PLACES};
use crate::price::discount::Multiplier;
use crate::price::model_prices::Prices;
use crate::price::model_rate::Rate;
use crate::price::variant::Selector;
use crate::price::{Meter, ModelPricing, PriceBook, Quote, QuoteLine, QuoteRate, Step};

/// Tools that cost only the tokens and searches that an answer reports.
const WITHOUT_FEE: [&str; 6] =
    ["mcp", "tool_search", "tool_search_tool_bm25", "tool_search_tool_regex", "web_fetch", "web_search"];

/// Tools that run in a container.
const IN_CONTAINER: [&str; 2] = ["code_interpreter", "shell"];

/// The fees of one request.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ToolFees {
    rates: Vec<QuoteRate>,
    /// The item of a tool whose fee is unknown.
    pub unpriced: Option<String>,
    /// The types of the tools that may cost something.
    pub tools: Vec<String>,
    /// A price per request replaces that of the container.
    covers_container: bool,
}

impl PriceBook {
    /// Returns the fees for these types of tools at the provider `upstream`.
    pub fn tool_fees(&self, of: &ModelPricing<'_>, upstream: &str, tools: &[String]) -> ToolFees {
        let mut fees = ToolFees::default();
        for tool in tools {
            let item = format!("{upstream}__{PROVIDER_TOOL_PREFIX}{tool}");
            let entry = self.own_first(of.tenant, |own| own.tool(&item, of.at, names_provider_tool));
            if entry.is_none() && WITHOUT_FEE.contains(&tool.as_str()) {
                continue;
            }
            fees.tools.push(tool.clone());
            if IN_CONTAINER.contains(&tool.as_str()) {
                if entry.is_none() && self.prices_containers(of) {
                    continue;
                }
                fees.covers_container |= entry.is_some();
            }
            let rate = entry.filter(|entry| entry.prices(Meter::Call)).and_then(|entry| {
                let rate =
                    of.used_before.rate(entry, Meter::Call, |used| Rate::of(&entry.lines, Meter::Call, used));
                self.in_usd(entry, rate.unwrap_or(Rate::FREE), of.at).ok()
            });
            match rate {
                Some(rate) if rate.steps.is_empty() => {}
                Some(rate) => fees.rates.push(rate),
                None => fees.unpriced = Some(item),
            }
        }
        fees
    }

    fn prices_containers(&self, of: &ModelPricing<'_>) -> bool {
        let prices = Prices::of(self, of, "");
        let rate = prices.rate(Meter::Container, Selector { input_tokens: 1, service: [""; 3] });
        !self.is_below_37() && prices.in_usd(Meter::Container, rate).is_ok()
    }
}

impl ToolFees {
    pub fn is_empty(&self) -> bool {
        self.rates.is_empty() && self.unpriced.is_none()
    }

    /// Adds the fees to the line `call`, which is unpriced if one of them is.
    pub fn add_to(&self, of: &ModelPricing<'_>, quote: &mut Quote) {
        quote.lines.retain(|line| line.meter != Meter::Container || !self.covers_container);
        if self.is_empty() {
            return;
        }
        let own =
            quote.lines.iter().find(|line| line.meter == Meter::Call).and_then(|line| line.rate.as_ref());
        let rate = self.sum(own, calls_before(of)).filter(|_| self.unpriced.is_none());
        quote.lines.retain(|line| line.meter != Meter::Call);
        quote.lines.push(QuoteLine { meter: Meter::Call, bound: Some(1), rate });
        quote.lines.sort_by_key(|line| line.meter);
    }

    /// The sum is in USD, and names the price of the first tool.
    fn sum(&self, own: Option<&QuoteRate>, before: u64) -> Option<QuoteRate> {
        let mut pico_usd = 0_u128;
        for rate in self.rates.iter().chain(own) {
            pico_usd = pico_usd.checked_add(rate.cost(before, 1, Multiplier::ONE).ok()?.0.unsigned_abs())?;
        }
        let steps = vec![Step { from: 0, price: Exact::from_parts(pico_usd, PICO_PLACES).ok()? }];
        Some(QuoteRate {
            unit: 1,
            steps,
            usd_per_unit: Exact::ONE,
            currency: None,
            ..self.rates.first()?.clone()
        })
    }
}

fn calls_before(of: &ModelPricing<'_>) -> u64 {
    of.used_before.all.get(Meter::Call).unwrap_or(0)
}

/// A pattern such as `*` is meant for MCP tools.
fn names_provider_tool(pattern: &Glob, item: &str) -> bool {
    pattern.as_str().contains(PROVIDER_TOOL_PREFIX) && pattern.prices(item)
}
