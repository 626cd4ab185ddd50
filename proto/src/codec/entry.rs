//! Entries of the log: a command with its actor and command id.

use bytes::Bytes;
use only1mcp_domain::command::{Actor, Command, Entry, Origin, Signed, Via};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits;
use prost::Message as _;

use super::error::DecodeError;
use super::messages::{codecs, messages};
use super::parts::{message, required};
use crate::log;
use crate::log::via::Kind;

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

/// Encodes a command as in an entry.
pub fn encode_command(command: &Command) -> Vec<u8> {
    log::Command::from(command).encode_to_vec()
}

fn write_via(via: Via) -> Kind {
    match via {
        Via::ApiKey => Kind::ApiKey(log::Nothing {}),
        Via::ClientCertificate => Kind::ClientCertificate(log::Nothing {}),
        Via::LocalSocket => Kind::LocalSocket(log::Nothing {}),
        Via::Node(node) => Kind::Node(node.0),
    }
}

fn read_via(kind: Kind) -> Via {
    match kind {
        Kind::ApiKey(_) => Via::ApiKey,
        Kind::ClientCertificate(_) => Via::ClientCertificate,
        Kind::LocalSocket(_) => Via::LocalSocket,
        Kind::Node(node) => Via::Node(NodeId(node)),
    }
}

codecs! {
    via[] Via => Option<log::Via>,
        |value| Some(log::Via { kind: Some(write_via(*value)) }),
        |what, wire| required(what, wire.and_then(|via| via.kind)).map(read_via);
}

messages! {
    Entry <=> log::Entry {
        actor: message, command_id: optional_raw, request_digest: raw, observed_at as observed_at_ms: number,
        command: message, signature as signed: optional_message, origin: optional_message,
    }
    Actor <=> log::Actor {
        via: via, tenant: text, principal: text, key: optional_text, ip: optional_parsed, user_agent,
        personal: optional_message, request_id, conditions_met: boxed_message,
    }
    Signed <=> log::Signed { node: number, content: raw, signature: byte_array }
    Origin <=> log::Origin { node: number, entry: raw, signature: byte_array }
}
