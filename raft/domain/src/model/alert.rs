//! Alert rules on events and measurements. One node evaluates each rule and reports its alert instances.

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{JobId, TimeWindow, named};
use std::collections::BTreeMap;

/// Maximum number of first-use alerts per tenant, and of uses that each remembers. Their instances are not subject to a
/// quota.
pub(crate) const FIRST_USES_MAX: (usize, usize) = (2, 20_000);

named! {
    AlertSource {
        Events = "events",
        FirstUse = "first_use",
        Budget = "budget",
        SinkLag = "sink_lag",
        NodeLost = "node_lost",
        Certificate = "certificate",
        Approval = "approval",
        BreakGlass = "break_glass",
    }
}

impl AlertSource {
    /// The fields that approvals have instead of event fields.
    pub const APPROVAL_FIELDS: [&str; 10] =
        ["tenant", "approval", "actor", "wanted", "item", "rule", "reason", "terms", "until", "link"];

    /// Whether each of its alert instances is one approval.
    pub fn is_of_approvals(self) -> bool {
        matches!(self, Self::Approval | Self::BreakGlass)
    }

    pub fn reads_events(self) -> bool {
        matches!(self, Self::Events | Self::FirstUse)
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Alert {
    pub tenant: TenantId,
    pub id: RecordId,
    /// `events`, `first_use`, `budget`, `sink_lag`, `node_lost`, `certificate`, `approval` or `break_glass`.
    /// Empty: `events`.
    pub watch: String,
    pub enabled: bool,
    /// The sinks to notify.
    pub sinks: Vec<String>,
    /// As in a sink.
    pub tenants: Vec<String>,
    /// Patterns for the fields of events or measurements.
    pub filter: BTreeMap<String, String>,
    /// The fields that distinguish alert instances.
    pub group_by: Vec<String>,
    /// A number of events, a budget's percent, or a certificate's days; 0: the default.
    pub threshold: u32,
    pub window_ms: u64,
    /// Empty: `warning`.
    pub severity: String,
    /// Templates, with fields as `{actor}`.
    pub title: String,
    pub text: String,
    /// How often a notification repeats while the count grows; 0: hourly.
    pub repeat_ms: u64,
    /// New instances per hour that are notified individually; 0: ten.
    pub notices_max: u32,
    pub created_at_ms: u64,
    /// Notifications are deferred during these windows.
    pub quiet_hours: Vec<TimeWindow>,
}

/// Replaces each `{name}` for which there is a value.
pub fn fill_template(template: &str, mut value: impl FnMut(&str) -> Option<String>) -> String {
    let mut parts = template.split('{');
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        out += &part
            .split_once('}')
            .and_then(|(name, rest)| Some(value(name)? + rest))
            .unwrap_or_else(|| format!("{{{part}"));
    }
    out
}

impl Alert {
    /// An enabled alert with default settings.
    pub fn new(tenant: TenantId, id: RecordId, watch: AlertSource) -> Self {
        Self {
            tenant,
            id,
            watch: watch.name().to_owned(),
            enabled: true,
            sinks: Vec::new(),
            tenants: Vec::new(),
            filter: BTreeMap::new(),
            group_by: Vec::new(),
            threshold: 0,
            window_ms: 0,
            severity: String::new(),
            title: String::new(),
            text: String::new(),
            repeat_ms: 0,
            notices_max: 0,
            created_at_ms: 0,
            quiet_hours: Vec::new(),
        }
    }

    pub fn watch(&self) -> AlertSource {
        AlertSource::parse(&self.watch).unwrap_or(AlertSource::Events)
    }

    pub fn instances_max(&self) -> usize {
        if self.watch() == AlertSource::FirstUse { FIRST_USES_MAX.1 } else { limits::INSTANCES_PER_ALERT_MAX }
    }

    pub fn job(&self) -> JobId {
        JobId::Watch { tenant: self.tenant.clone(), alert: self.id.clone() }
    }
}
