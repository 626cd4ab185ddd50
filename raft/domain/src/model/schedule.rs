//! Schedules: reports that one node produces after each calendar period and delivers to sinks.

use std::collections::BTreeMap;

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{JobId, KindGroup, KindInfo, ReplayImpact, Sink, SinkType, named};
use crate::records::references::{Reference, to_principals};
use crate::records::{CountBound, Record, sum, texts};

named! {
    Frequency {
        Daily = "daily",
        Weekly = "weekly",
        Monthly = "monthly",
        Quarterly = "quarterly",
        Yearly = "yearly",
        OnDemand = "on_demand",
    }
}

named! {
    /// What a schedule delivers.
    ReportKind {
        CostReport = "cost_report",
        CostExport = "cost_export",
        Sql = "sql",
        Dashboard = "dashboard",
        Statements = "statements",
        Tables = "tables",
        PriceImport = "price_import",
    }
}

impl ReportKind {
    /// Returns the file formats. The first is the default.
    pub fn formats(self) -> &'static [&'static str] {
        match self {
            Self::CostReport | Self::PriceImport => &["csv"],
            Self::CostExport => &["csv", "jsonl", Schedule::FOCUS],
            Self::Sql => &["csv", "jsonl"],
            Self::Dashboard => &["html"],
            Self::Statements => &["pdf", "html", "csv"],
            Self::Tables => &["parquet"],
        }
    }
}

/// The fields are documented in `schedules.proto`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Schedule {
    pub tenant: TenantId,
    pub id: RecordId,
    pub enabled: bool,
    pub frequency: String,
    pub day: String,
    pub at: String,
    pub zone: String,
    pub start_at_ms: u64,
    pub period: String,
    /// The month in which the year of a quarterly or yearly schedule begins. 0: January.
    pub fiscal_year_start: u32,
    pub sinks: Vec<String>,
    pub run_as: String,
    pub run_as_tenant: String,
    pub report: String,
    pub title: String,
    pub format: String,
    pub by: Vec<String>,
    pub focus_version: String,
    pub layout: String,
    pub query: String,
    pub params: BTreeMap<String, String>,
    pub dashboard: String,
    pub tables: Vec<String>,
}

impl Schedule {
    pub const MONTH_TO_DATE: &'static str = "month_to_date";
    pub const FOCUS: &'static str = "focus";
    pub const CLOUDABILITY: &'static str = "cloudability";
    pub const WEEKDAYS: [&'static str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

    /// An enabled schedule with default settings.
    pub fn new(tenant: TenantId, id: RecordId, report: ReportKind, frequency: Frequency) -> Self {
        Self {
            tenant,
            id,
            enabled: true,
            frequency: frequency.name().to_owned(),
            day: String::new(),
            at: String::new(),
            zone: String::new(),
            start_at_ms: 0,
            period: String::new(),
            fiscal_year_start: 0,
            sinks: Vec::new(),
            run_as: String::new(),
            run_as_tenant: String::new(),
            report: report.name().to_owned(),
            title: String::new(),
            format: String::new(),
            by: Vec::new(),
            focus_version: String::new(),
            layout: String::new(),
            query: String::new(),
            params: BTreeMap::new(),
            dashboard: String::new(),
            tables: Vec::new(),
        }
    }

    /// The frequency. No stored schedule has an unknown one.
    pub fn frequency(&self) -> Frequency {
        Frequency::parse(&self.frequency).unwrap_or(Frequency::OnDemand)
    }

    /// The report. No stored schedule has an unknown one.
    pub fn report(&self) -> ReportKind {
        ReportKind::parse(&self.report).unwrap_or(ReportKind::CostReport)
    }

    pub fn format(&self) -> &str {
        if self.format.is_empty() { self.report().formats().first().unwrap_or(&"") } else { &self.format }
    }

    pub fn zone(&self) -> &str {
        if self.zone.is_empty() { "UTC" } else { &self.zone }
    }

    pub fn is_month_to_date(&self) -> bool {
        self.period == Self::MONTH_TO_DATE
    }

    /// Returns the number of whole days between the end of a period and its run; `None` if `day` is invalid.
    pub fn delay_days(&self) -> Option<u8> {
        match self.frequency() {
            _ if self.day.is_empty() => Some(0),
            Frequency::Daily | Frequency::OnDemand => None,
            Frequency::Weekly => {
                (0..).zip(Self::WEEKDAYS).find(|(_, name)| *name == self.day).map(|day| day.0)
            }
            Frequency::Monthly | Frequency::Quarterly | Frequency::Yearly => {
                self.day.parse::<u8>().ok()?.checked_sub(1).filter(|days| *days < 28)
            }
        }
    }

    /// Returns the hour and minute of a run; `None` if `at` is invalid.
    pub fn time_of_day(&self) -> Option<(i8, i8)> {
        if self.at.is_empty() {
            return Some((6, 0));
        }
        let (hour, minute) = self.at.split_once(':').filter(|(_, minute)| minute.len() == 2)?;
        let (hour, minute) = (hour.parse().ok()?, minute.parse().ok()?);
        ((0..24).contains(&hour) && (0..60).contains(&minute)).then_some((hour, minute))
    }

    /// The tenant of the principal `run_as`.
    pub fn run_as_tenant(&self) -> TenantId {
        if self.run_as_tenant.is_empty() { self.tenant.clone() } else { TenantId::system() }
    }

    pub fn job(&self) -> JobId {
        JobId::Schedule { tenant: self.tenant.clone(), schedule: self.id.clone() }
    }

    /// The text fields by their names, except for the id.
    pub fn text_fields(&self) -> [(&'static str, &str); 14] {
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
}

impl Sink {
    /// The form of a bucket that receives the files of schedules, and no events.
    pub const REPORTS: &'static str = "reports";

    /// Whether schedules can deliver to it.
    pub fn takes_reports(&self) -> bool {
        matches!(self.kind(), SinkType::Mail | SinkType::Slack | SinkType::Teams)
            || self.form == Self::REPORTS
    }
}

/// The progress of the schedule with the same id. The fields are documented in `schedules.proto`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScheduleState {
    pub tenant: TenantId,
    pub id: RecordId,
    pub request: u64,
    pub requested_at_ms: u64,
    pub request_from_ms: u64,
    pub request_to_ms: u64,
    pub deliveries: Vec<Delivery>,
}

/// The progress of a schedule for one sink.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Delivery {
    pub sink: String,
    pub since_ms: u64,
    pub until_ms: u64,
    pub attempts: u32,
    pub last_run_at_ms: u64,
    pub last_from_ms: u64,
    pub last_to_ms: u64,
    pub last_error: String,
    pub last_success_at_ms: u64,
    pub request: u64,
    pub request_error: String,
}

/// An administrator's request for one extra run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RunRequest {
    pub tenant: TenantId,
    pub schedule: RecordId,
    pub from_ms: u64,
    pub to_ms: u64,
}

/// The result of one attempt to deliver a run to one sink.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RunResult {
    pub tenant: TenantId,
    pub schedule: RecordId,
    /// The log index of the job's assignment.
    pub fence: u64,
    pub sink: String,
    /// The log index of the request for a manual run; 0 for a scheduled one.
    pub request: u64,
    pub from_ms: u64,
    pub to_ms: u64,
    /// Empty if the report was delivered.
    pub error: String,
    /// Whether a scheduled run that failed stays due.
    pub will_retry: bool,
}

impl Record for Schedule {
    const INFO: KindInfo = KindInfo::new("schedule", "report schedule")
        .summary("Delivers a report after each day, week, month, quarter or year.")
        .listed(KindGroup::Alerts, 90)
        .columns("report frequency sinks enabled")
        .main("id title report format frequency day at zone sinks enabled")
        .presets("report=cost_report frequency=monthly")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| limits::SCHEDULES_PER_TENANT_MAX, "schedules in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str()]),
            texts(self.text_fields().map(|(_, value)| value)),
            texts(self.sinks.iter().chain(&self.by).chain(&self.tables)),
            texts(self.params.iter().flat_map(|(name, value)| [name, value])),
        ])
    }

    fn references(&self) -> Vec<Reference> {
        to_principals(&self.run_as_tenant(), [&self.run_as])
    }
}

/// The most that the numbers of one delivery take.
const DELIVERY_NUMBERS_BYTES: usize = 128;

impl Record for ScheduleState {
    const INFO: KindInfo = KindInfo::new("schedule_state", "schedule state")
        .summary("How far each schedule has delivered, and its last error.")
        .listed(KindGroup::Alerts, 100)
        .columns("requested_at")
        .read_only("The runs of a schedule update its state.")
        .impact(ReplayImpact::None);
    /// There is one for each schedule.
    const BOUND: CountBound = (|_| usize::MAX, "schedule states in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str()]),
            texts(self.deliveries.iter().flat_map(|one| [&one.sink, &one.last_error, &one.request_error])),
            self.deliveries.len().saturating_mul(DELIVERY_NUMBERS_BYTES),
        ])
    }
}
