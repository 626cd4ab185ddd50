//! Divides the amount of a correction by meter and currency, as the lines of a call divide its cost.

use std::num::NonZeroU128;

use crate::cost::PricedLine;
use crate::money::{PicoUsd, mul_div_ceil};

/// Returns parts that add up to `amount`, in the proportions of `lines`. There are none if the lines cost nothing.
pub fn scaled_parts(lines: &[PricedLine], amount: PicoUsd) -> Vec<PricedLine> {
    let weight = |line: &PricedLine| line.pico_usd.0.unsigned_abs();
    let Some(total) = NonZeroU128::new(lines.iter().map(weight).fold(0, u128::saturating_add)) else {
        return Vec::new();
    };
    // Each part is the difference of two rounded sums, so the rounding errors cancel.
    let (mut weights, mut assigned) = (0_u128, 0_i128);
    let parts = lines.iter().map(|line| {
        weights = weights.saturating_add(weight(line));
        let sum = mul_div_ceil(amount.0.unsigned_abs(), weights, total)
            .ok()
            .and_then(|sum| i128::try_from(sum).ok());
        let sum = sum.map_or(assigned, |sum| sum * amount.0.signum());
        part(line, sum - std::mem::replace(&mut assigned, sum))
    });
    parts.filter(|part| part.pico_usd != PicoUsd::ZERO).collect()
}

/// Returns the parts that turn `before` into `after`.
pub fn parts_between(before: &[PricedLine], after: &[PricedLine]) -> Vec<PricedLine> {
    let mut parts: Vec<PricedLine> = Vec::new();
    let taken_back = before.iter().map(|line| part(line, line.pico_usd.0.saturating_neg()));
    for new in taken_back.chain(after.iter().map(|line| part(line, line.pico_usd.0))) {
        match parts.iter_mut().find(|sum| (sum.meter, sum.exchange) == (new.meter, new.exchange)) {
            Some(sum) => sum.pico_usd.0 = sum.pico_usd.0.saturating_add(new.pico_usd.0),
            None => parts.push(new),
        }
    }
    parts.retain(|part| part.pico_usd != PicoUsd::ZERO);
    parts
}

fn part(line: &PricedLine, pico_usd: i128) -> PricedLine {
    let PricedLine { meter, exchange, .. } = *line;
    PricedLine {
        meter,
        units: 0,
        price: None,
        price_version: 0,
        exchange_version: 0,
        pico_usd: PicoUsd(pico_usd),
        exchange,
    }
}
