//! Singleton jobs: work that only one node of the cluster does. Each has a holder, a fence and a cursor.

use crate::ids::{AuditIndex, NodeId, RecordId, TenantId, WebhookId};
use crate::time::TimestampMs;

/// The kind of work, and the record it is done for.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum JobId {
    /// Delivering events to a webhook.
    Webhook { tenant: TenantId, webhook: WebhookId },
    /// Taking scheduled backups. A node whose configuration has a schedule creates it.
    Backup,
    /// Checking the controls of all tenants that have a framework, and verifying the chain.
    Controls,
    /// Checking the leases of an identity provider. Feature level 37.
    Provider { tenant: TenantId, provider: RecordId },
    /// Dropping payloads of audit events after their retention time.
    Retention,
    /// Running the reports of a schedule.
    Schedule { tenant: TenantId, schedule: RecordId },
    /// Delivering events to a sink.
    Sink { tenant: TenantId, sink: RecordId },
    /// Evaluating an alert.
    Watch { tenant: TenantId, alert: RecordId },
}

impl std::fmt::Display for JobId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Webhook { tenant, webhook } => write!(f, "webhook {tenant}/{webhook}"),
            Self::Backup => f.write_str("backup"),
            Self::Controls => f.write_str("controls"),
            Self::Provider { tenant, provider } => write!(f, "provider {tenant}/{provider}"),
            Self::Retention => f.write_str("retention"),
            Self::Schedule { tenant, schedule } => write!(f, "schedule {tenant}/{schedule}"),
            Self::Sink { tenant, sink } => write!(f, "sink {tenant}/{sink}"),
            Self::Watch { tenant, alert } => write!(f, "alert {tenant}/{alert}"),
        }
    }
}

/// The state of one singleton job.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SingletonJob {
    /// The holder; `None` until the job is assigned.
    pub node: Option<NodeId>,
    /// The fence: the log index of the entry that assigned the job to `node`, or released it.
    pub assigned_at: u64,
    /// The audit index up to which the work is done.
    pub cursor: AuditIndex,
    /// How often the next step has failed, as last reported.
    pub attempts: u32,
    /// The error of the last failure, without secrets and addresses.
    pub last_error: String,
    /// The log time of the last assignment or report.
    pub reported_at: TimestampMs,
    /// The progress of [`JobId::Backup`], which has no use for `cursor`.
    pub backups: Option<Box<super::BackupStatus>>,
}

impl SingletonJob {
    /// In place of a fence, this marks progress as the result of a sink's test, which any node can report.
    pub const TEST_FENCE: u64 = 0;
    /// The `last_error` of a sink from a failed test until the next delivery or passed test.
    pub const TEST_FAILED: &'static str = "the last test failed: `ctl sink test` shows why";

    /// Returns a singleton job that was never assigned.
    pub fn unassigned() -> Self {
        Self {
            node: None,
            assigned_at: 0,
            cursor: AuditIndex(0),
            attempts: 0,
            last_error: String::new(),
            reported_at: TimestampMs(0),
            backups: None,
        }
    }
}
