//! Writes and reads the fields that every admission and completion has, without the generated types. These records are
//! most of the log, and every node reads each of them.
//!
//! The fields after those go through the generated types, as does any input that [`Reader`] does not accept. So the
//! generated types still define the format and all errors.

use std::sync::Arc;

use only1mcp_domain::activity::{Admission, Caller, Completion, Hold, Record, RulesMet};
use only1mcp_domain::ids::{CallId, DecisionId, Digest, McpSessionId, Revision, SubjectKeyId};
use only1mcp_domain::ledger::{AccountKey, Charge};
use only1mcp_domain::model::{EncryptedSlot, Tags};
use only1mcp_domain::time::TimestampMs;
use prost::Message;
use prost::encoding::{DecodeContext, decode_key};

use super::activity::{admission_extras, completion_extras, with_admission_extras, with_completion_extras};
use super::ledger::check_subject;
use super::parts::{FromWire, Text};
use super::wire::{Reader, Writer};
use crate::{log, model};

/// The tags of `log::Record`.
const ADMISSION: u32 = 1;
const COMPLETION: u32 = 2;
/// The last tag of each message that is handled here.
const ADMISSION_LAST_TAG: u32 = 14;
const COMPLETION_LAST_TAG: u32 = 8;

/// Writes the fields of `log::Record`.
pub(super) fn write_record(out: &mut Writer<'_>, record: &Record) {
    match record {
        Record::Admission(admission) => out.nested(ADMISSION, |out| write_admission(out, admission)),
        Record::Completion(completion) => out.nested(COMPLETION, |out| write_completion(out, completion)),
        other => log::Record::from(other).encode_raw(out.0),
    }
}

/// Reads a `log::Record`. `None` if it is of another kind, unusually encoded or invalid.
pub(super) fn read_record(bytes: &[u8]) -> Option<Record> {
    let mut fields = Reader(bytes);
    let record = match fields.optional(ADMISSION) {
        Some(admission) => Record::Admission(Box::new(read_admission(admission)?)),
        None => Record::Completion(read_completion(fields.optional(COMPLETION)?)?),
    };
    fields.end(record)
}

fn write_admission(out: &mut Writer<'_>, admission: &Admission) {
    out.bytes(1, admission.call.0);
    out.nested(2, |out| write_caller(out, &admission.caller));
    out.number(3, log::ItemKind::from(admission.kind) as u64);
    out.bytes(4, &admission.item);
    out.bytes(5, admission.upstream.as_str());
    out.bytes(6, admission.argument_digest.0);
    out.bytes(7, admission.decision.0);
    out.bytes(8, admission.grant.as_str());
    admission.role_path.iter().for_each(|role| out.bytes(9, role.as_str()));
    out.number(10, admission.revision.0);
    out.number(11, model::SealMode::from(admission.mode) as u64);
    out.number(12, admission.observed_at.0);
    out.bytes(13, admission.tenant.as_str());
    for Hold { account, end, amount } in &admission.holds {
        out.nested(ADMISSION_LAST_TAG, |out| write_amount(out, account, *end, *amount));
    }
    admission_extras(admission).encode_raw(out.0);
}

fn read_admission(bytes: &[u8]) -> Option<Admission> {
    let mut fields = Reader(bytes);
    let admission = Admission {
        call: CallId(fields.array(1)?),
        caller: read_caller(fields.optional(2)?)?,
        kind: enumeration::<log::ItemKind, _>(fields.number(3))?,
        item: fields.text(4)?.to_owned(),
        upstream: id(fields.bytes(5))?,
        argument_digest: Digest(fields.array(6)?),
        decision: DecisionId(fields.array(7)?),
        grant: id(fields.bytes(8))?,
        role_path: fields.repeated(9, id)?,
        revision: Revision(fields.number(10)),
        mode: enumeration::<model::SealMode, _>(fields.number(11))?,
        observed_at: TimestampMs(fields.number(12)),
        tenant: id(fields.bytes(13))?,
        holds: fields.repeated(ADMISSION_LAST_TAG, read_hold)?,
        quote: None,
        counts: Vec::new(),
        tags: Tags::new(),
        owner: None,
        rules: RulesMet::default(),
    };
    if fields.0.is_empty() {
        return Some(admission);
    }
    with_admission_extras(admission, read_extras(fields.0, ADMISSION_LAST_TAG)?).ok()
}

fn write_completion(out: &mut Writer<'_>, completion: &Completion) {
    out.bytes(1, completion.call.0);
    out.bytes(2, completion.tenant.as_str());
    out.number(3, log::CallOutcome::from(completion.outcome) as u64);
    out.bytes(4, completion.result_digest.0);
    out.number(5, completion.result_bytes);
    out.number(6, completion.duration_ms);
    out.number(7, completion.observed_at.0);
    for Charge { account, end, amount, held, beyond } in &completion.charges {
        out.nested(COMPLETION_LAST_TAG, |out| {
            write_amount(out, account, *end, *amount);
            out.number(4, u64::from(*held));
            if *beyond != 0 {
                out.bytes(5, beyond.to_be_bytes());
            }
        });
    }
    completion_extras(completion).encode_raw(out.0);
}

fn read_completion(bytes: &[u8]) -> Option<Completion> {
    let mut fields = Reader(bytes);
    let completion = Completion {
        call: CallId(fields.array(1)?),
        tenant: id(fields.bytes(2))?,
        outcome: enumeration::<log::CallOutcome, _>(fields.number(3))?,
        result_digest: Digest(fields.array(4)?),
        result_bytes: fields.number(5),
        duration_ms: fields.number(6),
        observed_at: TimestampMs(fields.number(7)),
        charges: fields.repeated(COMPLETION_LAST_TAG, read_charge)?,
        cost: None,
        taken_out: Vec::new(),
        tokens: None,
        findings: Vec::new(),
        data: None,
        model: None,
    };
    if fields.0.is_empty() {
        return Some(completion);
    }
    with_completion_extras(completion, read_extras(fields.0, COMPLETION_LAST_TAG)?).ok()
}

/// Reads the remaining fields of a message. `None` if one of them has a tag up to `last_read`.
fn read_extras<M: Message + Default>(mut bytes: &[u8], last_read: u32) -> Option<M> {
    let mut extras = M::default();
    while !bytes.is_empty() {
        let (tag, wire_type) = decode_key(&mut bytes).ok().filter(|(tag, _)| *tag > last_read)?;
        extras.merge_field(tag, wire_type, &mut bytes, DecodeContext::default()).ok()?;
    }
    Some(extras)
}

fn write_caller(out: &mut Writer<'_>, caller: &Caller) {
    let Caller {
        tenant,
        principal,
        key,
        session,
        project,
        ip,
        user_agent,
        request_id,
        personal,
        agent,
        agent_session,
    } = caller;
    out.bytes(1, tenant.as_str());
    out.bytes(2, principal.as_str());
    out.optional(3, key.as_ref().map(|key| key.as_str().as_bytes()));
    out.optional(4, session.as_ref().map(|session| session.0.as_slice()));
    out.optional(5, project.as_ref().map(|project| project.as_str().as_bytes()));
    out.optional(6, ip.map(|ip| ip.to_string()).as_deref().map(str::as_bytes));
    out.bytes(7, user_agent);
    out.bytes(8, request_id);
    if let Some(EncryptedSlot { key, commitment, ciphertext }) = personal {
        out.nested(190, |out| {
            out.bytes(1, key.0);
            out.bytes(2, commitment.0);
            out.bytes(3, ciphertext);
        });
    }
    out.optional(191, agent.as_ref().map(|agent| agent.as_str().as_bytes()));
    out.bytes(192, agent_session);
}

fn read_caller(bytes: &[u8]) -> Option<Caller> {
    let mut fields = Reader(bytes);
    let caller = Caller {
        tenant: id(fields.bytes(1))?,
        principal: id(fields.bytes(2))?,
        key: fields.optional_with(3, id)?,
        session: fields.optional_with(4, |session| session.try_into().ok().map(McpSessionId))?,
        project: fields.optional_with(5, id)?,
        ip: fields.optional_with(6, |ip| str::from_utf8(ip).ok()?.parse().ok())?,
        user_agent: fields.text(7)?.to_owned(),
        request_id: fields.text(8)?.to_owned(),
        personal: fields.optional_with(190, read_slot)?,
        agent: fields.optional_with(191, id)?,
        agent_session: fields.text(192)?.to_owned(),
    };
    fields.end(caller)
}

fn read_slot(bytes: &[u8]) -> Option<EncryptedSlot> {
    let mut fields = Reader(bytes);
    let slot = EncryptedSlot {
        key: SubjectKeyId(fields.array(1)?),
        commitment: Digest(fields.array(2)?),
        ciphertext: fields.bytes(3).to_vec(),
    };
    fields.end(slot)
}

/// Writes the fields with which holds and charges begin.
fn write_amount(out: &mut Writer<'_>, account: &AccountKey, end: TimestampMs, amount: i128) {
    out.nested(1, |out| {
        out.bytes(1, account.tenant.as_str());
        let limit = account.limit.text_parts();
        out.nested(2, |out| limit.iter().for_each(|part| out.0.extend_from_slice(part.as_bytes())));
        out.bytes(3, &*account.subject);
        out.number(4, account.start.0);
    });
    out.number(2, end.0);
    out.bytes(3, amount.to_be_bytes());
}

fn read_amount(fields: &mut Reader<'_>) -> Option<Hold> {
    let mut key = Reader(fields.optional(1)?);
    let account = AccountKey {
        tenant: id(key.bytes(1))?,
        limit: key.text(2)?.parse().ok()?,
        subject: match key.text(3)? {
            // This allocates nothing.
            "" => Arc::default(),
            subject => check_subject(subject).ok()?.into(),
        },
        start: TimestampMs(key.number(4)),
    };
    let end = TimestampMs(fields.number(2));
    Some(Hold { account: key.end(account)?, end, amount: i128::from_be_bytes(fields.array(3)?) })
}

fn read_hold(bytes: &[u8]) -> Option<Hold> {
    let mut fields = Reader(bytes);
    let hold = read_amount(&mut fields)?;
    fields.end(hold)
}

fn read_charge(bytes: &[u8]) -> Option<Charge> {
    let mut fields = Reader(bytes);
    let Hold { account, end, amount } = read_amount(&mut fields)?;
    let held = fields.number(4) != 0;
    let beyond = fields.optional_with(5, |beyond| beyond.try_into().ok())?.map_or(0, i128::from_be_bytes);
    fields.end(Charge { account, end, amount, held, beyond })
}

fn id<T: Text>(bytes: &[u8]) -> Option<T> {
    T::read(str::from_utf8(bytes).ok()?).ok()
}

fn enumeration<W: TryFrom<i32>, D: FromWire<W>>(number: u64) -> Option<D> {
    D::from_wire(W::try_from(i32::try_from(number).ok()?).ok()?)
}
