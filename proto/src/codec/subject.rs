//! The keys of persons, the generations of those keys, and the personal data that they encrypt.

use imbl::OrdMap;
use only1mcp_domain::command::AdoptKeys;
use only1mcp_domain::ids::{NodeId, PrincipalId, TenantId};
use only1mcp_domain::model::{
    EncryptedSlot, Erased, Erasure, GenerationOffer, HeldGenerations, Personal, Subject, SubjectKey,
    TenantKey, WrappedKey,
};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;

use super::error::DecodeError;
use super::messages::{codecs, messages};
use super::parts::{Decoded, Raw as _, Text as _, raw, record, text};
use crate::{log, model};

codecs! {
    erased_list[] Vec<(TenantId, PrincipalId, Erased)> => Vec<log::ErasedSubject>,
        |value| value.iter().map(|(tenant, id, erased)| write_erased(tenant, id, erased)).collect(),
        |_, wire| wire.into_iter().map(read_erased).collect();
    held_by_node[] OrdMap<NodeId, HeldGenerations> => Vec<log::GenerationsHeld>,
        |value| value.iter().map(|(node, held)| write_held(*node, held)).collect(),
        |_, wire| wire.iter().map(read_held).collect();
}

messages! {
    EncryptedSlot <=> model::Slot { key: raw, commitment: raw, ciphertext: byte_vec }
    TenantKey <=> model::TenantKey { id: raw, by as wrapped_by, bytes as wrapped_key: byte_vec }
    WrappedKey <=> log::WrappedKey { id: raw, generation, bytes as wrapped: byte_vec }
    SubjectKey <=> log::SubjectKey { tenant: text, principal: text, key: message }
    GenerationOffer <=> log::GenerationOffer { generation, check: raw, node: number }
    Erased <=> log::Erased {
        at as at_ms: number, generation, unrecoverable_since as unrecoverable_since_ms: optional_number,
    }
    AdoptKeys <=> log::AdoptKeys { generation, check: raw, keys: message_list, erased: erased_list }
    Erasure <=> log::ErasureRow {
        generation, check: optional_raw, since as since_ms: number, offer: optional_message, wanted, held: held_by_node,
    }
}

/// The id of the key is in the slot and not repeated. Generation 0 stands for no key, because generations begin at 1.
impl From<&Personal> for model::SealedPersonal {
    fn from(personal: &Personal) -> Self {
        let key = personal.key.as_ref();
        Self {
            slot: Some((&personal.slot).into()),
            wrapped_key: key.map(|key| key.bytes.clone()).unwrap_or_default().into(),
            generation: key.map_or(0, |key| key.generation),
            ends_invitation: personal.ends_invitation,
        }
    }
}

impl TryFrom<model::SealedPersonal> for Personal {
    type Error = DecodeError;

    fn try_from(wire: model::SealedPersonal) -> Result<Self, DecodeError> {
        let slot: EncryptedSlot = record("SealedPersonal.slot", wire.slot)?;
        let key = (wire.generation != 0).then(|| WrappedKey {
            id: slot.key,
            generation: wire.generation,
            bytes: wire.wrapped_key.to_vec(),
        });
        Ok(Self { slot, key, ends_invitation: wire.ends_invitation })
    }
}

pub(super) fn write_keys(keys: &[SubjectKey]) -> log::SubjectKeys {
    log::SubjectKeys { keys: keys.iter().map(Into::into).collect() }
}

pub(super) fn read_keys(wire: log::SubjectKeys) -> Decoded<Vec<SubjectKey>> {
    wire.keys.into_iter().map(TryInto::try_into).collect()
}

pub(super) fn write_held(node: NodeId, held: &HeldGenerations) -> log::GenerationsHeld {
    log::GenerationsHeld {
        node: node.0,
        oldest: held.oldest,
        newest: held.newest,
        check: held.check.to_wire(),
        destroyed_at_ms: held.destroyed_at.0,
    }
}

pub(super) fn read_held(wire: &log::GenerationsHeld) -> Decoded<(NodeId, HeldGenerations)> {
    let check = raw("GenerationsHeld.check", &wire.check)?;
    Ok((
        NodeId(wire.node),
        HeldGenerations {
            oldest: wire.oldest,
            newest: wire.newest,
            check,
            destroyed_at: TimestampMs(wire.destroyed_at_ms),
        },
    ))
}

/// Encodes the record of an erased person.
pub fn write_erased(tenant: &TenantId, principal: &PrincipalId, erased: &Erased) -> log::ErasedSubject {
    log::ErasedSubject {
        tenant: tenant.to_wire(),
        principal: principal.to_wire(),
        erased: Some(erased.into()),
    }
}

/// Reads what [`write_erased`] wrote.
pub fn read_erased(wire: log::ErasedSubject) -> Result<(TenantId, PrincipalId, Erased), DecodeError> {
    Ok((
        text("ErasedSubject.tenant", &wire.tenant)?,
        text("ErasedSubject.principal", &wire.principal)?,
        record("ErasedSubject.erased", wire.erased)?,
    ))
}

pub(super) fn write_subject(
    tenant: &TenantId,
    principal: &PrincipalId,
    subject: &Subject,
) -> log::SubjectRow {
    log::SubjectRow {
        tenant: tenant.to_wire(),
        principal: principal.to_wire(),
        key: subject.key.as_ref().map(Into::into),
        hold: subject.hold.clone(),
        erased: subject.erased.as_ref().map(Into::into),
        vacated_at_ms: subject.vacated_at.map(|at| at.0),
        sessions_ended_at_ms: subject.sessions_ended_at.map(|at| at.0),
        login_groups: subject.login_groups.clone(),
        is_match_unconfirmed: subject.is_match_unconfirmed,
        earlier_holders: subject.earlier_holders,
        disabled_by: subject.disabled_by.as_ref().map(ToString::to_string),
    }
}

pub(super) fn read_subject(wire: log::SubjectRow) -> Decoded<RowValue> {
    Ok(RowValue::Subject {
        tenant: text("SubjectRow.tenant", &wire.tenant)?,
        principal: text("SubjectRow.principal", &wire.principal)?,
        subject: Subject {
            key: wire.key.map(TryInto::try_into).transpose()?,
            hold: wire.hold,
            erased: wire.erased.map(TryInto::try_into).transpose()?,
            vacated_at: wire.vacated_at_ms.map(TimestampMs),
            sessions_ended_at: wire.sessions_ended_at_ms.map(TimestampMs),
            login_groups: wire.login_groups,
            is_match_unconfirmed: wire.is_match_unconfirmed,
            earlier_holders: wire.earlier_holders,
            disabled_by: wire.disabled_by.map(|id| text("SubjectRow.disabled_by", &id)).transpose()?,
        },
    })
}
