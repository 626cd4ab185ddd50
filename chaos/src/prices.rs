//! The prices of the tight tenant's calls: a price, how use is measured, and the expected costs, computed independently
//! of the product.

use std::time::Duration;

use only1mcp_cluster::ReportedUsage;
use only1mcp_domain::State;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{MeteringId, PriceId, TenantId};
use only1mcp_domain::model::{Glob, Measure, Tags};
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{
    Amounts, Counted, Currency, Meter, Metering, PriceEntry, PriceLine, PriceSubject, UsageSource,
};
use only1mcp_domain::time::TimestampMs;

use crate::fixtures;
use crate::rng::Rng;

/// The declared maximum use of one call. Some calls use more.
pub const BOUND: u64 = 100;
pub const RESULT_BYTES: u64 = 64;
const METERING: &str = "tokens";
/// The fixed price of a call. Units: USD.
const CALL_USD: &str = "0.0005";
const CALL_PICO_USD: i128 = 500_000_000;
/// The price of seven tokens, so that one token does not cost a whole number of pico-USD. Units: USD.
const TOKENS_USD: &str = "0.001";
const TOKENS_PICO_USD: i128 = 1_000_000_000;
const TOKENS: u64 = 7;

/// Returns the cost of a call that used `tokens`. Units: pico-USD.
pub fn cost(tokens: u64) -> i128 {
    let (tokens, unit) = (i128::from(tokens), i128::from(TOKENS));
    // Rounded up once.
    let rounded = tokens.saturating_mul(TOKENS_PICO_USD).saturating_add(unit.saturating_sub(1)) / unit;
    rounded.saturating_add(CALL_PICO_USD)
}

/// Returns the most that one call takes of a limit, by its declared maximum.
pub fn declared(measure: Measure) -> i128 {
    match measure {
        Measure::Calls => 1,
        Measure::Tokens => BOUND.into(),
        Measure::Cost => cost(BOUND),
    }
}

/// Returns what a call that used `tokens` is charged.
pub fn due(measure: Measure, tokens: u64) -> i128 {
    match measure {
        Measure::Calls => 1,
        Measure::Tokens => tokens.into(),
        Measure::Cost => cost(tokens),
    }
}

/// Returns the most that one call may take now, after bounds were raised by other calls.
pub fn most(state: &State, measure: Measure) -> i128 {
    let key = TenantId::new(fixtures::TIGHT).ok().zip(MeteringId::new(METERING).ok());
    let raised = key.and_then(|key| state.raised.get(&key)).and_then(|raised| raised.get(Meter::Output));
    due(measure, raised.unwrap_or(0).max(BOUND))
}

/// Returns what an account measures, from its name in the audit trail.
pub fn measure_of(account: &str) -> Measure {
    let limit = account.split(' ').nth(1).unwrap_or_default();
    match limit {
        "quota/tokens" => Measure::Tokens,
        limit if limit.contains("cost") || limit.starts_with("run/") => Measure::Cost,
        _ => Measure::Calls,
    }
}

/// Draws the use of one call: mostly less than declared, sometimes more, and sometimes unreported.
pub fn draw(rng: &mut Rng) -> Option<u64> {
    match rng.between(0, 19) {
        0 => None,
        1 => Some(rng.between(BOUND.saturating_add(1), BOUND.saturating_mul(2))),
        2..=4 => Some(BOUND),
        _ => Some(rng.between(0, BOUND)),
    }
}

/// Converts the use as the gateway reports it.
pub fn reported_usage(tokens: Option<u64>) -> ReportedUsage {
    let counted = Counted { duration: Duration::ZERO, result_bytes: RESULT_BYTES }.amounts();
    let amounts = tokens.map_or(counted, |tokens| counted.with(Meter::Output, tokens));
    ReportedUsage { amounts, ..ReportedUsage::default() }
}

/// Returns the commands that store the price and the metering of `tools`.
pub fn put(tenant: &str, tools: &str) -> Result<[Command; 2], String> {
    let text = |error: &dyn std::fmt::Display| error.to_string();
    let tenant = TenantId::new(tenant).map_err(|error| text(&error))?;
    let tools = Glob::new(tools).map_err(|error| text(&error))?;
    let line = |meter, unit, usd: &str| {
        let price = Exact::parse(usd).map_err(|error| text(&error))?;
        Ok::<_, String>(PriceLine { meter, tier_from: 0, unit, price })
    };
    let price = PriceEntry {
        id: PriceId::new("call").map_err(|error| text(&error))?,
        tenant: tenant.clone(),
        subject: PriceSubject::Tool(tools.clone()),
        currency: Currency::USD,
        valid_from: TimestampMs(0),
        version: 0,
        lines: vec![line(Meter::Output, TOKENS, TOKENS_USD)?, line(Meter::Call, 1, CALL_USD)?],
        free: Vec::new(),
        variants: Vec::new(),
        token_limits: Default::default(),
        imported: false,
        validity: Default::default(),
    };
    let metering = Metering {
        id: MeteringId::new(METERING).map_err(|error| text(&error))?,
        tenant,
        tools,
        provider: "sim".to_owned(),
        model: "m".to_owned(),
        other_models: Vec::new(),
        model_pointer: None,
        total_pointer: None,
        usage: vec![(Meter::Output, UsageSource::Pointer("/tokens".to_owned()))],
        bounds: Amounts::default().with(Meter::Output, BOUND),
        tags: Tags::new(),
    };
    Ok([
        Command::Record(RecordCommand::PutPrice { price: Box::new(price), if_revision: None }),
        Command::Record(RecordCommand::PutMetering { metering: Box::new(metering), if_revision: None }),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cost_is_rounded_up_once() {
        assert_eq!(cost(0), 500_000_000);
        assert_eq!(cost(7), 1_500_000_000);
        assert_eq!(cost(1), 500_000_000 + 142_857_143);
        assert_eq!(cost(8), 1_500_000_000 + 142_857_143);
    }

    #[test]
    fn measure_follows_from_the_account_name() {
        for (account, measure) in [
            ("tight budget/cost from 0", Measure::Cost),
            ("tight role-cost/developer of c0 from 0", Measure::Cost),
            ("tight quota/tokens from 0", Measure::Tokens),
            ("tight budget/user of cost from 0", Measure::Calls),
        ] {
            assert_eq!(measure_of(account), measure, "{account}");
        }
    }
}
