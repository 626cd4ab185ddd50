//! Converts between XML times and milliseconds since the Unix epoch.

use jiff::Timestamp;
use jiff::civil::date;
use jiff::fmt::temporal::Pieces;

use crate::error::{SamlError, unusable};

/// The precision of the parser: nanoseconds.
const FRACTION_DIGITS_MAX: usize = 9;

pub(crate) fn instant(ms: u64) -> Result<Timestamp, SamlError> {
    let instant = i64::try_from(ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    instant.ok_or_else(|| unusable("this node's clock is out of range"))
}

/// Parses an `xs:dateTime`. A time without an offset is UTC. Source: SAML 2.0 Core, section 1.3.3.
pub(crate) fn parse_ms(text: &str) -> Option<i128> {
    let mut text = text.trim().to_owned();
    if let Some((seconds, rest)) = text.split_once('.') {
        let offset = rest.trim_start_matches(|c: char| c.is_ascii_digit());
        let fraction = rest.get(..(rest.len() - offset.len()).min(FRACTION_DIGITS_MAX))?;
        text = format!("{seconds}.{fraction}{offset}");
    }
    // Not parsed as a `Timestamp`, whose range ends a day before the usual value for "never".
    let pieces = Pieces::parse(&text).ok()?;
    let local = pieces.date().to_datetime(pieces.time()?).duration_since(date(1970, 1, 1).at(0, 0, 0, 0));
    let offset_s = pieces.to_numeric_offset().map_or(0, |offset| offset.seconds());
    Some(local.as_millis() - i128::from(offset_s) * 1000)
}
