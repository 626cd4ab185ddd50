//! Singleton jobs, and the progress that their nodes report.

use only1mcp_domain::command::JobProgress;
use only1mcp_domain::ids::{AuditIndex, NodeId};
use only1mcp_domain::model::{BackupReport, BackupStatus, JobId, SingletonJob};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;

use super::error::DecodeError;
use super::messages::messages;
use super::parts::{Decoded, Text as _, record, required, text};
use crate::log;
use crate::log::duty_id::Kind;

impl From<&JobId> for log::DutyId {
    fn from(id: &JobId) -> Self {
        let kind = match id {
            JobId::Webhook { tenant, webhook } => {
                Kind::Webhook(log::WebhookDuty { tenant: tenant.to_wire(), webhook: webhook.to_wire() })
            }
            JobId::Backup => Kind::Backup(log::BackupJob {}),
            JobId::Controls => Kind::Controls(log::ControlsJob {}),
            JobId::Provider { tenant, provider } => {
                Kind::Provider(log::RecordDuty { tenant: tenant.to_wire(), id: provider.to_wire() })
            }
            JobId::Retention => Kind::Retention(log::RetentionDuty {}),
            JobId::Schedule { tenant, schedule } => {
                Kind::Schedule(log::RecordDuty { tenant: tenant.to_wire(), id: schedule.to_wire() })
            }
            JobId::Sink { tenant, sink } => {
                Kind::Sink(log::RecordDuty { tenant: tenant.to_wire(), id: sink.to_wire() })
            }
            JobId::Watch { tenant, alert } => {
                Kind::Watch(log::RecordDuty { tenant: tenant.to_wire(), id: alert.to_wire() })
            }
        };
        Self { kind: Some(kind) }
    }
}

impl TryFrom<log::DutyId> for JobId {
    type Error = DecodeError;

    fn try_from(wire: log::DutyId) -> Result<Self, DecodeError> {
        Ok(match required("DutyId.kind", wire.kind)? {
            Kind::Webhook(job) => Self::Webhook {
                tenant: text("WebhookDuty.tenant", &job.tenant)?,
                webhook: text("WebhookDuty.webhook", &job.webhook)?,
            },
            Kind::Backup(_) => Self::Backup,
            Kind::Controls(_) => Self::Controls,
            Kind::Provider(job) => Self::Provider {
                tenant: text("RecordDuty.tenant", &job.tenant)?,
                provider: text("RecordDuty.id", &job.id)?,
            },
            Kind::Retention(_) => Self::Retention,
            Kind::Schedule(job) => Self::Schedule {
                tenant: text("RecordDuty.tenant", &job.tenant)?,
                schedule: text("RecordDuty.id", &job.id)?,
            },
            Kind::Sink(job) => Self::Sink {
                tenant: text("RecordDuty.tenant", &job.tenant)?,
                sink: text("RecordDuty.id", &job.id)?,
            },
            Kind::Watch(job) => Self::Watch {
                tenant: text("RecordDuty.tenant", &job.tenant)?,
                alert: text("RecordDuty.id", &job.id)?,
            },
        })
    }
}

messages! {
    JobProgress <=> log::AdvanceDuty { job as duty: message, fence, cursor: number, attempts, last_error }
    BackupStatus <=> log::BackupStatus {
        node: number, interval_ms, is_running, recovery_backup, recovery_point_ms, backup_at_ms, key_table_at_ms
    }
    BackupReport <=> log::BackupReport { fence, status: optional_message, error }
}

pub(super) fn write_job(id: &JobId, job: &SingletonJob) -> log::DutyRow {
    log::DutyRow {
        duty: Some(id.into()),
        node: job.node.map(|node| node.0),
        assigned_at: job.assigned_at,
        cursor: job.cursor.0,
        attempts: job.attempts,
        last_error: job.last_error.clone(),
        told_at_ms: job.reported_at.0,
        backups: job.backups.as_deref().map(Into::into),
    }
}

pub(super) fn read_job(wire: log::DutyRow) -> Decoded<RowValue> {
    let job = SingletonJob {
        node: wire.node.map(NodeId),
        assigned_at: wire.assigned_at,
        cursor: AuditIndex(wire.cursor),
        attempts: wire.attempts,
        last_error: wire.last_error,
        reported_at: TimestampMs(wire.told_at_ms),
        backups: wire.backups.map(BackupStatus::try_from).transpose()?.map(Box::new),
    };
    Ok(RowValue::SingletonJob { id: record("DutyRow.duty", wire.duty)?, job })
}
