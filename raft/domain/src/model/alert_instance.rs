//! Alert instances: one per group of matching events, kept until it resolves.

use crate::ids::{AuditIndex, RecordId, TenantId};
use crate::lookup::under;
use crate::model::{Alert, named};
use crate::state::State;

named! {
    AlertStep {
        Raise = "raise",
        Repeat = "repeat",
        Resolve = "resolve",
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Matter {
    pub tenant: TenantId,
    pub id: RecordId,
    pub alert: RecordId,
    /// What tells it from the alert's other matters.
    pub subject: String,
    pub title: String,
    pub text: String,
    /// How often it happened, or its figure.
    pub count: u64,
    pub opened_at_ms: u64,
    pub last_at_ms: u64,
    /// How many were given of it.
    pub notices: u32,
    pub told_at_ms: u64,
    pub told_count: u64,
    /// It gets no notice of its own.
    pub is_silent: bool,
}

/// What the node that watches for an alert has found up to `cursor`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Findings {
    pub tenant: TenantId,
    pub alert: RecordId,
    pub fence: u64,
    pub cursor: AuditIndex,
    pub open: Vec<Matter>,
    /// Matters that end without a notice.
    pub forgotten: Vec<RecordId>,
    /// The matter as it is after the notice.
    pub notice: Option<(AlertStep, Matter)>,
}

impl Matter {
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

    /// Puts the present count into its title or text.
    pub fn counted(&self, text: &str) -> String {
        text.replace("{count}", &self.count.to_string())
    }
}

impl State {
    pub fn matters_of(&self, alert: &Alert) -> Vec<&Matter> {
        under(&self.plain.matters, &alert.tenant, &alert.id)
    }
}
