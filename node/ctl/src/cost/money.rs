//! Rounds amounts and shares for tables, half to even, so that columns still add up. Structured output is exact.

use anyhow::Context as _;
use only1mcp_domain::money::{PicoUsd, split_largest_remainder};

/// Parses an amount in the server's answer.
pub(crate) fn amount(text: &str) -> anyhow::Result<PicoUsd> {
    PicoUsd::parse(text).with_context(|| format!("{text:?} is not a valid amount"))
}

/// Rounds amounts to `places` decimals so that their sum is the rounded total. If an amount is negative, each is
/// rounded by itself.
pub(crate) fn column(amounts: &[PicoUsd], total: PicoUsd, places: u8) -> Vec<String> {
    shared(amounts, total, places)
        .unwrap_or_else(|| amounts.iter().map(|amount| amount.rounded(places)).collect())
}

fn shared(amounts: &[PicoUsd], total: PicoUsd, places: u8) -> Option<Vec<String>> {
    let weights = weights(amounts)?;
    let rounded = PicoUsd::parse(&total.rounded(places)).ok()?;
    // One unit of the last decimal place: only whole units are distributed.
    let unit = 10_i128.checked_pow(u32::from(12 - places.min(12)))?;
    let shares = split_largest_remainder(PicoUsd(rounded.0.checked_div(unit)?), &weights).ok()?;
    shares.into_iter().map(|share| Some(PicoUsd(share.0.checked_mul(unit)?).rounded(places))).collect()
}

/// Returns the amounts as weights; `None` if one is negative.
fn weights(amounts: &[PicoUsd]) -> Option<Vec<u128>> {
    amounts.iter().map(|amount| u128::try_from(amount.0).ok()).collect()
}

/// Returns the share of each amount, which add up to 100 %. Units: tenths of a percent. `None` if all amounts are zero,
/// or one is negative.
pub(crate) fn shares(amounts: &[PicoUsd]) -> Option<Vec<u16>> {
    const WHOLE: PicoUsd = PicoUsd(1_000);
    let shares = split_largest_remainder(WHOLE, &weights(amounts)?).ok()?;
    shares.into_iter().map(|share| u16::try_from(share.0).ok()).collect()
}

pub(crate) fn share_text(tenths: u16) -> String {
    format!("{}.{} %", tenths / 10, tenths % 10)
}

/// Draws a bar of twenty places. Any share above zero fills at least one.
pub(crate) fn bar(tenths: u16) -> String {
    const PLACES: u16 = 20;
    let full = tenths.saturating_mul(PLACES).div_ceil(1_000).min(PLACES);
    format!("{}{}", "█".repeat(full.into()), "░".repeat((PLACES - full).into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn usd(texts: &[&str]) -> Vec<PicoUsd> {
        texts.iter().map(|text| PicoUsd::parse(text).unwrap()).collect()
    }

    #[test]
    fn rounded_column_adds_up_to_its_total() {
        let thirds = usd(&["0.333333333333", "0.333333333333", "0.333333333334"]);
        assert_eq!(column(&thirds, PicoUsd(1_000_000_000_000), 2), ["0.33", "0.33", "0.34"]);
        let halves = usd(&["0.005", "0.005", "0.005"]);
        assert_eq!(column(&halves, PicoUsd(15_000_000_000), 2), ["0.01", "0.01", "0.00"]);
        let mixed = usd(&["1.005", "-0.005"]);
        assert_eq!(
            column(&mixed, PicoUsd(1_000_000_000_000), 2),
            ["1.00", "0.00"],
            "each is rounded by itself"
        );
        assert_eq!(column(&[], PicoUsd::ZERO, 2), [""; 0]);
        assert_eq!(column(&usd(&["0", "0"]), PicoUsd::ZERO, 4), ["0.0000", "0.0000"]);
        let exact = usd(&["0.000000000001", "2"]);
        assert_eq!(column(&exact, PicoUsd(2_000_000_000_001), 12), ["0.000000000001", "2.000000000000"]);
    }

    #[test]
    fn shares_add_up_to_100_percent() {
        assert_eq!(shares(&usd(&["1", "1", "1"])), Some(vec![334, 333, 333]));
        assert_eq!(shares(&usd(&["0.000000000001", "1000000"])), Some(vec![0, 1_000]));
        assert_eq!((shares(&usd(&["0"])), shares(&usd(&["2", "-1"]))), (None, None));
        assert_eq!(share_text(334), "33.4 %");
        assert_eq!(bar(0), "░".repeat(20));
        assert_eq!(bar(1), format!("█{}", "░".repeat(19)));
        assert_eq!(bar(1_000), "█".repeat(20));
    }
}
