//! The time flags `--from`, `--to` and `--period`.

use clap::Args;
use jiff::tz::TimeZone;
use only1mcp_client::period::{TimeRange, range};
use only1mcp_tls::host::HostClock;

use crate::parse::{day_start, duration, past_time, time_in_zone};

// A time range in UTC, of which either end may be open. clap would show a doc comment as the command's description.
#[derive(Args, Debug, Clone, Copy)]
#[group(id = "time_range")]
pub(crate) struct TimeArgs {
    /// The start: a time, such as yesterday, 2026-12-31 or 2026-12-31T09:00Z, or a duration before now, such as 2h.
    #[arg(long, visible_alias = "since", value_name = "TIME", value_parser = past_time)]
    from: Option<u64>,
    /// The end (exclusive), in the same formats.
    #[arg(long, visible_alias = "until", value_name = "TIME", value_parser = past_time)]
    to: Option<u64>,
    /// Instead of --from and --to: today, yesterday, this-month, last-month, this-year, 2026, 2026-11, 2026-11-03, 30d
    /// or FROM..TO, in UTC.
    #[arg(long, value_parser = utc_period, conflicts_with_all = ["from", "to"])]
    period: Option<TimeRange>,
}

fn utc_period(text: &str) -> Result<TimeRange, String> {
    range(text, &TimeZone::UTC, HostClock.now_ms())
}

impl TimeArgs {
    pub(crate) fn start_ms(&self) -> Option<u64> {
        self.period.map(|period| period.from_ms).or(self.from)
    }

    pub(crate) fn end_ms(&self) -> Option<u64> {
        self.period.map(|period| period.to_ms).or(self.to)
    }

    /// Returns the end, unless it is that of a period which is not over yet.
    pub(crate) fn past_end_ms(&self) -> Option<u64> {
        self.period.map(|period| period.to_ms).filter(|end_ms| *end_ms <= HostClock.now_ms()).or(self.to)
    }
}

// `--from` and `--to` for commands that have a `--period` in a time zone.
#[derive(Args, Debug)]
pub(crate) struct ZonedTimeArgs {
    /// Instead of --period, the start: a time, such as 2026-11-01, or a duration before now, such as 7d.
    #[arg(long, visible_alias = "since", value_name = "TIME", conflicts_with = "period")]
    from: Option<String>,
    /// The end (exclusive), in the same formats; now by default.
    #[arg(long, visible_alias = "until", value_name = "TIME", requires = "from", conflicts_with = "period")]
    to: Option<String>,
}

impl ZonedTimeArgs {
    /// Returns the range of the flags, or `None` if they are not given.
    pub(crate) fn range(&self, zone: &TimeZone, now_ms: u64) -> Option<Result<TimeRange, String>> {
        let time = |text: &str| {
            day_start(text, zone, now_ms).unwrap_or_else(|| {
                duration(text).map(|ms| now_ms.saturating_sub(ms)).or_else(|_| time_in_zone(text, zone))
            })
        };
        self.from.as_deref().map(|from| {
            let (from_ms, to_ms) = (time(from)?, self.to.as_deref().map_or(Ok(now_ms), time)?);
            if from_ms < to_ms {
                Ok(TimeRange { from_ms, to_ms })
            } else {
                Err("--from must be before --to, which is now by default".to_owned())
            }
        })
    }

    /// Returns the range of the flags, or else that of `period`.
    pub(crate) fn range_or(&self, period: &str, zone: &TimeZone, now_ms: u64) -> Result<TimeRange, String> {
        self.range(zone, now_ms).unwrap_or_else(|| range(period, zone, now_ms))
    }

    /// Returns the flags as they were typed, or `None` if they are not given.
    pub(crate) fn text(&self) -> Option<String> {
        Some(format!("{}..{}", self.from.as_ref()?, self.to.as_deref().unwrap_or_default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_flags_are_read_in_the_zone_of_the_period() {
        let (zone, now_ms) = (TimeZone::get("Europe/Berlin").unwrap(), 1_798_675_200_000);
        let typed = |from: Option<&str>, to: Option<&str>| {
            ZonedTimeArgs { from: from.map(str::to_owned), to: to.map(str::to_owned) }
                .range_or("today", &zone, now_ms)
        };
        assert_eq!(typed(Some("2026-11-01"), Some("2026-12-01")), range("2026-11", &zone, now_ms));
        assert_eq!(typed(Some("7d"), None), range("7d", &zone, now_ms));
        assert_eq!(typed(Some("yesterday"), Some("today")), range("yesterday", &zone, now_ms));
        assert_eq!(typed(None, None), range("today", &zone, now_ms));
        for (from, to) in [("1d", Some("1d")), ("2099-01-01", None), ("soon", None), ("1d", Some("soon"))] {
            assert!(typed(Some(from), to).is_err(), "{from} {to:?}");
        }
    }
}
