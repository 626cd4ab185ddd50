//! What an alert has learned about one key or principal. It is replicated, so a node that takes the alert over need not
//! read the history again.

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::under;
use crate::model::{Alert, KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Baseline {
    pub tenant: TenantId,
    pub id: RecordId,
    pub alert: RecordId,
    /// A tenant and the id of its key or principal, separated by a space.
    pub subject: String,
    /// When learning began.
    pub first_at_ms: u64,
    /// The log time and the audit index of the last event that changed it.
    pub last_at_ms: u64,
    pub last_index: u64,
    /// Oldest first: keyed digests of networks, or the result bytes of consecutive days up to that of `last_at_ms`.
    pub values: Vec<u64>,
}

impl Baseline {
    pub fn new(alert: &Alert, subject: &str, at_ms: u64) -> Self {
        Self {
            tenant: alert.tenant.clone(),
            id: RecordId::under(&alert.id, subject),
            alert: alert.id.clone(),
            subject: subject.to_owned(),
            first_at_ms: at_ms,
            last_at_ms: at_ms,
            last_index: 0,
            values: Vec::new(),
        }
    }
}

impl State {
    pub fn baselines_of(&self, alert: &Alert) -> Vec<&Baseline> {
        under(&self.plain.baselines, &alert.tenant, &alert.id)
    }
}

/// The longest encoding of a 64-bit number.
const VALUE_BYTES: usize = 10;

impl Record for Baseline {
    const INFO: KindInfo = KindInfo::new("baseline", "baseline")
        .summary(
            "The usual networks and data volume of each key or caller, so that alerts notice unusual use.",
        )
        .listed(KindGroup::Alerts, 60)
        .columns("alert subject first_at last_at")
        .read_only("An alert on new networks or result volume keeps one for each key or caller.")
        .impact(ReplayImpact::Everything);
    const BOUND: CountBound = (
        |_| limits::LEARNING_ALERTS_PER_TENANT_MAX * limits::BASELINES_PER_ALERT_MAX,
        "baselines in one tenant",
    );

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.alert.as_str(), &self.subject]),
            self.values.len().saturating_mul(VALUE_BYTES),
        ])
    }
}
