//! Alert instances: one per group of matching events, kept until it resolves.

use crate::ids::{ApiKeyId, AuditIndex, RecordId, TenantId};
use crate::limits;
use crate::lookup::under;
use crate::model::{Alert, Baseline, KindGroup, KindInfo, ReplayImpact, named};
use crate::records::{CountBound, Record, texts};
use crate::state::State;

named! {
    AlertStep {
        Raise = "raise",
        Repeat = "repeat",
        Resolve = "resolve",
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlertInstance {
    pub tenant: TenantId,
    pub id: RecordId,
    pub alert: RecordId,
    /// Distinguishes it from the alert's other instances.
    pub subject: String,
    pub title: String,
    pub text: String,
    /// The number of occurrences, or the measured value.
    pub count: u64,
    pub opened_at_ms: u64,
    pub last_at_ms: u64,
    /// The number of notifications sent.
    pub notices: u32,
    pub told_at_ms: u64,
    pub told_count: u64,
    /// It gets no individual notification.
    pub is_silent: bool,
}

/// The results of evaluating an alert up to `cursor`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlertEvaluation {
    pub tenant: TenantId,
    pub alert: RecordId,
    pub fence: u64,
    pub cursor: AuditIndex,
    pub open: Vec<AlertInstance>,
    /// Instances that resolve without a notification.
    pub forgotten: Vec<RecordId>,
    /// The notification step, and the instance after it.
    pub notice: Option<(AlertStep, AlertInstance)>,
    pub baselines: Vec<Baseline>,
    pub forgotten_baselines: Vec<RecordId>,
    /// An evaluation leaves one event, so it has either this or a notification.
    pub revocation: Option<KeyRevocation>,
}

/// The revocation of the key that fired an alert.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeyRevocation {
    /// The key's tenant.
    pub tenant: TenantId,
    pub key: ApiKeyId,
    /// The event that fired the alert.
    pub cause: AuditIndex,
    pub evidence: String,
}

/// Why an alert does not revoke a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum KeySpared {
    #[error("the key is no longer valid")]
    Invalid,
    #[error("the key belongs to a tenant that the alert does not watch")]
    OtherTenant,
    #[error("no administrator of its tenant could log in without the key")]
    LastAdministrator,
}

impl AlertEvaluation {
    /// Returns an evaluation without results.
    pub fn new(alert: &Alert, fence: u64, cursor: AuditIndex) -> Self {
        Self {
            tenant: alert.tenant.clone(),
            alert: alert.id.clone(),
            fence,
            cursor,
            open: Vec::new(),
            forgotten: Vec::new(),
            notice: None,
            baselines: Vec::new(),
            forgotten_baselines: Vec::new(),
            revocation: None,
        }
    }
}

impl AlertInstance {
    pub fn new(alert: &Alert, subject: &str, at_ms: u64) -> Self {
        Self {
            tenant: alert.tenant.clone(),
            id: RecordId::under(&alert.id, subject),
            alert: alert.id.clone(),
            subject: subject.to_owned(),
            opened_at_ms: at_ms,
            last_at_ms: at_ms,
            title: String::new(),
            text: String::new(),
            count: 0,
            notices: 0,
            told_at_ms: 0,
            told_count: 0,
            is_silent: false,
        }
    }

    /// Substitutes the current count in a title or text.
    pub fn counted(&self, text: &str) -> String {
        text.replace("{count}", &self.count.to_string())
    }
}

impl State {
    pub fn alert_instances_of(&self, alert: &Alert) -> Vec<&AlertInstance> {
        under(&self.plain.alert_instances, &alert.tenant, &alert.id)
    }
}

impl Record for AlertInstance {
    const INFO: KindInfo = KindInfo::new("matter", "firing alert")
        .summary("The alert instances that have not resolved yet.")
        .listed(KindGroup::Alerts, 30)
        .columns("alert count opened_at last_at")
        .read_only("An alert creates an instance when it fires, and removes it when it resolves.")
        .impact(ReplayImpact::Everything);
    const BOUND: CountBound = (
        |level| {
            (limits::INSTANCES_PER_ALERT_MAX + 1) * limits::ALERTS_PER_TENANT_MAX
                + limits::FIRST_USE_ALERTS_PER_TENANT_MAX * limits::first_uses_max(level)
        },
        "open matters in one tenant",
    );

    fn size_bytes(&self) -> usize {
        texts([
            self.tenant.as_str(),
            self.id.as_str(),
            self.alert.as_str(),
            &self.subject,
            &self.title,
            &self.text,
        ])
    }
}
