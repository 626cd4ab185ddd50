//! Singleton jobs, and the progress that their nodes report.

use only1mcp_domain::command::DutyProgress;
use only1mcp_domain::ids::{AuditIndex, NodeId};
use only1mcp_domain::model::{Duty, DutyId};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;

use super::error::DecodeError;
use super::messages::messages;
use super::parts::{Decoded, Text as _, record, required, text};
use crate::log;
use crate::log::duty_id::Kind;

impl From<&DutyId> for log::DutyId {
    fn from(id: &DutyId) -> Self {
        let kind = match id {
            DutyId::Webhook { tenant, webhook } => {
                Kind::Webhook(log::WebhookDuty { tenant: tenant.to_wire(), webhook: webhook.to_wire() })
            }
            DutyId::Retention => Kind::Retention(log::RetentionDuty {}),
            DutyId::Sink { tenant, sink } => {
                Kind::Sink(log::RecordDuty { tenant: tenant.to_wire(), id: sink.to_wire() })
            }
            DutyId::Watch { tenant, alert } => {
                Kind::Watch(log::RecordDuty { tenant: tenant.to_wire(), id: alert.to_wire() })
            }
        };
        Self { kind: Some(kind) }
    }
}

impl TryFrom<log::DutyId> for DutyId {
    type Error = DecodeError;

    fn try_from(wire: log::DutyId) -> Result<Self, DecodeError> {
        Ok(match required("DutyId.kind", wire.kind)? {
            Kind::Webhook(duty) => Self::Webhook {
                tenant: text("WebhookDuty.tenant", &duty.tenant)?,
                webhook: text("WebhookDuty.webhook", &duty.webhook)?,
            },
            Kind::Retention(_) => Self::Retention,
            Kind::Sink(duty) => Self::Sink {
                tenant: text("RecordDuty.tenant", &duty.tenant)?,
                sink: text("RecordDuty.id", &duty.id)?,
            },
            Kind::Watch(duty) => Self::Watch {
                tenant: text("RecordDuty.tenant", &duty.tenant)?,
                alert: text("RecordDuty.id", &duty.id)?,
            },
        })
    }
}

messages! {
    DutyProgress <=> log::AdvanceDuty { duty: message, fence, cursor: number, attempts, last_error }
}

pub(super) fn write_duty(id: &DutyId, duty: &Duty) -> log::DutyRow {
    log::DutyRow {
        duty: Some(id.into()),
        node: duty.node.map(|node| node.0),
        assigned_at: duty.assigned_at,
        cursor: duty.cursor.0,
        attempts: duty.attempts,
        last_error: duty.last_error.clone(),
        told_at_ms: duty.told_at.0,
    }
}

pub(super) fn read_duty(wire: log::DutyRow) -> Decoded<RowValue> {
    let duty = Duty {
        node: wire.node.map(NodeId),
        assigned_at: wire.assigned_at,
        cursor: AuditIndex(wire.cursor),
        attempts: wire.attempts,
        last_error: wire.last_error,
        told_at: TimestampMs(wire.told_at_ms),
    };
    Ok(RowValue::Duty { id: record("DutyRow.duty", wire.duty)?, duty })
}
