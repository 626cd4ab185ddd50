//! Retention of audit payloads.

use only1mcp_domain::audit::{DropRule, EventSet, RetentionClass};
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{AuditIndex, PrincipalId, TenantId};
use only1mcp_domain::model::{
    AppliedDrop, CostFileRewrite, PayloadDrop, Purge, Retention, RetentionDays, TenantRetention,
};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;

use super::error::{DecodeError, Problem};
use super::messages::{messages, pairs};
use super::parts::{Decoded, Raw as _, Text as _, raw, record, text, text_list};
use crate::log;
use crate::log::tenant_retention_row::Purge as Stage;

pairs! {
    (TenantId, PrincipalId): log::HeldPerson { tenant: text, principal: text }
}

messages! {
    RetentionDays <=> log::RetentionDays {
        default, authentication, data_access, configuration, security, compliance, costs,
    }
    Retention <=> log::RetentionRow {
        revision, days: message, wanted, costs_expired_before as costs_expired_before_ms: number,
    }
    CostFileRewrite <=> log::CostFileRewrite { from: raw, address: raw, bytes }
    AppliedDrop <=> log::DroppedRow { drop: message, record: number }
}

impl From<&PayloadDrop> for log::PayloadDrop {
    fn from(drop: &PayloadDrop) -> Self {
        Self {
            first: drop.first.0,
            last: drop.last.0,
            number: drop.number,
            from: drop.from.to_wire(),
            address: drop.address.to_wire(),
            bytes: drop.bytes,
            classes: drop.rule.classes.iter().map(|class| class.number().into()).collect(),
            held: drop.rule.held.iter().map(Into::into).collect(),
            held_tenants: drop.rule.held_tenants.iter().map(TenantId::to_wire).collect(),
            purged: drop.rule.purged.iter().map(TenantId::to_wire).collect(),
            held_fingerprints: drop.rule.held_fingerprints.concat().into(),
            held_call_events_first: drop.rule.held_call_events.first.0,
            held_call_events: drop.rule.held_call_events.bits.clone().into(),
            costs: drop.costs.as_ref().map(Into::into),
            newest_ms: drop.newest.0,
            dropped: drop.dropped,
            digest: drop.digest.to_wire(),
        }
    }
}

fn class(number: u32) -> Decoded<RetentionClass> {
    let known = u8::try_from(number).ok().and_then(RetentionClass::from_number);
    known.ok_or_else(|| {
        DecodeError::new("PayloadDrop.classes", Problem::UnknownNumber { number: number.into() })
    })
}

impl TryFrom<log::PayloadDrop> for PayloadDrop {
    type Error = DecodeError;

    fn try_from(wire: log::PayloadDrop) -> Result<Self, DecodeError> {
        Ok(Self {
            first: AuditIndex(wire.first),
            last: AuditIndex(wire.last),
            number: wire.number,
            from: raw("PayloadDrop.from", &wire.from)?,
            address: raw("PayloadDrop.address", &wire.address)?,
            bytes: wire.bytes,
            rule: DropRule {
                classes: wire.classes.iter().map(|number| class(*number)).collect::<Decoded<_>>()?,
                held: wire.held.into_iter().map(TryInto::try_into).collect::<Decoded<_>>()?,
                held_tenants: text_list("PayloadDrop.held_tenants", &wire.held_tenants)?,
                held_fingerprints: wire.held_fingerprints.as_chunks().0.to_vec(),
                purged: text_list("PayloadDrop.purged", &wire.purged)?,
                held_call_events: EventSet {
                    first: AuditIndex(wire.held_call_events_first),
                    bits: wire.held_call_events.to_vec(),
                },
            },
            newest: TimestampMs(wire.newest_ms),
            dropped: wire.dropped,
            digest: raw("PayloadDrop.digest", &wire.digest)?,
            costs: wire.costs.map(TryInto::try_into).transpose()?,
        })
    }
}

pub(super) fn read_set(wire: log::SetRetention) -> Decoded<Command> {
    let days = record("SetRetention.days", wire.days)?;
    Ok(Command::SetRetention { days, if_revision: wire.if_revision })
}

pub(super) fn read_drop(wire: log::DropPayloads) -> Decoded<Command> {
    let drop = Box::new(record("DropPayloads.drop", wire.drop)?);
    Ok(Command::DropPayloads { fence: wire.fence, drop })
}

pub(super) fn write_of_tenant(tenant: &TenantId, own: &TenantRetention) -> log::TenantRetentionRow {
    let purge = own.purge.as_ref().map(|purge| match purge {
        Purge::Records { last_erased } => {
            Stage::Records(last_erased.as_ref().map(ToString::to_string).unwrap_or_default())
        }
        Purge::Events { last } => Stage::Events(last.0),
        Purge::Done { last } => Stage::Done(last.0),
    });
    log::TenantRetentionRow {
        tenant: tenant.to_wire(),
        costs_expired_before_ms: own.costs_expired_before.0,
        purge,
    }
}

pub(super) fn read_of_tenant(wire: log::TenantRetentionRow) -> Decoded<RowValue> {
    let purge = match wire.purge {
        None => None,
        Some(Stage::Records(id)) => {
            let last_erased =
                (!id.is_empty()).then(|| text("TenantRetentionRow.records", &id)).transpose()?;
            Some(Purge::Records { last_erased })
        }
        Some(Stage::Events(last)) => Some(Purge::Events { last: AuditIndex(last) }),
        Some(Stage::Done(last)) => Some(Purge::Done { last: AuditIndex(last) }),
    };
    let retention =
        TenantRetention { costs_expired_before: TimestampMs(wire.costs_expired_before_ms), purge };
    Ok(RowValue::TenantRetention { tenant: text("TenantRetentionRow.tenant", &wire.tenant)?, retention })
}
