//! Parses and prints the variants of a price.

use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use super::text::{count, decimal, line, line_json, line_text, units};

/// Parses conditions, lines and a factor, separated by commas: `input_above=200k,output=22.5/1M`.
pub(super) fn parse(text: &str) -> Result<pb::PriceVariant, String> {
    let mut variant = pb::PriceVariant::default();
    for part in text.split(',').map(str::trim) {
        match part.split_once('=') {
            Some(("input_above", tokens)) => variant.input_above = units(tokens)?,
            Some(("service_tier", name)) => name.clone_into(&mut variant.service_tier),
            Some(("speed", name)) => name.clone_into(&mut variant.speed),
            Some(("geography", name)) => name.clone_into(&mut variant.geography),
            Some(("factor", factor)) => variant.factor = decimal(factor)?,
            _ => variant.lines.push(line(part).map_err(|error| {
                format!(
                    "{error}; a variant also takes input_above, service_tier, speed, geography and factor"
                )
            })?),
        }
    }
    Ok(variant)
}

/// Sets a variant in place of the one with the same conditions. One with conditions alone removes it.
pub(super) fn set(all: &mut Vec<pb::PriceVariant>, variant: pb::PriceVariant) {
    let before = all.len();
    all.retain(|other| conditions(other) != conditions(&variant));
    // If there was nothing to remove, the server reports the missing prices.
    if !variant.lines.is_empty() || !variant.factor.is_empty() || all.len() == before {
        all.push(variant);
    }
}

fn conditions(variant: &pb::PriceVariant) -> String {
    let size = if variant.input_above == 0 { String::new() } else { count(variant.input_above) };
    let all = [
        ("input above", &size),
        ("service tier", &variant.service_tier),
        ("speed", &variant.speed),
        ("geography", &variant.geography),
    ];
    let set = all.into_iter().filter(|(_, value)| !value.is_empty());
    set.map(|(name, value)| format!("{name} {value}")).collect::<Vec<_>>().join(", ")
}

pub(super) fn text(variant: &pb::PriceVariant) -> String {
    let factor = (!variant.factor.is_empty()).then(|| format!("tokens times {}", variant.factor));
    let prices: Vec<String> = variant.lines.iter().map(line_text).chain(factor).collect();
    format!("with {}:\n  {}", conditions(variant), prices.join("\n  "))
}

pub(super) fn to_json(variant: &pb::PriceVariant) -> Value {
    json!({
        "input_above": variant.input_above,
        "service_tier": variant.service_tier,
        "speed": variant.speed,
        "geography": variant.geography,
        "lines": variant.lines.iter().map(line_json).collect::<Vec<_>>(),
        "factor": variant.factor,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variants_are_added_replaced_and_removed() {
        let mut all = Vec::new();
        for typed in [
            "speed=fast,factor=6",
            "geography=us,factor=1.1",
            "input_above=200k, service_tier=priority,output=30/1M",
            "speed=fast,factor=2",
            "geography=us",
        ] {
            set(&mut all, parse(typed).unwrap());
        }
        let expected = [
            "with input above 200,000, service tier priority:\n  output 30 per 1,000,000",
            "with speed fast:\n  tokens times 2",
        ];
        assert_eq!(all.iter().map(text).collect::<Vec<_>>(), expected);
        for bad in ["", "tier=flex", "input_above=x", "factor=-1"] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }
}
