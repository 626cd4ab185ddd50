//! Reads the prices of one model of a price map. Prices that cannot be stored exactly are left out and reported.

use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{Meter, PriceLine};
use serde_json::value::RawValue;

use super::map::{Members, SkipReason};

/// The fields with a price per unit of a meter. Units: USD.
const PRICES: [(&str, Meter); 6] = [
    ("input_cost_per_token", Meter::UncachedInput),
    ("cache_read_input_token_cost", Meter::CacheRead),
    ("cache_creation_input_token_cost", Meter::CacheWrite),
    ("output_cost_per_token", Meter::Output),
    ("output_cost_per_reasoning_token", Meter::Reasoning),
    ("input_cost_per_request", Meter::Call),
];

/// The modes of models that cost by the token. A model without a mode counts as one of them.
const TOKEN_MODES: [&str; 4] = ["chat", "completion", "responses", "embedding"];

/// A field, or the model itself, and why it is left out.
pub(crate) type Skip = (Option<String>, SkipReason);

/// Returns the provider of a model; `None` if the file names none.
pub(crate) fn provider(fields: &Members<'_>) -> Option<String> {
    text(fields, "litellm_provider").filter(|provider| !provider.is_empty())
}

pub(crate) fn text(fields: &Members<'_>, name: &str) -> Option<String> {
    let raw = fields.0.iter().find(|(field, _)| field == name)?.1;
    serde_json::from_str(raw.get()).ok()
}

/// Returns the lines of one model. Single prices that are left out go to `skipped`, in the order of the file. If a
/// price cannot be read, the whole model is left out, because the other prices alone would make it too cheap.
pub(crate) fn lines(fields: &Members<'_>, skipped: &mut Vec<Skip>) -> Result<Vec<PriceLine>, Skip> {
    if let Some(mode) = text(fields, "mode").filter(|mode| !TOKEN_MODES.contains(&mode.as_str())) {
        return Err((None, SkipReason::Mode { mode }));
    }
    if provider(fields).is_none() {
        return Err((None, SkipReason::NoProvider));
    }
    let prices = prices(fields)?;
    let left_out = fields.0.iter().filter_map(|(field, raw)| {
        let reason = reason_to_skip(field, raw, &prices)?;
        Some((Some(field.clone()), reason))
    });
    skipped.extend(left_out);
    let paid = prices.into_iter().filter(|(_, price)| !price.is_zero());
    let lines: Vec<_> =
        paid.map(|(meter, price)| PriceLine { meter, tier_from: 0, unit: 1, price }).collect();
    if lines.is_empty() { Err((None, SkipReason::NoPrice)) } else { Ok(lines) }
}

/// Returns the price of each meter, even if it is zero.
fn prices(fields: &Members<'_>) -> Result<Vec<(Meter, Exact)>, Skip> {
    let mut prices: Vec<(Meter, Exact)> = Vec::new();
    for (field, raw) in fields.0.iter().filter(|(_, raw)| raw.get() != "null") {
        let Some(meter) = meter(field) else { continue };
        let skip = |reason| (Some(field.clone()), reason);
        if prices.iter().any(|(other, _)| *other == meter) {
            return Err(skip(SkipReason::TwiceInModel));
        }
        prices.push((meter, number(raw).map_err(skip)?));
    }
    let tiers = fields.0.iter().find(|(field, _)| field == "tiered_pricing");
    for (meter, price) in tiers.and_then(|(_, raw)| same_in_all(raw)).unwrap_or_default() {
        if !prices.iter().any(|(other, _)| *other == meter) {
            prices.push((meter, price));
        }
    }
    // Providers bill reasoning as output, unless the file has a price for it.
    let reasoning = prices.iter().any(|(meter, _)| *meter == Meter::Reasoning);
    let output = prices.iter().find(|(meter, _)| *meter == Meter::Output && !reasoning).copied();
    prices.extend(output.map(|(_, price)| (Meter::Reasoning, price)));
    Ok(prices)
}

fn meter(field: &str) -> Option<Meter> {
    PRICES.iter().find(|(name, _)| *name == field).map(|(_, meter)| *meter)
}

/// Parses a price from its text.
fn number(raw: &RawValue) -> Result<Exact, SkipReason> {
    let text = raw.get();
    if !text.starts_with(|first: char| first.is_ascii_digit() || first == '-') {
        return Err(SkipReason::NotANumber);
    }
    Exact::parse(text).map_err(SkipReason::BadNumber)
}

/// Returns why `prices` do not cover a field of the model; `None` if they do, or if the field is not a price.
fn reason_to_skip(field: &str, raw: &RawValue, prices: &[(Meter, Exact)]) -> Option<SkipReason> {
    let held = |all: Option<Vec<(Meter, Exact)>>| {
        all.is_some_and(|all| !all.is_empty() && all.iter().all(|one| prices.contains(one)))
    };
    match field {
        "provider_specific_entry" => {
            let factors =
                object(raw).is_some_and(|fields| fields.0.iter().any(|(_, raw)| number(raw).is_ok()));
            return factors.then_some(SkipReason::Factor);
        }
        _ if !field.contains("cost") && !field.contains("pricing") => return None,
        _ if raw.get() == "null" => return Some(SkipReason::Null),
        "tiered_pricing" => return (!held(same_in_all(raw))).then_some(SkipReason::ContextSize),
        "off_peak_pricing" => {
            let all = object(raw).and_then(|fields| prices_of(&fields));
            return (!held(all)).then_some(SkipReason::OffPeak);
        }
        _ => {}
    }
    if meter(field).is_some() {
        return number(raw).is_ok_and(|price| price.is_zero()).then_some(SkipReason::ZeroPrice);
    }
    // Matches `…_above_200k_tokens`, but neither `…_above_1hr` nor prices of batches.
    let by_size = field.split_once("_above_").and_then(|(base, size)| {
        let size =
            size.strip_suffix("k_tokens").filter(|size| size.bytes().all(|byte| byte.is_ascii_digit()));
        meter(base).filter(|_| size.is_some())
    });
    let Some(meter) = by_size else { return Some(SkipReason::UnknownPrice) };
    let same = number(raw).is_ok_and(|price| prices.contains(&(meter, price)));
    (!same).then_some(SkipReason::ContextSize)
}

fn object(raw: &RawValue) -> Option<Members<'_>> {
    serde_json::from_str(raw.get()).ok()
}

/// Returns the prices in an object; `None` if one of them is not understood.
fn prices_of(fields: &Members<'_>) -> Option<Vec<(Meter, Exact)>> {
    let prices = fields.0.iter().filter(|(field, _)| field.contains("cost"));
    let mut prices: Vec<_> =
        prices.map(|(field, raw)| Some((meter(field)?, number(raw).ok()?))).collect::<Option<_>>()?;
    prices.sort_by_key(|(meter, _)| *meter);
    Some(prices)
}

/// Returns the prices of a list of tiers if all tiers have the same; `None` if they differ, so that no single price is
/// exact.
fn same_in_all(raw: &RawValue) -> Option<Vec<(Meter, Exact)>> {
    let tiers: Vec<Members<'_>> = serde_json::from_str(raw.get()).ok()?;
    let mut tiers = tiers.iter().map(prices_of);
    let first = tiers.next()??;
    tiers.all(|tier| tier.as_ref() == Some(&first)).then_some(first)
}
