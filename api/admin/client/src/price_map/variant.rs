//! Reads the prices of a price map that depend on a request's input size, service tier, speed or geography.

use only1mcp_domain::model::REGIONAL;
use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{Meter, PriceVariant, ServiceMode};
use serde_json::value::RawValue;

use super::file::{Members, SkipReason};
use super::model::{Skip, meter, number, object, paid_lines, whole_number};

/// The service tiers that end the names of fields. The gateway does not forward batches.
const SERVICE_TIERS: [&str; 4] = ["priority", "flex", "ultrafast", "balanced"];

/// Returns the geography whose surcharge a field states: Vertex AI's outside its global endpoint, or OpenAI's in one region.
pub(super) fn surcharged_geography(field: &str) -> Option<&str> {
    let is_vertex = field == "regional_endpoint_uplift_multiplier";
    is_vertex.then_some(REGIONAL).or_else(|| field.strip_prefix("regional_processing_uplift_multiplier_"))
}

/// Returns the variants of a model, in an order that does not depend on the file's.
pub(super) fn variants(fields: &Members<'_>) -> Result<Vec<PriceVariant>, Skip> {
    let mut all: Vec<PriceVariant> = Vec::new();
    for (field, raw) in fields.0.iter().filter(|(_, raw)| raw.get() != "null") {
        let skip = |reason| (Some(field.clone()), reason);
        for variant in of_field(field, raw).map_err(skip)? {
            let Some(known) = all.iter_mut().find(|known| known.has_conditions_of(&variant)) else {
                all.push(variant);
                continue;
            };
            known.lines.extend(variant.lines);
        }
    }
    all.retain(|variant| !variant.lines.is_empty() || variant.factor.is_some());
    for variant in &mut all {
        variant.lines.sort_by_key(|line| line.meter);
        variant.lines.dedup();
    }
    all.sort_by_cached_key(|variant| {
        let ServiceMode { tier, speed, geography } = variant.service.clone();
        (geography, speed, tier, variant.input_above)
    });
    Ok(all)
}

fn of_field(field: &str, raw: &RawValue) -> Result<Vec<PriceVariant>, SkipReason> {
    if let Some((meter, conditions)) = conditional_meter(field) {
        return Ok(vec![PriceVariant { lines: paid_lines([(meter, number(raw)?)]), ..conditions }]);
    }
    let of_range = |range: InputRange| PriceVariant {
        input_above: range.above,
        lines: paid_lines(range.prices),
        ..Default::default()
    };
    let of_factor = |(name, raw): (String, &RawValue)| {
        let service = match name.as_str() {
            "fast" => ServiceMode::new(None, Some("fast"), None),
            geography => ServiceMode::new(None, None, Some(geography)),
        };
        Some(PriceVariant { service, factor: Some(number(raw).ok()?), ..Default::default() })
    };
    Ok(match field {
        "tiered_pricing" => input_ranges(raw).into_iter().flatten().skip(1).map(of_range).collect(),
        "provider_specific_entry" => {
            object(raw).into_iter().flat_map(|fields| fields.0).filter_map(of_factor).collect()
        }
        _ => Vec::from_iter(surcharged_geography(field).and_then(|name| of_factor((name.to_owned(), raw)))),
    })
}

/// Reads a name such as `input_cost_per_token_above_200k_tokens_priority`. The variant has only its conditions.
pub(super) fn conditional_meter(field: &str) -> Option<(Meter, PriceVariant)> {
    let (rest, tier) =
        field.rsplit_once('_').filter(|(_, tier)| SERVICE_TIERS.contains(tier)).unwrap_or((field, ""));
    let (base, input_above) = match rest.strip_suffix("k_tokens").and_then(|rest| rest.rsplit_once("_above_"))
    {
        Some((base, thousands)) => (base, thousands.parse::<u64>().ok()?.checked_mul(1_000)?),
        None => (rest, 0),
    };
    let service = ServiceMode::new(Some(tier), None, None);
    (base != field).then_some((meter(base)?, PriceVariant { input_above, service, ..Default::default() }))
}

/// One item of `tiered_pricing`.
pub(super) struct InputRange {
    above: u64,
    pub prices: Vec<(Meter, Exact)>,
    pub has_unknown_price: bool,
}

/// Returns `None` unless the ranges ascend from 0.
pub(super) fn input_ranges(raw: &RawValue) -> Option<Vec<InputRange>> {
    let range = |fields: &Members<'_>| {
        let ends: Vec<&RawValue> = serde_json::from_str(fields.get("range")?.get()).ok()?;
        let known = fields.0.iter().filter_map(|(field, raw)| Some((meter(field)?, *raw)));
        let mut prices: Vec<_> =
            known.map(|(meter, raw)| Some((meter, number(raw).ok()?))).collect::<Option<_>>()?;
        prices.sort_by_key(|(meter, _)| *meter);
        let has_unknown_price =
            fields.0.iter().any(|(field, _)| field.contains("cost") && meter(field).is_none());
        Some(InputRange { above: whole_number(ends.first()?)?, prices, has_unknown_price })
    };
    let items: Vec<Members<'_>> = serde_json::from_str(raw.get()).ok()?;
    let ranges: Vec<InputRange> = items.iter().map(range).collect::<Option<_>>()?;
    (ranges.first()?.above == 0 && ranges.is_sorted_by(|one, next| one.above < next.above)).then_some(ranges)
}
