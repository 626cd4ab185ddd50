//! Validation and event descriptions of schedules. Their progress is stored by `schedule_state.rs`.

use crate::apply::audit::Report;
use crate::apply::authority::Required;
use crate::apply::change::Change;
use crate::apply::describe::texts_by_name;
use crate::apply::json::Object;
use crate::apply::kinds::framework::check_not_report;
use crate::apply::kinds::tenant::not_found;
use crate::apply::kinds::{dashboard, schedule_state};
use crate::apply::records::{CountBound, Kind, WriteMode, sum, texts};
use crate::apply::singleton_job;
use crate::apply::validate::{Check, distinct, ensure, filled, invalid, list_of, one_of, text, zone};
use crate::free_text::{recorded_query, recorded_values};
use crate::ids::{PrincipalId, RecordId, SYSTEM_TENANT, TenantId};
use crate::limits;
use crate::model::{
    Frequency, KindGroup, KindInfo, Permission, ReplayImpact, ReportKind, Schedule, ScheduleState, Sink,
};
use crate::outcome::Rejection;
use crate::state::State;
use crate::time::DAY_MS;

fn required_choice(field: &str, value: &str, known: &[&str]) -> Check {
    ensure(known.contains(&value), field, &format!("must be one of {}", known.join(", ")))
}

impl Schedule {
    /// The text fields by their names, except for the id.
    fn text_fields(&self) -> [(&'static str, &str); 14] {
        [
            ("frequency", &self.frequency),
            ("day", &self.day),
            ("at", &self.at),
            ("zone", &self.zone),
            ("period", &self.period),
            ("run_as", &self.run_as),
            ("run_as_tenant", &self.run_as_tenant),
            ("report", &self.report),
            ("title", &self.title),
            ("format", &self.format),
            ("focus_version", &self.focus_version),
            ("layout", &self.layout),
            ("query", &self.query),
            ("dashboard", &self.dashboard),
        ]
    }

    fn check_calendar(&self, state: &State, old: Option<&Self>) -> Check {
        let frequencies: Vec<&str> = Frequency::ALL.iter().map(|frequency| frequency.name()).collect();
        required_choice("frequency", &self.frequency, &frequencies)?;
        let valid_days = match self.frequency() {
            Frequency::Daily | Frequency::OnDemand => {
                format!("does not apply to the frequency {}", self.frequency)
            }
            Frequency::Weekly => format!("must be one of {}", Self::WEEKDAYS.join(", ")),
            Frequency::Monthly | Frequency::Quarterly | Frequency::Yearly => "must be 1 to 28".to_owned(),
        };
        ensure(self.delay_days().is_some(), "day", &valid_days)?;
        ensure(self.time_of_day().is_some(), "at", "must be a time of day, such as 18:30")?;
        zone("zone", self.zone())?;
        one_of("period", &self.period, &["previous", Self::MONTH_TO_DATE])?;
        let is_daily = self.frequency() == Frequency::Daily;
        ensure(is_daily || !self.is_month_to_date(), "period", "month_to_date needs the frequency daily")?;
        let (field, month) = ("fiscal_year_start", self.fiscal_year_start);
        ensure(month <= 12, field, "must be a month from 1 to 12")?;
        let is_long = matches!(self.frequency(), Frequency::Quarterly | Frequency::Yearly);
        ensure(month == 0 || is_long, field, "needs the frequency quarterly or yearly")?;
        let is_kept = self.start_at_ms == 0 || old.is_some_and(|old| old.start_at_ms == self.start_at_ms);
        let is_recent = self.start_at_ms >= state.log_time.0.saturating_sub(limits::BACKFILL_MS_MAX);
        ensure(
            is_kept || is_recent,
            "start_at",
            &format!("is more than {} days ago", limits::BACKFILL_MS_MAX / DAY_MS),
        )
    }

    fn check_report(&self, state: &State) -> Check {
        use ReportKind::{CostExport, CostReport, Dashboard, Sql, Statements, Tables};
        let reports: Vec<&str> = ReportKind::ALL.iter().map(|report| report.name()).collect();
        required_choice("report", &self.report, &reports)?;
        let report = self.report();
        one_of("format", &self.format, report.formats())?;
        let options: [(&str, bool, &[ReportKind]); 5] = [
            ("by", self.by.is_empty(), &[CostReport]),
            ("query", self.query.is_empty(), &[Sql]),
            ("params", self.params.is_empty(), &[Sql, Dashboard]),
            ("dashboard", self.dashboard.is_empty(), &[Dashboard]),
            ("tables", self.tables.is_empty(), &[Tables]),
        ];
        for (field, is_empty, reports) in options {
            let problem = format!("does not apply to the report {}", self.report);
            ensure(is_empty || reports.contains(&report), field, &problem)?;
        }
        text("title", &self.title, limits::LABEL_BYTES_MAX)?;
        dashboard::params(&self.params)?;
        self.check_focus()?;
        match report {
            CostReport => {
                list_of("by", self.by.len(), limits::SCHEDULE_LIST_MAX)?;
                self.by.iter().try_for_each(|name| filled("by", name, limits::NAME_BYTES_MAX))
            }
            CostExport => Ok(()),
            Sql => dashboard::query("query", &self.query),
            Dashboard => {
                filled("dashboard", &self.dashboard, limits::NAME_BYTES_MAX)?;
                let key = RecordId::new(&self.dashboard).map(|id| (self.tenant.clone(), id));
                let exists = key.is_ok_and(|key| state.plain.dashboards.contains_key(&key));
                let is_built_in = self.dashboard == crate::model::Dashboard::BUILT_IN_ID
                    && state.feature_level() >= limits::FEATURE_LEVEL_COST_BASIS;
                if exists || is_built_in { Ok(()) } else { Err(not_found("dashboard", &self.dashboard)) }
            }
            Statements => {
                let is_monthly = matches!(self.frequency(), Frequency::Monthly | Frequency::OnDemand);
                ensure(is_monthly, "frequency", "must be monthly or on_demand for statements")
            }
            Tables => {
                // Each run writes the partition of one UTC day.
                let is_daily = self.frequency() == Frequency::Daily && !self.is_month_to_date();
                ensure(is_daily, "frequency", "must be daily, with the period previous, for tables")?;
                ensure(self.zone() == "UTC", "zone", "must be UTC for tables")?;
                list_of("tables", self.tables.len(), limits::SCHEDULE_LIST_MAX)?;
                distinct("tables", &self.tables)?;
                self.tables.iter().try_for_each(|name| filled("tables", name, limits::NAME_BYTES_MAX))
            }
        }
    }

    fn check_focus(&self) -> Check {
        let is_focus = self.format() == Self::FOCUS;
        ensure(is_focus || self.focus_version.is_empty(), "focus_version", "needs the format focus")?;
        one_of("focus_version", &self.focus_version, &["1.0", "1.1", "1.2"])?;
        one_of("layout", &self.layout, &[Self::CLOUDABILITY])?;
        // Cloudability replaces a whole month by the latest files.
        let covers_month = self.is_month_to_date() || self.frequency() == Frequency::Monthly;
        let is_readable = ["1.0", "1.1"].contains(&self.focus_version.as_str()) && covers_month;
        ensure(
            self.layout.is_empty() || is_readable,
            "layout",
            "cloudability needs the format focus, focus_version 1.0 or 1.1, and the period month_to_date or the \
             frequency monthly",
        )
    }

    fn check_sinks(&self, state: &State) -> Check {
        // Closing a month is useful even if nobody is sent the statements.
        let may_have_none = !self.enabled || self.report() == ReportKind::Statements;
        ensure(
            may_have_none || !self.sinks.is_empty(),
            "sinks",
            "is empty: name a sink that receives the report",
        )?;
        list_of("sinks", self.sinks.len(), limits::SCHEDULE_LIST_MAX)?;
        distinct("sinks", &self.sinks)?;
        self.sinks.iter().try_for_each(|id| {
            filled("sinks", id, limits::NAME_BYTES_MAX)?;
            let sink = state.sink(&self.tenant, id).ok_or_else(|| not_found("sink", id))?;
            let problem =
                format!("{id} cannot receive reports: use mail, slack, teams, or s3 with `form: reports`");
            ensure(sink.value.takes_reports(), "sinks", &problem)?;
            let problem = format!("{id} cannot receive tables: use s3 with `form: reports`");
            ensure(self.report() != ReportKind::Tables || sink.value.form == Sink::REPORTS, "sinks", &problem)
        })
    }

    /// A principal that is deleted later makes the runs fail, but does not prevent other changes of the schedule.
    fn check_principal(&self, state: &State, old: Option<&Self>) -> Check {
        one_of("run_as_tenant", &self.run_as_tenant, &[SYSTEM_TENANT])?;
        let id = PrincipalId::new(&self.run_as).map_err(|error| invalid("run_as", error.to_string()))?;
        let is_kept =
            old.is_some_and(|old| (&old.run_as, &old.run_as_tenant) == (&self.run_as, &self.run_as_tenant));
        let exists = state.principals.contains_key(&(self.run_as_tenant(), id));
        if is_kept || exists { Ok(()) } else { Err(not_found("principal", &self.run_as)) }
    }
}

impl Kind for Schedule {
    const INFO: KindInfo = KindInfo::new("schedule", "report schedule")
        .summary("Delivers a report after each day, week, month, quarter or year.")
        .listed(KindGroup::Alerts, 90)
        .columns("report frequency sinks enabled")
        .main("id title report format frequency day at zone sinks enabled")
        .presets("report=cost_report frequency=monthly")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: CountBound = (|_| limits::SCHEDULES_PER_TENANT_MAX, "schedules in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_ANALYTICS;
    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn since_level(&self) -> u32 {
        if self.fiscal_year_start == 0 { Self::SINCE_LEVEL } else { limits::FEATURE_LEVEL_COST_BASIS }
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str()]),
            texts(self.text_fields().map(|(_, value)| value)),
            texts(self.sinks.iter().chain(&self.by).chain(&self.tables)),
            texts(self.params.iter().flat_map(|(name, value)| [name, value])),
        ])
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
        self.check_calendar(state, old)?;
        self.check_report(state)?;
        if self.report() != ReportKind::Sql {
            self.check_unused(state)?;
        }
        self.check_sinks(state)?;
        self.check_principal(state, old)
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

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        change.remove_job(&self.job());
        change.remove::<ScheduleState>(&self.key());
        report
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}
