//! Validation and event descriptions of schedules. Their progress is stored by `schedule_state.rs`.

use only1mcp_domain::free_text::{recorded_query, recorded_values};
use only1mcp_domain::ids::{PrincipalId, RecordId, SYSTEM_TENANT, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Frequency, Permission, ReportKind, Schedule, ScheduleState, Sink};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::{Keyed as _, Record as _};
use only1mcp_domain::state::State;
use only1mcp_domain::time::DAY_MS;

use crate::audit::Report;
use crate::authority::Required;
use crate::change::Change;
use crate::describe::texts_by_name;
use crate::json::Object;
use crate::kinds::framework::check_not_report;
use crate::kinds::tenant::not_found;
use crate::kinds::{dashboard, schedule_state};
use crate::records::{Kind, WriteMode};
use crate::singleton_job;
use crate::stops::Switches;
use crate::validate::{Check, distinct, ensure, filled, invalid, list_of, one_of, text, zone};

fn required_choice(field: &str, value: &str, known: &[&str]) -> Check {
    ensure(known.contains(&value), field, &format!("must be one of {}", known.join(", ")))
}

fn check_calendar(schedule: &Schedule, state: &State, old: Option<&Schedule>) -> Check {
    let frequencies: Vec<&str> = Frequency::ALL.iter().map(|frequency| frequency.name()).collect();
    required_choice("frequency", &schedule.frequency, &frequencies)?;
    let valid_days = match schedule.frequency() {
        Frequency::Daily | Frequency::OnDemand => {
            format!("does not apply to the frequency {}", schedule.frequency)
        }
        Frequency::Weekly => format!("must be one of {}", Schedule::WEEKDAYS.join(", ")),
        Frequency::Monthly | Frequency::Quarterly | Frequency::Yearly => "must be 1 to 28".to_owned(),
    };
    ensure(schedule.delay_days().is_some(), "day", &valid_days)?;
    ensure(schedule.time_of_day().is_some(), "at", "must be a time of day, such as 18:30")?;
    zone("zone", schedule.zone())?;
    one_of("period", &schedule.period, &["previous", Schedule::MONTH_TO_DATE])?;
    let is_daily = schedule.frequency() == Frequency::Daily;
    ensure(is_daily || !schedule.is_month_to_date(), "period", "month_to_date needs the frequency daily")?;
    let (field, month) = ("fiscal_year_start", schedule.fiscal_year_start);
    ensure(month <= 12, field, "must be a month from 1 to 12")?;
    let is_long = matches!(schedule.frequency(), Frequency::Quarterly | Frequency::Yearly);
    ensure(month == 0 || is_long, field, "needs the frequency quarterly or yearly")?;
    let is_kept = schedule.start_at_ms == 0 || old.is_some_and(|old| old.start_at_ms == schedule.start_at_ms);
    let is_recent = schedule.start_at_ms >= state.log_time.0.saturating_sub(limits::BACKFILL_MS_MAX);
    ensure(
        is_kept || is_recent,
        "start_at",
        &format!("is more than {} days ago", limits::BACKFILL_MS_MAX / DAY_MS),
    )
}

fn check_report(schedule: &Schedule, state: &State) -> Check {
    use ReportKind::{CostExport, CostReport, Dashboard, PriceImport, Sql, Statements, Tables};
    let has_imports = state.feature_level() >= limits::RELEASE_36;
    let known = ReportKind::ALL.iter().filter(|report| has_imports || **report != PriceImport);
    let reports: Vec<&str> = known.map(|report| report.name()).collect();
    required_choice("report", &schedule.report, &reports)?;
    let report = schedule.report();
    one_of("format", &schedule.format, report.formats())?;
    let options: [(&str, bool, &[ReportKind]); 5] = [
        ("by", schedule.by.is_empty(), &[CostReport]),
        ("query", schedule.query.is_empty(), &[Sql]),
        ("params", schedule.params.is_empty(), &[Sql, Dashboard, PriceImport]),
        ("dashboard", schedule.dashboard.is_empty(), &[Dashboard]),
        ("tables", schedule.tables.is_empty(), &[Tables]),
    ];
    for (field, is_empty, reports) in options {
        let problem = format!("does not apply to the report {}", schedule.report);
        ensure(is_empty || reports.contains(&report), field, &problem)?;
    }
    text("title", &schedule.title, limits::LABEL_BYTES_MAX)?;
    dashboard::params(&schedule.params)?;
    check_focus(schedule)?;
    match report {
        CostReport => {
            list_of("by", schedule.by.len(), limits::SCHEDULE_LIST_MAX)?;
            schedule.by.iter().try_for_each(|name| filled("by", name, limits::NAME_BYTES_MAX))
        }
        CostExport => Ok(()),
        PriceImport => {
            schedule.params.keys().try_for_each(|name| required_choice("params", name, &["url", "only"]))
        }
        Sql => dashboard::query("query", &schedule.query),
        Dashboard => {
            filled("dashboard", &schedule.dashboard, limits::NAME_BYTES_MAX)?;
            let key = RecordId::new(&schedule.dashboard).map(|id| (schedule.tenant.clone(), id));
            let exists = key.is_ok_and(|key| state.plain.dashboards.contains_key(&key));
            let is_built_in = schedule.dashboard == only1mcp_domain::model::Dashboard::BUILT_IN_ID
                && state.feature_level() >= limits::release_35::COST_BASIS;
            if exists || is_built_in { Ok(()) } else { Err(not_found("dashboard", &schedule.dashboard)) }
        }
        Statements => {
            let is_monthly = matches!(schedule.frequency(), Frequency::Monthly | Frequency::OnDemand);
            ensure(is_monthly, "frequency", "must be monthly or on_demand for statements")
        }
        Tables => {
            // Each run writes the partition of one UTC day.
            let is_daily = schedule.frequency() == Frequency::Daily && !schedule.is_month_to_date();
            ensure(is_daily, "frequency", "must be daily, with the period previous, for tables")?;
            ensure(schedule.zone() == "UTC", "zone", "must be UTC for tables")?;
            list_of("tables", schedule.tables.len(), limits::SCHEDULE_LIST_MAX)?;
            distinct("tables", &schedule.tables)?;
            schedule.tables.iter().try_for_each(|name| filled("tables", name, limits::NAME_BYTES_MAX))
        }
    }
}

fn check_focus(schedule: &Schedule) -> Check {
    let is_focus = schedule.format() == Schedule::FOCUS;
    ensure(is_focus || schedule.focus_version.is_empty(), "focus_version", "needs the format focus")?;
    one_of("focus_version", &schedule.focus_version, &["1.0", "1.1", "1.2"])?;
    one_of("layout", &schedule.layout, &[Schedule::CLOUDABILITY])?;
    // Cloudability replaces a whole month by the latest files.
    let covers_month = schedule.is_month_to_date() || schedule.frequency() == Frequency::Monthly;
    let is_readable = ["1.0", "1.1"].contains(&schedule.focus_version.as_str()) && covers_month;
    ensure(
        schedule.layout.is_empty() || is_readable,
        "layout",
        "cloudability needs the format focus, focus_version 1.0 or 1.1, and the period month_to_date or the \
         frequency monthly",
    )
}

fn check_sinks(schedule: &Schedule, state: &State) -> Check {
    // Closing a month or importing prices is useful even if nobody is sent the result.
    let may_have_none =
        !schedule.enabled || matches!(schedule.report(), ReportKind::Statements | ReportKind::PriceImport);
    ensure(
        may_have_none || !schedule.sinks.is_empty(),
        "sinks",
        "is empty: name a sink that receives the report",
    )?;
    list_of("sinks", schedule.sinks.len(), limits::SCHEDULE_LIST_MAX)?;
    distinct("sinks", &schedule.sinks)?;
    schedule.sinks.iter().try_for_each(|id| {
        filled("sinks", id, limits::NAME_BYTES_MAX)?;
        let sink = state.sink(&schedule.tenant, id).ok_or_else(|| not_found("sink", id))?;
        let problem =
            format!("{id} cannot receive reports: use mail, slack, teams, or s3 with `form: reports`");
        ensure(sink.value.takes_reports(), "sinks", &problem)?;
        let problem = format!("{id} cannot receive tables: use s3 with `form: reports`");
        ensure(schedule.report() != ReportKind::Tables || sink.value.form == Sink::REPORTS, "sinks", &problem)
    })
}

/// A principal that is deleted later makes the runs fail, but does not prevent other changes of the schedule.
fn check_principal(schedule: &Schedule, state: &State, old: Option<&Schedule>) -> Check {
    one_of("run_as_tenant", &schedule.run_as_tenant, &[SYSTEM_TENANT])?;
    let id = PrincipalId::new(&schedule.run_as).map_err(|error| invalid("run_as", error.to_string()))?;
    let is_kept = old
        .is_some_and(|old| (&old.run_as, &old.run_as_tenant) == (&schedule.run_as, &schedule.run_as_tenant));
    let exists = state.principals.contains_key(&(schedule.run_as_tenant(), id));
    if is_kept || exists { Ok(()) } else { Err(not_found("principal", &schedule.run_as)) }
}

impl Kind for Schedule {
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::release_24::ANALYTICS;
    type Options = ();

    fn since_level(&self) -> u32 {
        if self.fiscal_year_start == 0 { Self::SINCE_LEVEL } else { limits::release_35::COST_BASIS }
    }

    fn describe(&self, level: u32) -> String {
        let shown = Self { query: recorded_query(level, &self.query), ..self.clone() };
        let set = shown.text_fields().into_iter().filter(|(_, value)| !value.is_empty());
        let object = Object::new().text("id", &self.id);
        let object = match self.fiscal_year_start {
            0 => object,
            month => object.number("fiscal_year_start", u64::from(month)),
        };
        set.fold(object, |object, (name, value)| object.text(name, value))
            .flag("enabled", self.enabled)
            .number("start_at_ms", self.start_at_ms)
            .texts("sinks", &self.sinks)
            .texts("by", &self.by)
            .texts("tables", &self.tables)
            .object("params", texts_by_name(&recorded_values(level, &self.params)))
            .bounded()
    }

    /// A tenant's administrator holds every permission of the tenant's principals, but not those of an operator.
    /// INVARIANT: P7
    fn needed_to_put(&self, _state: &State, _must: WriteMode) -> Required {
        Required::within(&self.run_as_tenant(), Self::PERMISSION)
    }

    fn check(&self, state: &State, old: Option<&Self>, (): &()) -> Check {
        // The id becomes part of file names and object keys.
        let is_word = self.id.as_str().chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
        ensure(is_word, "id", "has other characters than letters, digits, - and _")?;
        check_calendar(self, state, old)?;
        check_report(self, state)?;
        if self.report() != ReportKind::Sql {
            self.check_unused(state)?;
        }
        check_sinks(self, state)?;
        check_principal(self, state, old)
    }

    fn check_unused(&self, state: &State) -> Check {
        check_not_report(state, Self::NAME, (&self.tenant, &self.id), |framework| &framework.schedules)
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        if old.is_none() {
            let cursor = change.state.chain.index;
            singleton_job::create(change, self.job(), cursor);
        }
        schedule_state::follow(change, self, old);
        Ok(report)
    }

    fn switches(&mut self) -> Switches<'_> {
        Switches::of(&mut self.enabled)
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        change.remove_job(&self.job());
        change.remove::<ScheduleState>(&self.key());
        report
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}
