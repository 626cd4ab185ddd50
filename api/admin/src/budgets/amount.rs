//! Converts amounts between the API's decimal text and the ledger's integers, exactly and without floats.

use only1mcp_domain::model::Measure;
use only1mcp_domain::money::PicoUsd;

/// Digits after the point of an amount in USD.
const PICO_DIGITS: usize = 12;
/// Length of an amount as text. A 128-bit number has fewer digits.
const TEXT_BYTES_MAX: usize = 64;

/// Parses an amount into units of the measure.
/// Errors: why the text is no amount of that measure.
pub(super) fn parse(measure: Measure, text: &str) -> Result<i128, &'static str> {
    if text.starts_with('-') {
        return Err("is negative");
    }
    let (whole, fraction) = match (measure, text.split_once('.')) {
        (Measure::Cost, Some((_, ""))) => return Err("ends with a decimal point"),
        (Measure::Cost, Some((_, fraction))) if fraction.len() > PICO_DIGITS => {
            return Err("is finer than 1e-12 USD");
        }
        (Measure::Cost, Some(parts)) => parts,
        (Measure::Tokens | Measure::Calls, Some(_)) => return Err("is not a whole number"),
        (_, None) => (text, ""),
    };
    let digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if whole.is_empty() || !digits(whole) || !digits(fraction) {
        return Err("is not a decimal number");
    }
    if whole.len() > TEXT_BYTES_MAX {
        return Err("is too large");
    }
    let padded = match measure {
        Measure::Cost => format!("{whole}{fraction:0<PICO_DIGITS$}"),
        Measure::Tokens | Measure::Calls => whole.to_owned(),
    };
    padded.parse().map_err(|_| "is too large")
}

pub(crate) fn text(measure: Measure, amount: i128) -> String {
    match measure {
        Measure::Cost => PicoUsd(amount).to_string(),
        Measure::Tokens | Measure::Calls => amount.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn usd(pico: i128) -> String {
        text(Measure::Cost, pico)
    }

    #[test]
    fn usd_amounts_convert_exactly_both_ways() {
        for (pico, text) in
            [(0, "0"), (1, "0.000000000001"), (2_500_000_000_000, "2.5"), (10_i128.pow(14), "100")]
        {
            assert_eq!((usd(pico).as_str(), parse(Measure::Cost, text)), (text, Ok(pico)));
        }
        assert_eq!(usd(-2_500_000_000_000), "-2.5");
        assert_eq!(parse(Measure::Cost, "100.50"), Ok(100_500_000_000_000));
        assert_eq!(parse(Measure::Cost, &usd(i128::MAX)), Ok(i128::MAX));
    }

    #[test]
    fn invalid_amounts_are_refused() {
        for bad in ["", "-1", "+1", "1.", ".5", "1e3", "NaN", "1,5", " 1", "0.0000000000001", "1.2.3", "٣"] {
            assert!(parse(Measure::Cost, bad).is_err(), "{bad}");
        }
        for bad in ["", "1.5", "-1", "1.0", "0x10"] {
            assert!(parse(Measure::Calls, bad).is_err(), "{bad}");
        }
        for measure in [Measure::Cost, Measure::Tokens, Measure::Calls] {
            for too_large in ["9".repeat(40), "9".repeat(100_000)] {
                assert_eq!(parse(measure, &too_large), Err("is too large"));
            }
        }
        assert_eq!(parse(Measure::Tokens, "50000"), Ok(50_000));
    }
}
