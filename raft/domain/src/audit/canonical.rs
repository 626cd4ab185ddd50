//! The canonical bytes of an audit event. Each event has exactly one encoding, so its digest identifies it.
//!
//! Events without encrypted parts have format version 1. Events with at least one have version 2, which begins with the
//! byte `02` and ends with one more field, `1a`. So the digest covers the ciphertext of personal data: it can be
//! checked by a reader who cannot decrypt it, and after the key is destroyed.
//!
//! Shape: the version byte `01`, then fields in ascending order of their tags. A field is its tag (1 byte), the length
//! of its value (4 bytes, big-endian) and its value. Texts are UTF-8. Numbers are big-endian, with the width given
//! below. An *optional* field is left out if it has no value. Every other field is always present, even if it is empty.
//!
//! | tag | field | value |
//! |---|---|---|
//! | 01 | kind | 4-byte number |
//! | 02 | severity | 1-byte number |
//! | 03 | tenant | text |
//! | 04 | actor | three parts: tenant, id, via |
//! | 05 | impersonator, optional | three parts, as actor |
//! | 06 | action | text |
//! | 07 | resource | two parts: kind, id |
//! | 08 | outcome | 1-byte number |
//! | 09 | reason | text |
//! | 0a | call, optional | 16 bytes |
//! | 0b | decision, optional | 16 bytes |
//! | 0c | revision, optional | 8-byte number |
//! | 0d | node | 8-byte number |
//! | 0e | observed_at | 8-byte number |
//! | 0f | log_time | 8-byte number |
//! | 10 | request_id | text |
//! | 11 | session_id | text |
//! | 12 | ip_address, optional | 4 or 16 bytes |
//! | 13 | user_agent | text |
//! | 14 | geo_location, optional | text |
//! | 15 | before_state, optional | text |
//! | 16 | after_state, optional | text |
//! | 17 | diff, optional | text |
//! | 18 | signature, optional | bytes |
//! | 19 | details | pairs of parts (name, value), strictly ascending |
//!
//! | 1a | personal, in version 2 alone | for each encrypted part, four parts: number of what it is (1 byte), key (16 bytes), commitment (32 bytes), ciphertext; as the event has them |
//!
//! The last field is always present, so that no event is a prefix of another.
//!
//! A part is its length (4 bytes, big-endian) and its text. Parts follow each other without a separator.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::ops::Deref;

use crate::audit::event::{AuditEvent, EventActor, EventKind, EventOutcome, EventResource, Severity};
use crate::ids::{CallId, DecisionId, Digest, NodeId, Revision, SubjectKeyId, TenantId};
use crate::model::{EncryptedSlot, SlotPart};
use crate::time::TimestampMs;

const VERSION: u8 = 1;
/// The version of an event with encrypted parts.
const VERSION_SEALED: u8 = 2;
/// The events of most calls have no more details.
const USUAL_DETAILS: usize = 8;

/// Why bytes are not a canonical event.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CanonicalError {
    #[error("the event ends early")]
    Short,
    #[error("{0} bytes follow the event")]
    Trailing(usize),
    #[error("unknown format version {0}")]
    Version(u8),
    #[error("field {field}: {problem}")]
    Field { field: &'static str, problem: &'static str },
}

/// Encodes `event`. Details are sorted and deduplicated.
pub fn encode(event: &AuditEvent) -> Vec<u8> {
    encode_any(event)
}

/// Does the same for any type of texts. It is not public, so that it is compiled with this crate's optimization.
pub fn encode_any(event: &AuditEvent<impl Deref<Target = str>>) -> Vec<u8> {
    let details = sorted_details(&event.details);
    // Measured first, because thousands of events stay in memory until their segment is full.
    let mut length = Writer(0_usize);
    write_event(&mut length, event, &details);
    let mut out = Writer(Vec::with_capacity(length.0));
    write_event(&mut out, event, &details);
    out.0
}

fn write_event(
    out: &mut Writer<impl Output>,
    event: &AuditEvent<impl Deref<Target = str>>,
    details: &[[&str; 2]],
) {
    out.0.put(&[if event.personal.is_empty() { VERSION } else { VERSION_SEALED }]);
    out.field(0x01, &event.kind.number().to_be_bytes());
    out.field(0x02, &[event.severity.number()]);
    out.field(0x03, event.tenant.as_str().as_bytes());
    out.texts(0x04, &actor_texts(&event.actor));
    if let Some(impersonator) = &event.impersonator {
        out.texts(0x05, &actor_texts(impersonator));
    }
    out.field(0x06, event.action.as_bytes());
    out.texts(0x07, &[&event.resource.kind, &event.resource.id]);
    out.field(0x08, &[event.outcome.number()]);
    out.field(0x09, event.reason.as_bytes());
    out.optional(0x0a, event.call.map(|id| id.0));
    out.optional(0x0b, event.decision.map(|id| id.0));
    out.optional(0x0c, event.revision.map(|revision| revision.0.to_be_bytes()));
    out.field(0x0d, &event.node.0.to_be_bytes());
    out.field(0x0e, &event.observed_at.0.to_be_bytes());
    out.field(0x0f, &event.log_time.0.to_be_bytes());
    out.field(0x10, event.request_id.as_bytes());
    out.field(0x11, event.session_id.as_bytes());
    out.optional(0x12, event.ip_address.map(address_bytes));
    out.field(0x13, event.user_agent.as_bytes());
    out.optional(0x14, event.geo_location.as_deref());
    out.optional(0x15, event.before_state.as_deref());
    out.optional(0x16, event.after_state.as_deref());
    out.optional(0x17, event.diff.as_deref());
    out.optional(0x18, event.signature.as_ref());
    out.texts(0x19, details.as_flattened());
    if !event.personal.is_empty() {
        let mut length = 0_usize;
        push_personal(&mut length, &event.personal);
        out.begin(0x1a, length);
        push_personal(&mut out.0, &event.personal);
    }
}

/// Decodes what [`encode`] writes, and nothing else: accepted bytes are those that encoding the event gives again.
pub fn decode(bytes: &[u8]) -> Result<AuditEvent, CanonicalError> {
    read_event(bytes)
}

/// Decodes as [`decode`] does, without copying the texts.
pub fn decode_borrowed(bytes: &[u8]) -> Result<AuditEvent<&str>, CanonicalError> {
    read_event(bytes)
}

fn read_event<'a, T: From<&'a str>>(bytes: &'a [u8]) -> Result<AuditEvent<T>, CanonicalError> {
    let mut input = Reader(bytes);
    let [version] = input.array::<1>("version")?;
    if version != VERSION && version != VERSION_SEALED {
        return Err(CanonicalError::Version(version));
    }
    let mut fields = Fields { input };
    let mut event = AuditEvent {
        kind: fields.number4(0x01, "kind").and_then(|n| known("kind", EventKind::from_number(n)))?,
        severity: fields
            .number1(0x02, "severity")
            .and_then(|n| known("severity", Severity::from_number(n)))?,
        tenant: TenantId::new(fields.text::<&str>(0x03, "tenant")?)
            .map_err(|_| fault("tenant", "is no tenant id"))?,
        actor: read_actor(fields.need(0x04, "actor")?, "actor")?,
        impersonator: fields.take(0x05)?.map(|value| read_actor(value, "impersonator")).transpose()?,
        action: fields.text(0x06, "action")?,
        resource: read_resource(fields.need(0x07, "resource")?)?,
        outcome: fields
            .number1(0x08, "outcome")
            .and_then(|n| known("outcome", EventOutcome::from_number(n)))?,
        reason: fields.text(0x09, "reason")?,
        call: fields.take(0x0a)?.map(|value| exact(value, "call").map(CallId)).transpose()?,
        decision: fields.take(0x0b)?.map(|value| exact(value, "decision").map(DecisionId)).transpose()?,
        revision: fields.take(0x0c)?.map(|value| number8(value, "revision").map(Revision)).transpose()?,
        node: NodeId(number8(fields.need(0x0d, "node")?, "node")?),
        observed_at: TimestampMs(number8(fields.need(0x0e, "observed_at")?, "observed_at")?),
        log_time: TimestampMs(number8(fields.need(0x0f, "log_time")?, "log_time")?),
        request_id: fields.text(0x10, "request_id")?,
        session_id: fields.text(0x11, "session_id")?,
        ip_address: fields.take(0x12)?.map(read_address).transpose()?,
        user_agent: fields.text(0x13, "user_agent")?,
        geo_location: fields.optional_text(0x14, "geo_location")?,
        before_state: fields.optional_text(0x15, "before_state")?,
        after_state: fields.optional_text(0x16, "after_state")?,
        diff: fields.optional_text(0x17, "diff")?,
        signature: fields.take(0x18)?.map(<[u8]>::to_vec),
        details: read_details(fields.need(0x19, "details")?)?,
        personal: Vec::new(),
    };
    if version == VERSION_SEALED {
        event.personal = read_personal(fields.need(0x1a, "personal")?)?;
    }
    match fields.input.0.len() {
        0 => Ok(event),
        rest => Err(CanonicalError::Trailing(rest)),
    }
}

/// Receives encoded bytes. A number only counts them.
pub(super) trait Output {
    fn put(&mut self, bytes: &[u8]);
}

impl Output for Vec<u8> {
    fn put(&mut self, bytes: &[u8]) {
        self.extend_from_slice(bytes);
    }
}

impl Output for usize {
    fn put(&mut self, bytes: &[u8]) {
        *self = self.saturating_add(bytes.len());
    }
}

pub(super) struct Writer<O>(pub(super) O);

impl<O: Output> Writer<O> {
    fn begin(&mut self, tag: u8, length: usize) {
        self.0.put(&[tag]);
        self.0.put(&length_prefix(length));
    }

    pub(super) fn field(&mut self, tag: u8, value: &[u8]) {
        self.begin(tag, value.len());
        self.0.put(value);
    }

    fn optional(&mut self, tag: u8, value: Option<impl AsRef<[u8]>>) {
        if let Some(value) = value {
            self.field(tag, value.as_ref());
        }
    }

    /// Writes a field that has one part for each text.
    pub(super) fn texts(&mut self, tag: u8, texts: &[&str]) {
        let mut length = 0_usize;
        push_texts(&mut length, texts);
        self.begin(tag, length);
        push_texts(&mut self.0, texts);
    }
}

/// The limits of entries keep every event far below 4 GiB.
fn length_prefix(length: usize) -> [u8; 4] {
    u32::try_from(length).unwrap_or(u32::MAX).to_be_bytes()
}

fn push_part(out: &mut impl Output, value: &[u8]) {
    out.put(&length_prefix(value.len()));
    out.put(value);
}

fn push_texts(out: &mut impl Output, texts: &[&str]) {
    for text in texts {
        push_part(out, text.as_bytes());
    }
}

pub(super) fn actor_texts(actor: &EventActor<impl Deref<Target = str>>) -> [&str; 3] {
    [&actor.tenant, &actor.id, &actor.via]
}

fn sorted_details<T: Deref<Target = str>>(details: &[(T, T)]) -> Vec<[&str; 2]> {
    let mut details: Vec<[&str; 2]> = details.iter().map(|(name, value)| [&**name, value]).collect();
    details.sort_unstable();
    details.dedup();
    details
}

/// Encodes pairs of name and value, sorted and deduplicated.
pub(super) fn detail_parts(details: &[(String, String)]) -> Vec<u8> {
    let mut out = Vec::new();
    push_texts(&mut out, sorted_details(details).as_flattened());
    out
}

fn push_personal(out: &mut impl Output, personal: &[(SlotPart, EncryptedSlot)]) {
    for (part, slot) in personal {
        push_part(out, &[part.number()]);
        push_part(out, &slot.key.0);
        push_part(out, &slot.commitment.0);
        push_part(out, &slot.ciphertext);
    }
}

/// Reads the encrypted parts. There must be at least one, because an event without any has version 1.
fn read_personal(value: &[u8]) -> Result<Vec<(SlotPart, EncryptedSlot)>, CanonicalError> {
    const FIELD: &str = "personal";
    let mut input = Reader(value);
    let mut out = Vec::new();
    while !input.0.is_empty() {
        let [number] = exact(input.part(FIELD)?, FIELD)?;
        let of_event = |part: &SlotPart| *part != SlotPart::Secrets;
        let part = known(FIELD, SlotPart::from_number(number).filter(of_event))?;
        let key = SubjectKeyId(exact(input.part(FIELD)?, FIELD)?);
        let commitment = Digest(exact(input.part(FIELD)?, FIELD)?);
        out.push((part, EncryptedSlot { key, commitment, ciphertext: input.part(FIELD)?.to_vec() }));
    }
    if out.is_empty() { Err(fault(FIELD, "is empty")) } else { Ok(out) }
}

fn address_bytes(address: IpAddr) -> Vec<u8> {
    match address {
        IpAddr::V4(v4) => v4.octets().to_vec(),
        IpAddr::V6(v6) => v6.octets().to_vec(),
    }
}

fn fault(field: &'static str, problem: &'static str) -> CanonicalError {
    CanonicalError::Field { field, problem }
}

fn known<T>(field: &'static str, value: Option<T>) -> Result<T, CanonicalError> {
    value.ok_or(fault(field, "is an unknown number"))
}

fn text<'a, T: From<&'a str>>(value: &'a [u8], field: &'static str) -> Result<T, CanonicalError> {
    std::str::from_utf8(value).map(T::from).map_err(|_| fault(field, "is not UTF-8"))
}

fn exact<const N: usize>(value: &[u8], field: &'static str) -> Result<[u8; N], CanonicalError> {
    value.try_into().map_err(|_| fault(field, "has the wrong length"))
}

fn number8(value: &[u8], field: &'static str) -> Result<u64, CanonicalError> {
    exact(value, field).map(u64::from_be_bytes)
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn bytes(&mut self, count: usize) -> Result<&'a [u8], CanonicalError> {
        let (head, rest) = self.0.split_at_checked(count).ok_or(CanonicalError::Short)?;
        self.0 = rest;
        Ok(head)
    }

    fn array<const N: usize>(&mut self, field: &'static str) -> Result<[u8; N], CanonicalError> {
        self.bytes(N).and_then(|value| exact(value, field))
    }

    fn part(&mut self, field: &'static str) -> Result<&'a [u8], CanonicalError> {
        let length = self.array(field).map(u32::from_be_bytes)?;
        self.bytes(usize::try_from(length).map_err(|_| CanonicalError::Short)?)
    }
}

struct Fields<'a> {
    input: Reader<'a>,
}

impl<'a> Fields<'a> {
    /// Returns the value of the next field if its tag is `tag`. Tags are read in ascending order, so a field that is
    /// out of order, repeated or unknown shows as a missing field or as trailing bytes.
    fn take(&mut self, tag: u8) -> Result<Option<&'a [u8]>, CanonicalError> {
        if self.input.0.first() != Some(&tag) {
            return Ok(None);
        }
        self.input.bytes(1)?;
        self.input.part("length").map(Some)
    }

    fn need(&mut self, tag: u8, field: &'static str) -> Result<&'a [u8], CanonicalError> {
        match self.take(tag)? {
            Some(value) => Ok(value),
            None if self.input.0.is_empty() => Err(CanonicalError::Short),
            None => Err(fault(field, "is missing or out of order")),
        }
    }

    fn text<T: From<&'a str>>(&mut self, tag: u8, field: &'static str) -> Result<T, CanonicalError> {
        self.need(tag, field).and_then(|value| text(value, field))
    }

    fn optional_text<T: From<&'a str>>(
        &mut self,
        tag: u8,
        field: &'static str,
    ) -> Result<Option<T>, CanonicalError> {
        self.take(tag)?.map(|value| text(value, field)).transpose()
    }

    fn number4(&mut self, tag: u8, field: &'static str) -> Result<u32, CanonicalError> {
        self.need(tag, field).and_then(|value| exact(value, field)).map(u32::from_be_bytes)
    }

    fn number1(&mut self, tag: u8, field: &'static str) -> Result<u8, CanonicalError> {
        self.need(tag, field).and_then(|value| exact(value, field)).map(u8::from_be_bytes)
    }
}

fn read_parts<'a, const N: usize>(
    value: &'a [u8],
    field: &'static str,
) -> Result<[&'a str; N], CanonicalError> {
    let mut input = Reader(value);
    let mut out = [""; N];
    for slot in &mut out {
        *slot = text(input.part(field).map_err(|_| fault(field, "ends early"))?, field)?;
    }
    if input.0.is_empty() { Ok(out) } else { Err(fault(field, "has trailing bytes")) }
}

fn read_actor<'a, T: From<&'a str>>(
    value: &'a [u8],
    field: &'static str,
) -> Result<EventActor<T>, CanonicalError> {
    let [tenant, id, via] = read_parts(value, field)?.map(T::from);
    Ok(EventActor { tenant, id, via })
}

fn read_resource<'a, T: From<&'a str>>(value: &'a [u8]) -> Result<EventResource<T>, CanonicalError> {
    let [kind, id] = read_parts(value, "resource")?.map(T::from);
    Ok(EventResource { kind, id })
}

fn read_address(value: &[u8]) -> Result<IpAddr, CanonicalError> {
    if let Ok(v4) = <[u8; 4]>::try_from(value) {
        return Ok(IpAddr::V4(Ipv4Addr::from(v4)));
    }
    exact::<16>(value, "ip_address").map(|v6| IpAddr::V6(Ipv6Addr::from(v6)))
}

fn read_details<'a, T: From<&'a str>>(value: &'a [u8]) -> Result<Vec<(T, T)>, CanonicalError> {
    const FIELD: &str = "details";
    let mut input = Reader(value);
    let (mut out, mut last) = (Vec::with_capacity(if value.is_empty() { 0 } else { USUAL_DETAILS }), None);
    while !input.0.is_empty() {
        let mut part = || input.part(FIELD).map_err(|_| fault(FIELD, "ends early"));
        let pair: (&str, &str) = (text(part()?, FIELD)?, text(part()?, FIELD)?);
        if last.replace(pair).is_some_and(|last| last >= pair) {
            return Err(fault(FIELD, "is out of order"));
        }
        out.push((pair.0.into(), pair.1.into()));
    }
    Ok(out)
}
