//! Reads the prices of one model of a price map. Prices that cannot be stored exactly are left out and reported.

use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{Meter, PriceLine, PriceVariant, TokenLimits};
use serde_json::value::RawValue;

use super::file::{Members, SkipReason};
use super::variant::{conditional_meter, input_ranges, surcharged_geography, variants};

/// The fields with a price per unit of a meter. Units: USD.
const PRICES: [(&str, Meter); 12] = [
    ("input_cost_per_token", Meter::UncachedInput),
    ("cache_read_input_token_cost", Meter::CacheRead),
    ("cache_creation_input_token_cost", Meter::CacheWrite),
    ("cache_creation_input_token_cost_above_1hr", Meter::CacheWrite1h),
    ("output_cost_per_token", Meter::Output),
    ("output_cost_per_reasoning_token", Meter::Reasoning),
    ("input_cost_per_request", Meter::Call),
    ("input_cost_per_audio_token", Meter::AudioInput),
    ("output_cost_per_audio_token", Meter::AudioOutput),
    ("input_cost_per_image_token", Meter::ImageInput),
    ("output_cost_per_image_token", Meter::ImageOutput),
    ("code_interpreter_cost_per_session", Meter::Container),
];

const SEARCH: &str = "search_context_cost_per_query";

/// The modes of models that cost by the token. A model without a mode counts as one of them.
const TOKEN_MODES: [&str; 4] = ["chat", "completion", "responses", "embedding"];

/// A field, or the model itself, and why it is left out.
pub(crate) type Skip = (Option<String>, SkipReason);

pub(super) struct ModelPrices {
    pub lines: Vec<PriceLine>,
    pub variants: Vec<PriceVariant>,
    pub token_limits: TokenLimits,
}

/// Returns the provider of a model; `None` if the file names none.
pub(crate) fn provider(fields: &Members<'_>) -> Option<String> {
    text(fields, "litellm_provider").filter(|provider| !provider.is_empty())
}

pub(crate) fn text(fields: &Members<'_>, name: &str) -> Option<String> {
    serde_json::from_str(fields.get(name)?.get()).ok()
}

/// Returns the prices of one model. Single prices that are left out go to `skipped`, in the order of the file. If a
/// price cannot be read, the whole model is left out, because the other prices alone would make it too cheap.
pub(super) fn model_prices(fields: &Members<'_>, skipped: &mut Vec<Skip>) -> Result<ModelPrices, Skip> {
    // Some models return images in a chat.
    let fields_of_chat = ["input_cost_per_token", "output_cost_per_token", "output_cost_per_image_token"];
    let is_chat = fields_of_chat.iter().all(|name| fields.get(name).is_some());
    let is_by_token = |mode: &str| TOKEN_MODES.contains(&mode) || (mode == "image_generation" && is_chat);
    if let Some(mode) = text(fields, "mode").filter(|mode| !is_by_token(mode)) {
        return Err((None, SkipReason::Mode { mode }));
    }
    if provider(fields).is_none() {
        return Err((None, SkipReason::NoProvider));
    }
    let prices = prices(fields)?;
    let variants = variants(fields)?;
    let left_out = fields.0.iter().filter_map(|(field, raw)| {
        let reason = reason_to_skip(field, raw, &prices)?;
        Some((Some(field.clone()), reason))
    });
    skipped.extend(left_out);
    let lines = paid_lines(prices);
    if lines.is_empty() {
        return Err((None, SkipReason::NoPrice));
    }
    // `max_tokens` can be either limit, so it is not read.
    let limit = |name: &str| fields.get(name).and_then(whole_number).unwrap_or(0);
    let token_limits = TokenLimits { context: limit("max_input_tokens"), output: limit("max_output_tokens") };
    Ok(ModelPrices { lines, variants, token_limits })
}

pub(super) fn paid_lines(prices: impl IntoIterator<Item = (Meter, Exact)>) -> Vec<PriceLine> {
    let paid = prices.into_iter().filter(|(_, price)| !price.is_zero());
    paid.map(|(meter, price)| PriceLine { meter, tier_from: 0, unit: 1, price }).collect()
}

/// Returns the lowest and the highest price of a search.
fn search_prices(raw: &RawValue) -> Option<(Exact, Exact)> {
    let all: Vec<Exact> = match object(raw) {
        Some(sizes) => sizes.0.iter().map(|(_, raw)| number(raw).ok()).collect::<Option<_>>()?,
        None => vec![number(raw).ok()?],
    };
    Some((*all.iter().min()?, *all.iter().max()?))
}

pub(super) fn whole_number(raw: &RawValue) -> Option<u64> {
    u64::try_from(number(raw).ok().filter(|number| number.scale() == 0)?.digits()).ok()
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
    let lowest_range =
        |raw: &RawValue| same_in_all(raw).or_else(|| Some(input_ranges(raw)?.into_iter().next()?.prices));
    for (meter, price) in fields.get("tiered_pricing").and_then(lowest_range).unwrap_or_default() {
        if !prices.iter().any(|(other, _)| *other == meter) {
            prices.push((meter, price));
        }
    }
    // Providers bill reasoning as output, unless the file has a price for it.
    let reasoning = prices.iter().any(|(meter, _)| *meter == Meter::Reasoning);
    let output = prices.iter().find(|(meter, _)| *meter == Meter::Output && !reasoning).copied();
    prices.extend(output.map(|(_, price)| (Meter::Reasoning, price)));
    prices.extend(fields.get(SEARCH).and_then(search_prices).map(|(_, highest)| (Meter::Search, highest)));
    Ok(prices)
}

pub(super) fn meter(field: &str) -> Option<Meter> {
    PRICES.iter().find(|(name, _)| *name == field).map(|(_, meter)| *meter)
}

/// Parses a price from its text.
pub(super) fn number(raw: &RawValue) -> Result<Exact, SkipReason> {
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
        _ if surcharged_geography(field).is_some() && number(raw).is_ok() => return None,
        _ if field.contains("uplift_multiplier") => return Some(SkipReason::Factor),
        _ if !field.contains("cost") && !field.contains("pricing") => return None,
        _ if raw.get() == "null" => return Some(SkipReason::Null),
        "tiered_pricing" => {
            return match input_ranges(raw) {
                Some(ranges) => {
                    ranges.iter().any(|range| range.has_unknown_price).then_some(SkipReason::PartlyUnknown)
                }
                None => (!held(same_in_all(raw))).then_some(SkipReason::ContextSize),
            };
        }
        SEARCH => {
            return match search_prices(raw) {
                None => Some(SkipReason::NotANumber),
                Some((_, highest)) if highest.is_zero() => Some(SkipReason::ZeroPrice),
                Some((lowest, highest)) => (lowest != highest).then_some(SkipReason::SearchSize),
            };
        }
        "off_peak_pricing" => {
            let all = object(raw).and_then(|fields| prices_of(&fields));
            return (!held(all)).then_some(SkipReason::OffPeak);
        }
        _ => {}
    }
    if meter(field).is_some() || conditional_meter(field).is_some() {
        return number(raw).is_ok_and(|price| price.is_zero()).then_some(SkipReason::ZeroPrice);
    }
    Some(SkipReason::UnknownPrice)
}

pub(super) fn object(raw: &RawValue) -> Option<Members<'_>> {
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
