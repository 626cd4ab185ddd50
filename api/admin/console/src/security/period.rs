//! The period of a search: `since` (a duration, a time or a period), or `from` and `to`.

use only1mcp_design::Field;
use only1mcp_files::values::{duration, time_ms};
use only1mcp_text::period::ReportingCalendar;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::params::Params;
use crate::time::{covered_days, fiscal_periods};
use crate::zone::time_input;

const PRESETS: [(&str, &str); 7] = [
    ("15m", "Last 15 minutes"),
    ("1h", "Last hour"),
    ("24h", "Last 24 hours"),
    ("7d", "Last 7 days"),
    ("30d", "Last 30 days"),
    ("90d", "Last 90 days"),
    (ALL, "All time"),
];
const CALENDAR_PRESETS: [(&str, &str); 5] = [
    ("yesterday", "Yesterday"),
    ("this-month", "This month"),
    ("last-month", "Last month"),
    ("last-quarter", "Last quarter"),
    ("last-year", "Last year"),
];
pub(crate) const ALL: &str = "all";

/// Returns `from_ms..to_ms`, where 0 is no bound. `from` and `to` take precedence over `since`.
pub(crate) fn parse(
    calendar: &ReportingCalendar,
    query: &Params,
    default: &str,
    now_ms: u64,
) -> Result<(u64, u64), ConsoleError> {
    let (from_ms, to_ms) = (moment(query.get("from"), now_ms)?, moment(query.get("to"), now_ms)?);
    if to_ms != 0 && to_ms <= from_ms {
        return Err(ConsoleError::Invalid("The end of the period must be after its start.".to_owned()));
    }
    match since(query, default) {
        _ if from_ms != 0 || to_ms != 0 => Ok((from_ms, to_ms)),
        ALL => Ok((0, 0)),
        since => moment(since, now_ms).map(|ms| (ms, 0)).or_else(|_| {
            let range =
                calendar.parse(since, now_ms).map_err(|error| ConsoleError::Invalid(error.to_string()))?;
            Ok((range.from_ms, range.to_ms))
        }),
    }
}

fn since<'a>(query: &'a Params, default: &'a str) -> &'a str {
    Some(query.get("since")).filter(|since| !since.is_empty()).unwrap_or(default)
}

/// Parses a time, or a duration before now. An empty text is 0.
pub(crate) fn moment(text: &str, now_ms: u64) -> Result<u64, ConsoleError> {
    if text.is_empty() {
        return Ok(0);
    }
    let parsed = time_ms(text).or_else(|_| duration(text).map(|ms| now_ms.saturating_sub(ms)));
    parsed.map(|ms| ms.max(1)).map_err(|_| {
        ConsoleError::Invalid(format!(
            "{text:?} is not a time. Enter 2026-12-31T10:00, or a duration such as 7d."
        ))
    })
}

/// The choice of `since`.
pub(super) fn presets(ctx: &Context, default: &str) -> Field {
    let chosen = since(&ctx.query, default);
    let is_period = moment(chosen, ctx.now_ms).is_err();
    let days = if is_period { covered_days(ctx, chosen) } else { String::new() };
    select(&ctx.query, default, &[CALENDAR_PRESETS.as_slice(), fiscal_periods(ctx)].concat(), &days)
}

/// The choice of `since`, for a search that always ends now.
pub(super) fn recent_presets(query: &Params, default: &str) -> Field {
    select(query, default, &[], "")
}

/// Unless `days` is empty, it is the label of the chosen option.
fn select(query: &Params, default: &str, more: &[(&str, &str)], days: &str) -> Field {
    if !query.get("from").is_empty() || !query.get("to").is_empty() {
        return Field::select("since", "Period", [("", "Custom")]);
    }
    let since = since(query, default);
    let mut options = [PRESETS.as_slice(), more].concat();
    if options.iter().all(|(value, _)| *value != since) {
        options.push((since, since));
    }
    // The default stays out of the URL.
    let options = options.into_iter().map(|(value, text)| {
        (
            if value == default { "" } else { value },
            if value == since && !days.is_empty() { days } else { text },
        )
    });
    Field::select("since", "Period", options).value(if since == default { "" } else { since })
}

/// A field for a time, which shows any notation of [`moment`] as a date and time.
pub(crate) fn time_field(query: &Params, name: &str, label: &str, now_ms: u64) -> Field {
    let ms = moment(query.get(name), now_ms).ok().filter(|ms| *ms != 0);
    time_input(name, label, ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exact_times_take_precedence_over_presets() {
        let period = |query: &str| {
            parse(&ReportingCalendar::UTC, &Params::parse(query.as_bytes()), "1h", 10_000_000).ok()
        };
        assert_eq!(period(""), Some((6_400_000, 0)));
        assert_eq!(period("since=all"), Some((0, 0)));
        assert_eq!(period("since=1970-Q1"), Some((0, 90 * 86_400_000)));
        assert_eq!(period("since=7d"), Some((1, 0)));
        assert_eq!(period("since=15m&from=1970-01-01T00:01&to=120000"), Some((60_000, 120_000)));
        assert_eq!((period("from=2&to=2"), period("since=soon")), (None, None));
    }
}
