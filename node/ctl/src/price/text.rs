//! Parses and prints meters, numbers of units and lines of prices.

use only1mcp_domain::money::Exact;
use only1mcp_domain::price::Meter;
use only1mcp_proto::admin as pb;
pub(crate) use only1mcp_text::grouped;

use crate::parse;

/// A line of a price, as the administrative interface has it.
pub(crate) type Line = pb::PriceLine;

pub(crate) fn meter(text: &str) -> Result<String, String> {
    let known = || Meter::ALL.map(Meter::code).join(", ");
    let meter = Meter::parse(text).ok_or_else(|| format!("{text:?} is not one of {}", known()))?;
    Ok(meter.code().to_owned())
}

/// Parses a number of units, such as `1000`, `10k`, `1M` or `2G`.
pub(crate) fn units(text: &str) -> Result<u64, String> {
    let (digits, factor) = match text.as_bytes().last() {
        Some(b'k' | b'K') => (text.strip_suffix(['k', 'K']), 1_000),
        Some(b'M') => (text.strip_suffix('M'), 1_000_000),
        Some(b'G') => (text.strip_suffix('G'), 1_000_000_000),
        _ => (Some(text), 1_u64),
    };
    let plain = digits.filter(|digits| digits.bytes().all(|byte| byte.is_ascii_digit()));
    let number = plain.and_then(|digits| digits.parse::<u64>().ok()).and_then(|n| n.checked_mul(factor));
    number.ok_or_else(|| format!("{text:?} is not a valid number of units; write 1000000 or 1M"))
}

/// Parses a number of units of `meter`, as [`units`] does. Units of time may also be given as a duration. Units:
/// milliseconds for time.
pub(crate) fn units_of(meter: &str, text: &str) -> Result<u64, String> {
    units(text).or_else(|wrong| {
        if meter == Meter::Second.code() { parse::duration_or_seconds(text) } else { Err(wrong) }
    })
}

/// Parses the number of units that a price is for. Errors: it is 0, which on the wire would stand for 1.
pub(crate) fn unit_of_price(text: &str) -> Result<u64, String> {
    above_zero(units(text)?)
}

fn above_zero(number: u64) -> Result<u64, String> {
    match number {
        0 => Err("a price must be for at least 1 unit".to_owned()),
        number => Ok(number),
    }
}

/// Checks an exact number and returns its text unchanged.
pub(crate) fn decimal(text: &str) -> Result<String, String> {
    Exact::parse(text).map(|_| text.to_owned()).map_err(|error| format!("{text:?} {error}"))
}

/// Parses `METER=PRICE`, `METER=PRICE/UNIT`, `METER=PRICE@TIER` or `METER=PRICE/UNIT@TIER`.
pub(crate) fn line(text: &str) -> Result<Line, String> {
    let (name, rest) = text.split_once('=').ok_or_else(|| format!("{text:?} is not METER=PRICE"))?;
    let meter = meter(name)?;
    let (rest, tier_from) = match rest.split_once('@') {
        Some((rest, tier)) => (rest, units_of(&meter, tier)?),
        None => (rest, 0),
    };
    let (price, unit) = match rest.split_once('/') {
        Some((price, unit)) => (price, above_zero(units_of(&meter, unit)?)?),
        None => (rest, 1),
    };
    Ok(Line { meter, tier_from, unit, price: decimal(price)? })
}

pub(crate) fn line_text(line: &Line) -> String {
    let mut text = format!("{} {}", line.meter, line.price);
    if line.unit != 1 {
        text.push_str(&format!(" per {}", count(line.unit)));
    }
    if line.tier_from != 0 {
        text.push_str(&format!(" from {}", count(line.tier_from)));
    }
    text
}

pub(super) fn line_json(line: &Line) -> serde_json::Value {
    serde_json::json!({"meter": line.meter, "tier_from": line.tier_from, "unit": line.unit, "price": line.price})
}

/// Prints a number with its digits in groups of three.
pub(crate) fn count(number: u64) -> String {
    grouped(&number.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_and_lines_are_parsed_and_printed() {
        for (text, number) in [
            ("0", 0),
            ("1000", 1_000),
            ("10k", 10_000),
            ("1K", 1_000),
            ("1M", 1_000_000),
            ("2G", 2_000_000_000),
        ] {
            assert_eq!(units(text), Ok(number), "{text}");
        }
        for bad in ["", "k", "-1", "+1", "1.5M", "1m", "99999999999G", "1 M"] {
            assert!(units(bad).is_err(), "{bad}");
        }
        let read = line("output=10/1M@5M").unwrap();
        assert_eq!(line_text(&read), "output 10 per 1,000,000 from 5,000,000");
        assert_eq!(line_text(&line("call=2.5e-3").unwrap()), "call 2.5e-3");
        assert_eq!(line("second=0.01/1s"), line("second=0.01/1000"));
        for bad in [
            "output",
            "output=",
            "output=-1",
            "output=NaN",
            "output=1/x",
            "output=1@x",
            "tokens=1",
            "=1",
            "call=1/0",
        ] {
            assert!(line(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn digits_are_grouped_by_three() {
        for (text, shown) in [
            ("0", "0"),
            ("999", "999"),
            ("1000", "1,000"),
            ("-1234567.8901", "-1,234,567.8901"),
            ("123456", "123,456"),
        ] {
            assert_eq!(grouped(text), shown);
        }
    }
}
