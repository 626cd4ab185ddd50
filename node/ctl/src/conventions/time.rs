//! The time flags `--from`, `--to` and `--period`, which are read in the tenant's reporting calendar.

use anyhow::ensure;
use clap::Args;
use only1mcp_proto::admin as pb;
use only1mcp_text::period::{PeriodError, ReportingCalendar, TimeRange};
use only1mcp_text::whole_number;
use only1mcp_tls::host::HostClock;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::output::line;

/// Returns the tenant's reporting zone and the first month of its fiscal year. For all tenants, they are the caller's.
pub(crate) async fn calendar_settings(session: &Session, tenant: &str) -> anyhow::Result<(String, u32)> {
    let tenant = if tenant == "*" { "" } else { tenant };
    let request = pb::WhoAmIRequest { tenant: tenant.to_owned(), consistency: session.consistency() };
    let caller = session.call(request).await?;
    Ok((caller.reporting_zone, caller.fiscal_year_start))
}

/// Returns the tenant's calendar, in `zone` if that is given.
pub(crate) async fn calendar(
    session: &Session,
    tenant: &str,
    zone: Option<&str>,
) -> anyhow::Result<ReportingCalendar> {
    let (reporting_zone, fiscal_year_start) = calendar_settings(session, tenant).await?;
    Ok(ReportingCalendar::new(zone.unwrap_or(&reporting_zone), fiscal_year_start)?)
}

/// Parses a period, and says so if it leaves out a day that it names.
pub(crate) fn parse_period(
    calendar: &ReportingCalendar,
    text: &str,
    now_ms: u64,
) -> Result<TimeRange, PeriodError> {
    let range = calendar.parse(text, now_ms)?;
    if let Some(notice) = calendar.exclusion_notice(text, now_ms) {
        eprintln!("note: {notice}");
    }
    Ok(range)
}

fn note_excluded_end(calendar: &ReportingCalendar, to: Option<&str>, now_ms: u64) {
    if let Some(to) = to.filter(|to| calendar.named(to, now_ms).is_some()) {
        eprintln!("note: {to} is excluded; to include it, write --period FIRST..={to}");
    }
}

/// The period of a report, and the calendar in which it was read.
pub(crate) struct ReportPeriod {
    pub(crate) range: TimeRange,
    pub(crate) calendar: ReportingCalendar,
}

impl ReportPeriod {
    /// Prints the days below a table, or to standard error beside CSV. Structured output has [`Self::added_to`].
    pub(crate) fn print(&self, session: &Session) -> anyhow::Result<()> {
        if session.printer.is_csv() {
            self.note();
        }
        if session.printer.is_table() { line(&self.text()) } else { Ok(()) }
    }

    /// Prints the days to standard error, for output that has no place for them.
    pub(crate) fn note(&self) {
        eprintln!("{}", self.text());
    }

    fn text(&self) -> String {
        format!("period: {}", self.calendar.describe(self.range))
    }

    /// Adds the fields `first_day`, `last_day` and `zone`.
    pub(crate) fn added_to(&self, mut record: Value) -> Value {
        let [first, last] = self.calendar.days(self.range);
        let added =
            [("first_day", first.as_str()), ("last_day", last.as_str()), ("zone", self.calendar.zone_name())];
        if let Some(fields) = record.as_object_mut() {
            fields.extend(added.map(|(name, value)| (name.to_owned(), json!(value))));
        }
        record
    }
}

// A time range of which either end may be open. clap would show a doc comment as the command's description.
#[derive(Args, Debug, Clone)]
#[group(id = "time_range")]
pub(crate) struct TimeArgs {
    /// The start: a time, such as yesterday, 2026-12-31 or 2026-12-31T09:00Z, or a duration before now, such as 2h.
    #[arg(long, visible_alias = "since", value_name = "TIME", value_parser = valid_time)]
    from: Option<String>,
    /// The end (exclusive), in the same formats.
    #[arg(long, visible_alias = "until", value_name = "TIME", value_parser = valid_time)]
    to: Option<String>,
    /// Instead of --from and --to: a period, such as yesterday, last-month, 2026-Q3, FY2027, 30d or
    /// 2026-11-01..=2026-11-15.
    #[arg(long, value_parser = valid_period, conflicts_with_all = ["from", "to"])]
    period: Option<String>,
    /// Time zone of --from, --to and --period; the tenant's reporting zone by default.
    #[arg(long)]
    zone: Option<String>,
}

/// A plain number is milliseconds since the Unix epoch, unless it is a year.
fn moment(calendar: &ReportingCalendar, text: &str, now_ms: u64) -> Result<u64, PeriodError> {
    whole_number(text)
        .filter(|number| !(1_970..3_000).contains(number))
        .map_or_else(|| calendar.moment(text, now_ms), Ok)
}

fn valid_time(text: &str) -> Result<String, PeriodError> {
    moment(&ReportingCalendar::UTC, text, HostClock.now_ms()).map(|_| text.to_owned())
}

fn valid_period(text: &str) -> Result<String, PeriodError> {
    match ReportingCalendar::UTC.parse(text, HostClock.now_ms()) {
        // The order of ends such as `today` or `FY2027` depends on the tenant's calendar.
        Err(PeriodError::Empty(_)) if text.contains("..") && text.contains(char::is_alphabetic) => {
            Ok(text.to_owned())
        }
        parsed => parsed.map(|_| text.to_owned()),
    }
}

/// The values of [`TimeArgs`].
#[derive(Clone, Copy, Default)]
pub(crate) struct TimeBounds {
    start_ms: Option<u64>,
    end_ms: Option<u64>,
    is_running: bool,
}

impl TimeArgs {
    /// Reads the flags, and prints what they cover to standard error.
    pub(crate) async fn resolve(&self, session: &Session, tenant: &str) -> anyhow::Result<TimeBounds> {
        self.resolve_with(session, tenant, |_, _| None).await
    }

    /// Like [`Self::resolve`], for a command that closes open ends: `close` gets the start and the end.
    pub(crate) async fn resolve_with(
        &self,
        session: &Session,
        tenant: &str,
        close: fn(Option<u64>, Option<u64>) -> Option<TimeRange>,
    ) -> anyhow::Result<TimeBounds> {
        if [&self.from, &self.to, &self.period, &self.zone].into_iter().all(Option::is_none) {
            return Ok(TimeBounds::default());
        }
        let (calendar, now_ms) = (calendar(session, tenant, self.zone.as_deref()).await?, HostClock.now_ms());
        let bounds = if let Some(text) = &self.period {
            let TimeRange { from_ms, to_ms } = parse_period(&calendar, text, now_ms)?;
            TimeBounds { start_ms: Some(from_ms), end_ms: Some(to_ms), is_running: to_ms > now_ms }
        } else {
            note_excluded_end(&calendar, self.to.as_deref().filter(|to| whole_number(to).is_none()), now_ms);
            let time = |text: Option<&str>| text.map(|text| moment(&calendar, text, now_ms)).transpose();
            TimeBounds {
                start_ms: time(self.from.as_deref())?,
                end_ms: time(self.to.as_deref())?,
                is_running: false,
            }
        };
        let open =
            TimeRange { from_ms: bounds.start_ms.unwrap_or(0), to_ms: bounds.end_ms.unwrap_or(now_ms) };
        let range = close(bounds.start_ms, bounds.end_ms).unwrap_or(open);
        if range.from_ms < range.to_ms {
            ReportPeriod { range, calendar }.note();
        }
        Ok(bounds)
    }
}

impl TimeBounds {
    pub(crate) fn start_ms(self) -> Option<u64> {
        self.start_ms
    }

    pub(crate) fn end_ms(self) -> Option<u64> {
        self.end_ms
    }

    /// Returns the end, unless it is that of a period which is not over yet.
    pub(crate) fn past_end_ms(self) -> Option<u64> {
        self.end_ms.filter(|_| !self.is_running)
    }
}

// `--from` and `--to` for commands that always have a period.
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
    /// Returns the range of the flags, or else that of `period`, in the tenant's calendar.
    pub(crate) async fn resolve(
        &self,
        session: &Session,
        tenant: &str,
        period: &str,
        zone: Option<&str>,
    ) -> anyhow::Result<ReportPeriod> {
        let calendar = calendar(session, tenant, zone).await?;
        Ok(ReportPeriod { range: self.range_or(period, &calendar, HostClock.now_ms())?, calendar })
    }

    /// Returns the range of the flags, or else that of `period`.
    pub(crate) fn range_or(
        &self,
        period: &str,
        calendar: &ReportingCalendar,
        now_ms: u64,
    ) -> anyhow::Result<TimeRange> {
        let Some(from) = &self.from else { return Ok(parse_period(calendar, period, now_ms)?) };
        let from_ms = calendar.moment(from, now_ms)?;
        let to_ms = self.to.as_deref().map_or(Ok(now_ms), |to| calendar.moment(to, now_ms))?;
        ensure!(from_ms < to_ms, "--from must be before --to, which is now by default");
        note_excluded_end(calendar, self.to.as_deref(), now_ms);
        Ok(TimeRange { from_ms, to_ms })
    }

    /// Returns the flags as they were typed, or `None` if they are not given.
    pub(crate) fn text(&self) -> Option<String> {
        Some(format!("{}..{}", self.from.as_ref()?, self.to.as_deref().unwrap_or_default()))
    }
}

// The period of SQL queries.
#[derive(Args, Debug)]
pub(crate) struct QueryPeriodArgs {
    /// Set $period_start and $period_end (exclusive) to a period, such as last-month, 2026-Q3 or FY2027.
    #[arg(long)]
    period: Option<String>,
    #[command(flatten)]
    time: ZonedTimeArgs,
}

impl QueryPeriodArgs {
    /// Adds the bounds to the parameters of `queries`, if a period is given.
    /// Errors: the queries would ignore a bound, or it has a value already.
    pub(crate) async fn bind(
        &self,
        session: &Session,
        tenant: &str,
        queries: &[&str],
        parameters: &mut std::collections::BTreeMap<String, String>,
    ) -> anyhow::Result<()> {
        if self.period.is_none() && self.time.from.is_none() {
            return Ok(());
        }
        let period =
            self.time.resolve(session, tenant, self.period.as_deref().unwrap_or_default(), None).await?;
        for (name, value) in period.range.query_parameters() {
            let is_used =
                queries.iter().any(|query| only1mcp_dashboards::parameter_names(query).contains(&name));
            ensure!(
                is_used,
                "no query uses ${name}: add `timestamp >= $period_start AND timestamp < $period_end`"
            );
            ensure!(!parameters.contains_key(&name), "give either a period or --param {name}");
            parameters.insert(name, value);
        }
        period.note();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn number_is_a_year_or_milliseconds() {
        let read = |text| moment(&ReportingCalendar::UTC, text, 1_798_675_200_000).unwrap();
        assert_eq!(["2026", "1767225600000", "1"].map(read), [1_767_225_600_000, 1_767_225_600_000, 1]);
    }

    #[test]
    fn time_flags_are_read_in_the_calendar_of_the_period() {
        let (calendar, now_ms) = (ReportingCalendar::new("Europe/Berlin", 4).unwrap(), 1_798_675_200_000);
        let typed = |from: Option<&str>, to: Option<&str>| {
            ZonedTimeArgs { from: from.map(str::to_owned), to: to.map(str::to_owned) }
                .range_or("today", &calendar, now_ms)
        };
        for (from, to, period) in [
            (Some("2026-11-01"), Some("2026-12-01"), "2026-11"),
            (Some("FY2027"), Some("2026-07"), "2026-Q2"),
            (Some("7d"), None, "7d"),
            (Some("yesterday"), Some("today"), "yesterday"),
            (None, None, "today"),
        ] {
            assert_eq!(typed(from, to).unwrap(), calendar.parse(period, now_ms).unwrap());
        }
        for (from, to) in [("1d", Some("1d")), ("2099-01-01", None), ("soon", None), ("1d", Some("soon"))] {
            assert!(typed(Some(from), to).is_err(), "{from} {to:?}");
        }
    }
}
