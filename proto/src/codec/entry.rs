//! Entries of the log: a command with its actor and command id.

use bytes::Bytes;
use only1mcp_domain::command::{Actor, Command, Entry, Origin, Signed, Via};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits;
use only1mcp_domain::time::TimestampMs;
use prost::Message as _;

use super::error::DecodeError;
use super::fields::boxed_message;
use super::parts::{
    Raw as _, Text as _, fixed, message, optional_raw, optional_text, parsed, raw, record, required, text,
    write_text,
};
use crate::log;

/// Encodes an entry for the Raft log and for forwarding to the leader.
pub fn encode_entry(entry: &Entry) -> Vec<u8> {
    log::Entry::from(entry).encode_to_vec()
}

/// Encodes an entry of activity, whose records are `records` as `encode_records` wrote them.
pub fn encode_batch_entry(entry: &Entry, records: Bytes) -> Vec<u8> {
    let mut wire = log::Entry::from(entry);
    if let Some(log::Command { kind: Some(log::command::Kind::Activity(batch)) }) = &mut wire.command {
        batch.records = records;
    }
    // With spare capacity for the origin.
    let mut bytes = Vec::with_capacity(wire.encoded_len() + 128);
    wire.encode_raw(&mut bytes);
    bytes
}

/// Reads what [`encode_entry`] wrote. A proposer first decodes its own bytes with it, because an entry that cannot be
/// decoded would stop every node that has to apply it.
pub fn decode_entry(bytes: &[u8]) -> Result<Entry, DecodeError> {
    message::<log::Entry>("Entry", bytes, limits::ENTRY_BYTES_MAX)?.try_into()
}

/// Appends the origin to an encoded entry. The result is the same as from [`encode_entry`], because the origin is the
/// last field. Its signature covers the fields before it.
pub fn append_origin(entry: &mut Vec<u8>, origin: &Origin) {
    entry.extend(log::Entry { origin: Some(origin.into()), ..Default::default() }.encode_to_vec());
}

impl From<&Origin> for log::Origin {
    fn from(origin: &Origin) -> Self {
        Self {
            node: origin.node.0,
            entry: origin.entry.to_wire(),
            signature: Bytes::copy_from_slice(&origin.signature),
        }
    }
}

impl From<&Entry> for log::Entry {
    fn from(entry: &Entry) -> Self {
        Self {
            actor: Some((&entry.actor).into()),
            command_id: entry.command_id.map(|id| id.to_wire()),
            request_digest: entry.request_digest.to_wire(),
            observed_at_ms: entry.observed_at.0,
            command: Some((&entry.command).into()),
            signed: entry.signature.as_ref().map(write_signed),
            origin: entry.origin.as_ref().map(Into::into),
        }
    }
}

impl TryFrom<log::Entry> for Entry {
    type Error = DecodeError;

    fn try_from(wire: log::Entry) -> Result<Self, DecodeError> {
        Ok(Self {
            actor: record("Entry.actor", wire.actor)?,
            command_id: optional_raw("Entry.command_id", wire.command_id.as_deref())?,
            request_digest: raw("Entry.request_digest", &wire.request_digest)?,
            observed_at: TimestampMs(wire.observed_at_ms),
            command: record("Entry.command", wire.command)?,
            signature: wire.signed.map(read_signed).transpose()?,
            origin: wire.origin.map(read_origin).transpose()?,
        })
    }
}

pub(super) fn write_signed(signed: &Signed) -> log::Signed {
    log::Signed {
        node: signed.node.0,
        content: signed.content.to_wire(),
        signature: Bytes::copy_from_slice(&signed.signature),
    }
}

pub(super) fn read_signed(wire: log::Signed) -> Result<Signed, DecodeError> {
    Ok(Signed {
        node: NodeId(wire.node),
        content: raw("Signed.content", &wire.content)?,
        signature: fixed("Signed.signature", &wire.signature)?,
    })
}

fn read_origin(wire: log::Origin) -> Result<Origin, DecodeError> {
    Ok(Origin {
        node: NodeId(wire.node),
        entry: raw("Origin.entry", &wire.entry)?,
        signature: fixed("Origin.signature", &wire.signature)?,
    })
}

/// Encodes a command as in an entry.
pub fn encode_command(command: &Command) -> Vec<u8> {
    log::Command::from(command).encode_to_vec()
}

impl From<&Actor> for log::Actor {
    fn from(actor: &Actor) -> Self {
        use log::via::Kind;
        let via = match actor.via {
            Via::ApiKey => Kind::ApiKey(log::Nothing {}),
            Via::ClientCertificate => Kind::ClientCertificate(log::Nothing {}),
            Via::LocalSocket => Kind::LocalSocket(log::Nothing {}),
            Via::Node(node) => Kind::Node(node.0),
        };
        Self {
            tenant: actor.tenant.to_wire(),
            principal: actor.principal.to_wire(),
            key: write_text(actor.key.as_ref()),
            via: Some(log::Via { kind: Some(via) }),
            ip: actor.ip.map(|ip| ip.to_string()),
            user_agent: actor.user_agent.clone(),
            personal: actor.personal.as_ref().map(Into::into),
            request_id: actor.request_id.clone(),
            conditions_met: boxed_message::write(&actor.conditions_met),
        }
    }
}

impl TryFrom<log::Actor> for Actor {
    type Error = DecodeError;

    fn try_from(wire: log::Actor) -> Result<Self, DecodeError> {
        use log::via::Kind;
        let via = match required("Actor.via", wire.via.and_then(|via| via.kind))? {
            Kind::ApiKey(_) => Via::ApiKey,
            Kind::ClientCertificate(_) => Via::ClientCertificate,
            Kind::LocalSocket(_) => Via::LocalSocket,
            Kind::Node(node) => Via::Node(NodeId(node)),
        };
        Ok(Self {
            tenant: text("Actor.tenant", &wire.tenant)?,
            principal: text("Actor.principal", &wire.principal)?,
            key: optional_text("Actor.key", wire.key.as_deref())?,
            via,
            ip: wire.ip.as_deref().map(|ip| parsed("Actor.ip", ip)).transpose()?,
            user_agent: wire.user_agent,
            personal: wire.personal.map(TryInto::try_into).transpose()?,
            request_id: wire.request_id,
            conditions_met: boxed_message::read("Actor.conditions_met", wire.conditions_met)?,
        })
    }
}
