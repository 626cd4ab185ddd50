//! Batches of a node's activity. A batch contains its records as bytes, because its digest is computed from those
//! bytes.

use std::mem::take;
use std::net::IpAddr;

use bytes::{Buf, Bytes};
use only1mcp_domain::activity::{
    Admission, Batch, CallOutcome, Caller, Completion, ItemKind, NoticeKind, ProviderToolAccess, Record,
    Refusal, RulesMet, SessionEvent, Unauthenticated,
};
use only1mcp_domain::cost::CostOwner;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::Revision;
use only1mcp_domain::limits;
use only1mcp_domain::model::Tags;
use only1mcp_domain::time::TimestampMs;
use prost::Message as _;
use prost::encoding::{DecodeContext, WireType, decode_key, skip_field};

use super::calls::{read_record, write_record};
use super::error::{DecodeError, Problem};
use super::fields::message_list;
use super::flow::{read_flow, write_flow};
use super::messages::{codecs, messages, pairs};
use super::parts::{
    Decoded, Raw as _, Text as _, enumeration, optional_text, raw, record, required, text, text_list,
    wire_enum, write_list,
};
use super::wire::{Reader, Writer};
use crate::log::completion;
use crate::log::record::Kind;
use crate::{log, model};

/// The tag of `log::Records.records`.
const RECORDS: u32 = 1;

wire_enum!(ItemKind, log::ItemKind, "ItemKind", [Tool, Prompt, Resource, Administration, ApiKey, Model]);
wire_enum!(NoticeKind, log::NoticeKind, "NoticeKind", [Startup, Shutdown, Alarm, Keys]);
wire_enum!(
    CallOutcome,
    log::CallOutcome,
    "CallOutcome",
    [Success, ToolError, UpstreamError, UpstreamFailed, TimedOut, Cancelled, Withheld, Unknown]
);

/// Encodes the records of a batch. These bytes are journaled, and their SHA3-256 hash is the batch's digest.
pub fn encode_records(records: &[Record]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(records.len() * 384);
    for record in records {
        Writer(&mut bytes).nested(RECORDS, |out| write_record(out, record));
    }
    bytes
}

/// Reads what [`encode_records`] wrote.
pub fn decode_records(bytes: &[u8]) -> Result<Vec<Record>, DecodeError> {
    let found = count_records(bytes)?;
    for (found, max) in [(found, limits::BATCH_RECORDS_MAX), (bytes.len(), limits::BATCH_BYTES_MAX)] {
        if found > max {
            return Err(DecodeError::new(
                "Batch.records",
                Problem::TooLarge { found: found as u64, max: max as u64 },
            ));
        }
    }
    let malformed = |error| DecodeError::invalid("Batch.records", error);
    let (mut records, mut rest) = (Vec::with_capacity(found), bytes);
    while !rest.is_empty() {
        let mut next = Reader(rest);
        if let Some(record) = next.optional(RECORDS).and_then(read_record) {
            records.push(record);
            rest = next.0;
            continue;
        }
        let mut wire = log::Records::default();
        let (tag, wire_type) = decode_key(&mut rest).map_err(malformed)?;
        wire.merge_field(tag, wire_type, &mut rest, DecodeContext::default()).map_err(malformed)?;
        if let Some(record) = wire.records.pop() {
            records.push(record.try_into()?);
        }
    }
    Ok(records)
}

/// Counts records without decoding them, because an empty record has two bytes here and hundreds in memory.
fn count_records(mut bytes: &[u8]) -> Decoded<usize> {
    let malformed = |error| DecodeError::invalid("Batch.records", error);
    let mut count = 0;
    while bytes.has_remaining() {
        let (tag, wire_type) = decode_key(&mut bytes).map_err(malformed)?;
        skip_field(wire_type, tag, &mut bytes, DecodeContext::default()).map_err(malformed)?;
        count += usize::from(tag == RECORDS && wire_type == WireType::LengthDelimited);
    }
    Ok(count)
}

impl From<&Record> for log::Record {
    fn from(record: &Record) -> Self {
        let kind = match record {
            Record::Admission(admission) => Kind::Admission(Box::new((&**admission).into())),
            Record::Completion(completion) => Kind::Completion(completion.into()),
            Record::Refusal(refusal) => Kind::Refusal(Box::new((&**refusal).into())),
            Record::SessionOpened(event) => Kind::SessionOpened((&**event).into()),
            Record::SessionClosed(event) => Kind::SessionClosed((&**event).into()),
            Record::Unauthenticated(failures) => Kind::Unauthenticated(failures.into()),
            Record::KeyUsed { key, at } => Kind::KeyUsed(log::KeyUsed { key: key.to_wire(), at_ms: at.0 }),
            Record::Ask(ask) => Kind::Ask((&**ask).into()),
            Record::Return(parts) => Kind::Returned(super::ledger::write_returned(parts)),
            Record::Restarted { complete } => Kind::Restarted(*complete),
            Record::Alone { journaled } => Kind::Alone(*journaled),
            Record::SettledThrough(at) => Kind::SettledThroughMs(at.0),
            Record::NodeNotice { kind, detail } => Kind::NodeNotice(log::NodeNotice {
                kind: log::NoticeKind::from(*kind).into(),
                detail: detail.clone(),
            }),
            Record::Delivered(delivered) => Kind::Delivered(Box::new((&**delivered).into())),
            Record::AuditRead(read) => Kind::AuditRead((&**read).into()),
        };
        Self { kind: Some(kind) }
    }
}

impl TryFrom<log::Record> for Record {
    type Error = DecodeError;

    fn try_from(wire: log::Record) -> Result<Self, DecodeError> {
        Ok(match required("Record.kind", wire.kind)? {
            Kind::Admission(admission) => Self::Admission(Box::new((*admission).try_into()?)),
            Kind::Completion(completion) => Self::Completion(completion.try_into()?),
            Kind::Refusal(refusal) => Self::Refusal(Box::new((*refusal).try_into()?)),
            Kind::SessionOpened(event) => Self::SessionOpened(Box::new(event.try_into()?)),
            Kind::SessionClosed(event) => Self::SessionClosed(Box::new(event.try_into()?)),
            Kind::Unauthenticated(failures) => Self::Unauthenticated(failures.try_into()?),
            Kind::KeyUsed(used) => {
                Self::KeyUsed { key: text("KeyUsed.key", &used.key)?, at: TimestampMs(used.at_ms) }
            }
            Kind::Ask(ask) => Self::Ask(Box::new(ask.try_into()?)),
            Kind::Returned(returned) => Self::Return(super::ledger::read_returned(returned)?),
            Kind::Restarted(complete) => Self::Restarted { complete },
            Kind::Alone(journaled) => Self::Alone { journaled },
            Kind::SettledThroughMs(at) => Self::SettledThrough(TimestampMs(at)),
            Kind::NodeNotice(notice) => Self::NodeNotice {
                kind: enumeration::<log::NoticeKind, _>("NodeNotice.kind", notice.kind)?,
                detail: notice.detail,
            },
            Kind::Delivered(delivered) => Self::Delivered(Box::new((*delivered).try_into()?)),
            Kind::AuditRead(read) => Self::AuditRead(Box::new(read.try_into()?)),
        })
    }
}

codecs! {
    records[] Vec<Record> => Bytes,
        |value| encode_records(value).into(),
        |_, wire| decode_records(&wire);
}

pairs! {
    (IpAddr, u64): log::UnauthenticatedSource { ip: parsed, count: identity }
    (String, u64): completion::TakenOut { what: identity, count: identity }
}

messages! {
    Batch <=> log::Batch { node: number, incarnation: number, sequence, digest: raw, records: records }
    Caller <=> log::Caller {
        tenant: text, principal: text, key: optional_text, session: optional_raw, project: optional_text,
        ip: optional_parsed, user_agent, personal: optional_message, request_id, agent: optional_text,
        agent_session,
    }
    ProviderToolAccess <=> log::ProviderToolAccess { tool, grant: text, role_path: text_list }
    SessionEvent <=> log::SessionEvent {
        caller: message, tenant: text, client_name, client_version, protocol_version,
        observed_at as observed_at_ms: number,
    }
}

impl From<&Admission> for log::Admission {
    fn from(admission: &Admission) -> Self {
        Self {
            call: admission.call.to_wire(),
            caller: Some((&admission.caller).into()),
            kind: log::ItemKind::from(admission.kind).into(),
            item: admission.item.clone(),
            upstream: admission.upstream.to_wire(),
            argument_digest: admission.argument_digest.to_wire(),
            decision: admission.decision.to_wire(),
            grant: admission.grant.to_wire(),
            role_path: write_list(&admission.role_path),
            revision: admission.revision.0,
            mode: model::SealMode::from(admission.mode).into(),
            observed_at_ms: admission.observed_at.0,
            tenant: admission.tenant.to_wire(),
            holds: admission.holds.iter().map(Into::into).collect(),
            ..admission_extras(admission)
        }
    }
}

/// Converts only the fields that `calls.rs` does not write.
pub(super) fn admission_extras(admission: &Admission) -> log::Admission {
    let RulesMet {
        approvals,
        flow,
        conditional,
        observed,
        findings,
        recording,
        data,
        encrypted_item,
        provider_tools,
    } = &admission.rules;
    log::Admission {
        quote: admission.quote.as_deref().map(Into::into),
        tags: admission.tags.clone(),
        counts: admission.counts.iter().map(Into::into).collect(),
        approvals: write_list(approvals),
        conditional: write_list(conditional),
        observed: write_list(observed),
        owner: admission.owner.as_deref().map(Into::into),
        findings: message_list::write(findings),
        flow: write_flow(*flow),
        recording: recording.as_deref().map(Into::into),
        data: data.as_deref().map(Into::into),
        encrypted_item: encrypted_item.clone(),
        provider_tools: message_list::write(provider_tools),
        ..log::Admission::default()
    }
}

impl TryFrom<log::Admission> for Admission {
    type Error = DecodeError;

    fn try_from(mut wire: log::Admission) -> Result<Self, DecodeError> {
        let admission = Self {
            call: raw("Admission.call", &wire.call)?,
            caller: record("Admission.caller", wire.caller.take())?,
            tenant: text("Admission.tenant", &wire.tenant)?,
            kind: enumeration::<log::ItemKind, _>("Admission.kind", wire.kind)?,
            item: take(&mut wire.item),
            upstream: text("Admission.upstream", &wire.upstream)?,
            argument_digest: raw("Admission.argument_digest", &wire.argument_digest)?,
            decision: raw("Admission.decision", &wire.decision)?,
            grant: text("Admission.grant", &wire.grant)?,
            role_path: text_list("Admission.role_path", &wire.role_path)?,
            revision: Revision(wire.revision),
            mode: enumeration::<model::SealMode, _>("Admission.mode", wire.mode)?,
            observed_at: TimestampMs(wire.observed_at_ms),
            holds: message_list::read("Admission.holds", take(&mut wire.holds))?,
            rules: RulesMet::default(),
            counts: Vec::new(),
            quote: None,
            tags: Tags::new(),
            owner: None,
        };
        with_admission_extras(admission, wire)
    }
}

/// Sets the fields that [`admission_extras`] converts.
pub(super) fn with_admission_extras(admission: Admission, wire: log::Admission) -> Decoded<Admission> {
    Ok(Admission {
        rules: RulesMet {
            flow: read_flow(wire.flow)?,
            approvals: text_list("Admission.approvals", &wire.approvals)?,
            conditional: text_list("Admission.conditional", &wire.conditional)?,
            observed: text_list("Admission.observed", &wire.observed)?,
            findings: message_list::read("Admission.findings", wire.findings)?,
            encrypted_item: wire.encrypted_item,
            provider_tools: message_list::read("Admission.provider_tools", wire.provider_tools)?,
            recording: wire.recording.map(TryInto::try_into).transpose()?.map(Box::new),
            data: wire.data.map(TryInto::try_into).transpose()?.map(Box::new),
        },
        counts: message_list::read("Admission.counts", wire.counts)?,
        quote: wire.quote.map(TryInto::try_into).transpose()?.map(Box::new),
        tags: wire.tags,
        owner: wire.owner.map(CostOwner::try_from).transpose()?.map(Into::into),
        ..admission
    })
}

impl From<&Completion> for log::Completion {
    fn from(completion: &Completion) -> Self {
        Self {
            call: completion.call.to_wire(),
            tenant: completion.tenant.to_wire(),
            outcome: log::CallOutcome::from(completion.outcome).into(),
            result_digest: completion.result_digest.to_wire(),
            result_bytes: completion.result_bytes,
            duration_ms: completion.duration_ms,
            observed_at_ms: completion.observed_at.0,
            charges: completion.charges.iter().map(Into::into).collect(),
            ..completion_extras(completion)
        }
    }
}

/// Converts only the fields that `calls.rs` does not write.
pub(super) fn completion_extras(completion: &Completion) -> log::Completion {
    log::Completion {
        cost: completion.cost.as_deref().map(Into::into),
        taken_out: message_list::write(&completion.taken_out),
        findings: message_list::write(&completion.findings),
        data: completion.data.as_deref().map(Into::into),
        tokens: completion.tokens.as_ref().map(Into::into),
        model: completion.model.as_deref().map(Into::into),
        ..log::Completion::default()
    }
}

impl TryFrom<log::Completion> for Completion {
    type Error = DecodeError;

    fn try_from(mut wire: log::Completion) -> Result<Self, DecodeError> {
        let completion = Self {
            call: raw("Completion.call", &wire.call)?,
            tenant: text("Completion.tenant", &wire.tenant)?,
            outcome: enumeration::<log::CallOutcome, _>("Completion.outcome", wire.outcome)?,
            result_digest: raw("Completion.result_digest", &wire.result_digest)?,
            result_bytes: wire.result_bytes,
            duration_ms: wire.duration_ms,
            observed_at: TimestampMs(wire.observed_at_ms),
            charges: message_list::read("Completion.charges", take(&mut wire.charges))?,
            cost: None,
            taken_out: Vec::new(),
            tokens: None,
            findings: Vec::new(),
            data: None,
            model: None,
        };
        with_completion_extras(completion, wire)
    }
}

/// Sets the fields that [`completion_extras`] converts.
pub(super) fn with_completion_extras(completion: Completion, wire: log::Completion) -> Decoded<Completion> {
    Ok(Completion {
        taken_out: message_list::read("Completion.taken_out", wire.taken_out)?,
        findings: message_list::read("Completion.findings", wire.findings)?,
        data: wire.data.map(TryInto::try_into).transpose()?.map(Box::new),
        cost: wire.cost.map(TryInto::try_into).transpose()?.map(Box::new),
        tokens: wire.tokens.map(TryInto::try_into).transpose()?,
        model: wire.model.map(TryInto::try_into).transpose()?.map(Box::new),
        ..completion
    })
}

impl From<&Refusal> for log::Refusal {
    fn from(refusal: &Refusal) -> Self {
        Self {
            decision: refusal.decision.to_wire(),
            caller: Some((&refusal.caller).into()),
            kind: log::ItemKind::from(refusal.kind).into(),
            item: refusal.item.clone(),
            reason: refusal.reason.number(),
            findings: message_list::write(&refusal.findings),
            revision: refusal.revision.0,
            count: refusal.count,
            first_at_ms: refusal.first_at.0,
            last_at_ms: refusal.last_at.0,
            tenant: refusal.tenant.to_wire(),
            limit: refusal.limit.as_ref().map(|(account, _)| account.into()),
            resets_at_ms: refusal.limit.as_ref().map_or(0, |(_, at)| at.0),
        }
    }
}

impl TryFrom<log::Refusal> for Refusal {
    type Error = DecodeError;

    fn try_from(wire: log::Refusal) -> Result<Self, DecodeError> {
        let unknown = Problem::UnknownNumber { number: wire.reason.into() };
        let reason = Reason::from_number(wire.reason).ok_or(DecodeError::new("Refusal.reason", unknown))?;
        Ok(Self {
            decision: raw("Refusal.decision", &wire.decision)?,
            caller: record("Refusal.caller", wire.caller)?,
            tenant: text("Refusal.tenant", &wire.tenant)?,
            kind: enumeration::<log::ItemKind, _>("Refusal.kind", wire.kind)?,
            item: wire.item,
            reason,
            findings: message_list::read("Refusal.findings", wire.findings)?,
            limit: wire
                .limit
                .map(|account| Ok::<_, DecodeError>((account.try_into()?, TimestampMs(wire.resets_at_ms))))
                .transpose()?,
            revision: Revision(wire.revision),
            count: wire.count,
            first_at: TimestampMs(wire.first_at_ms),
            last_at: TimestampMs(wire.last_at_ms),
        })
    }
}

impl From<&Unauthenticated> for log::Unauthenticated {
    fn from(failures: &Unauthenticated) -> Self {
        Self {
            tenant: failures.provider.as_ref().map(|(tenant, _)| tenant.to_wire()),
            provider: failures.provider.as_ref().map(|(_, id)| id.to_wire()),
            count: failures.count,
            causes: failures.causes.clone(),
            sources: message_list::write(&failures.sources),
            first_at_ms: failures.first_at.0,
            last_at_ms: failures.last_at.0,
        }
    }
}

impl TryFrom<log::Unauthenticated> for Unauthenticated {
    type Error = DecodeError;

    fn try_from(wire: log::Unauthenticated) -> Result<Self, DecodeError> {
        let tenant = optional_text("Unauthenticated.tenant", wire.tenant.as_deref())?;
        Ok(Self {
            provider: tenant.zip(optional_text("Unauthenticated.provider", wire.provider.as_deref())?),
            count: wire.count,
            causes: wire.causes,
            sources: message_list::read("Unauthenticated.sources", wire.sources)?,
            first_at: TimestampMs(wire.first_at_ms),
            last_at: TimestampMs(wire.last_at_ms),
        })
    }
}
