//! Alert rules on events and measurements. One node evaluates each rule and reports its alert instances.

use std::collections::BTreeMap;

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{JobId, KindGroup, KindInfo, ReplayImpact, TimeWindow, named};
use crate::records::references::{Reference, to_filtered};
use crate::records::{CountBound, Record, sum, texts};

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
        Capacity = "capacity",
        Spike = "spike",
        AverageSpike = "average_spike",
        Decoy = "decoy",
        RevokedKey = "revoked_key",
        DormantKey = "dormant_key",
        RefusedTools = "refused_tools",
        NewNetwork = "new_network",
        ResultVolume = "result_volume",
    }
}

impl AlertSource {
    /// The fields that approvals have instead of event fields.
    pub const APPROVAL_FIELDS: [&str; 10] =
        ["tenant", "approval", "actor", "wanted", "item", "rule", "reason", "terms", "until", "link"];
    /// The dimensions of costs by which spike alerts group and filter.
    pub const SPIKE_DIMENSIONS: [&str; 8] =
        ["principal", "project", "cost_center", "team", "tool", "upstream", "model", "provider"];
    /// The fields that the templates of spike alerts have, in addition to the dimensions that they group by.
    pub const SPIKE_FIELDS: [&str; 6] = ["tenant", "actor", "item", "reason", "spent", "usual"];
    /// The fields that the templates of intrusion watches have, in addition to event fields.
    pub const INTRUSION_FIELDS: [&str; 2] = ["evidence", "response"];

    /// The feature level from which alerts can watch it.
    pub fn since_level(self) -> u32 {
        match self {
            Self::Events
            | Self::FirstUse
            | Self::Budget
            | Self::SinkLag
            | Self::NodeLost
            | Self::Certificate => 0,
            Self::Approval | Self::BreakGlass => limits::RELEASE_17,
            Self::Capacity => limits::release_24::GROWTH,
            Self::Spike | Self::AverageSpike => limits::release_24::ANALYTICS,
            Self::Decoy
            | Self::RevokedKey
            | Self::DormantKey
            | Self::RefusedTools
            | Self::NewNetwork
            | Self::ResultVolume => limits::release_24::PROTECTION,
        }
    }

    /// Whether each of its alert instances is one approval.
    pub fn is_of_approvals(self) -> bool {
        matches!(self, Self::Approval | Self::BreakGlass)
    }

    /// Whether it compares today's costs with those of earlier days.
    pub fn is_of_spikes(self) -> bool {
        matches!(self, Self::Spike | Self::AverageSpike)
    }

    /// Whether it looks for signs of a stolen key or a misled agent.
    pub fn is_of_intrusions(self) -> bool {
        matches!(self, Self::Decoy | Self::RevokedKey | Self::DormantKey | Self::RefusedTools)
            || self.learns()
    }

    /// Whether it keeps a [`crate::model::Baseline`] for each key or principal.
    pub fn learns(self) -> bool {
        matches!(self, Self::NewNetwork | Self::ResultVolume)
    }

    pub fn can_be_replayed(self) -> bool {
        self == Self::Events || self.is_of_intrusions()
    }

    pub fn reads_events(self) -> bool {
        matches!(self, Self::Events | Self::FirstUse) || self.is_of_intrusions()
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Alert {
    pub tenant: TenantId,
    pub id: RecordId,
    /// The name of an [`AlertSource`]. Empty: `events`.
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
    /// A number of events, tools or days, or the percent of a budget, a limit or a usual day; 0: the default.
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
    /// Earlier events fire nothing. An intrusion watch gets a new time when it is enabled, and one that revokes keys also
    /// when its rule changes.
    pub created_at_ms: u64,
    /// Notifications are deferred during these windows.
    pub quiet_hours: Vec<TimeWindow>,
    /// For spikes: how far costs must be above the usual amount, in decimal USD; empty: the default.
    pub increase_min: String,
    /// For intrusion watches: whether to revoke the key that fired it.
    pub revoke_key: bool,
    /// How long a key or principal is observed before it can fire the alert; 0: the default.
    pub learning_ms: u64,
    /// For `result_volume`: the least daily total that can fire it; 0: the default.
    pub bytes_min: u64,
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
            increase_min: String::new(),
            revoke_key: false,
            learning_ms: 0,
            bytes_min: 0,
        }
    }

    pub fn watch(&self) -> AlertSource {
        AlertSource::parse(&self.watch).unwrap_or(AlertSource::Events)
    }

    pub fn watches_tenant(&self, tenant: &TenantId) -> bool {
        if self.tenants.is_empty() {
            return self.tenant == *tenant;
        }
        self.tenants.iter().any(|named| named == "*" || named == tenant.as_str())
    }

    pub fn instances_max(&self, feature_level: u32) -> usize {
        if self.watch() == AlertSource::FirstUse {
            limits::first_uses_max(feature_level)
        } else {
            limits::INSTANCES_PER_ALERT_MAX
        }
    }

    pub fn job(&self) -> JobId {
        JobId::Watch { tenant: self.tenant.clone(), alert: self.id.clone() }
    }
}

impl Record for Alert {
    const INFO: KindInfo = KindInfo::new("alert", "alert")
        .summary("Notifies sinks of events, budget levels, cost spikes or signs of intrusion.")
        .listed(KindGroup::Alerts, 20)
        .columns("watch sinks severity enabled")
        .main("id watch threshold window severity enabled revoke_key sinks filter")
        .page("alerts")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| limits::ALERTS_PER_TENANT_MAX, "alerts in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([
                self.tenant.as_str(),
                self.id.as_str(),
                &self.watch,
                &self.severity,
                &self.title,
                &self.text,
            ]),
            texts(self.sinks.iter().chain(&self.tenants).chain(&self.group_by)),
            texts(self.filter.iter().flat_map(|(field, pattern)| [field, pattern])),
            texts(self.quiet_hours.iter().map(|window| &window.zone)),
            texts(Some(&self.increase_min).filter(|amount| !amount.is_empty())),
        ])
    }

    fn references(&self) -> Vec<Reference> {
        to_filtered(&self.tenant, &self.tenants, &self.filter)
    }
}
