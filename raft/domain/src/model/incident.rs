//! Security incidents: what is under investigation, since when it is known, and whose data must be preserved.

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::Lifetime;
use crate::model::{KindGroup, KindInfo, ReplayImpact, named};
use crate::records::{CountBound, Record, sum, texts};
use crate::time::TimestampMs;

named! {
    /// What a write did to an incident. It is the detail `step` of its event.
    IncidentStep {
        Open = "open",
        Update = "update",
        Close = "close",
        /// A correction after the incident was closed.
        Amend = "amend",
    }
}

/// Empty texts and times of 0 are not set. Units: milliseconds since the Unix epoch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Incident {
    pub tenant: TenantId,
    pub id: RecordId,
    pub title: String,
    pub description: String,
    /// The id of a key. This field and the next four are the scope: an event must match all that are set.
    pub api_key: String,
    pub principal: String,
    pub upstream: String,
    pub since_ms: u64,
    /// Exclusive.
    pub until_ms: u64,
    /// When the organization became aware of the incident.
    pub aware_at_ms: u64,
    /// When the supervisory authority was notified.
    pub notified_at_ms: u64,
    pub closed_at_ms: u64,
    pub resolution: String,
    /// The principals that are under a legal hold while the incident is open.
    pub legal_holds: Vec<String>,
    /// The sinks that are notified when it is opened, updated and closed.
    pub sinks: Vec<String>,
    /// Set by `apply`.
    pub created_at_ms: u64,
}

impl Incident {
    /// The action of the event that records a write.
    pub const ACTION: &'static str = "incident.put";
    /// The time from awareness to the notification of the authority. Source: GDPR, article 33(1).
    pub const NOTIFY_WITHIN_MS: u64 = 72 * 3_600_000;

    /// Creates an open incident without a scope, with its id as the title.
    pub fn new(tenant: TenantId, id: RecordId, aware_at_ms: u64) -> Self {
        Self {
            tenant,
            title: id.to_string(),
            id,
            description: String::new(),
            api_key: String::new(),
            principal: String::new(),
            upstream: String::new(),
            since_ms: 0,
            until_ms: 0,
            aware_at_ms,
            notified_at_ms: 0,
            closed_at_ms: 0,
            resolution: String::new(),
            legal_holds: Vec::new(),
            sinks: Vec::new(),
            created_at_ms: 0,
        }
    }

    pub fn is_open(&self) -> bool {
        self.closed_at_ms == 0
    }

    /// Whether it was notified, or closed without a notification, after its deadline.
    pub fn was_late(&self) -> bool {
        let decided_at_ms = if self.notified_at_ms == 0 { self.closed_at_ms } else { self.notified_at_ms };
        decided_at_ms > Self::deadline_ms(self.aware_at_ms)
    }

    /// Whether it was closed with neither a notification nor a resolution.
    pub fn is_unexplained(&self) -> bool {
        !self.is_open() && self.notified_at_ms == 0 && self.resolution.trim().is_empty()
    }

    /// Returns the notification deadline of an incident that became known at `aware_at_ms`.
    pub fn deadline_ms(aware_at_ms: u64) -> u64 {
        aware_at_ms.saturating_add(Self::NOTIFY_WITHIN_MS)
    }

    /// Describes a scope without its period, as `key k1, upstream crm`.
    pub fn scope_text(api_key: &str, principal: &str, upstream: &str) -> String {
        let all = [("key", api_key), ("principal", principal), ("upstream", upstream)];
        let named = all.into_iter().filter(|(_, id)| !id.is_empty());
        let named: Vec<String> = named.map(|(kind, id)| format!("{kind} {id}")).collect();
        if named.is_empty() { "all activity".to_owned() } else { named.join(", ") }
    }
}

impl Record for Incident {
    const INFO: KindInfo = KindInfo::new("incident", "incident")
        .summary("A security incident, with its legal holds, tickets and notification deadline.")
        .listed(KindGroup::Alerts, 40)
        .columns("title aware_at notified_at closed_at")
        .main("id title aware_at api_key principal upstream since until notified_at legal_holds sinks")
        .page("compliance/incidents")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| limits::INCIDENTS_PER_TENANT_MAX, "incidents in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str()]),
            texts([&self.title, &self.description, &self.resolution]),
            texts([&self.api_key, &self.principal, &self.upstream]),
            texts(self.legal_holds.iter().chain(&self.sinks)),
        ])
    }

    fn lifetime(&self) -> Option<Lifetime> {
        (!self.is_open()).then_some(Lifetime::Until(TimestampMs(self.closed_at_ms)))
    }
}
