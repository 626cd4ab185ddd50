//! Converts audit events to API messages, with their content or with their place in the chain alone.

use only1mcp_domain::audit::{self, AuditEvent, ChainedEvent, Expired};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::core::Core;
use crate::subjects::{Context, open_event};

/// Builds the record of an event with its content.
pub(crate) fn full_record(
    core: &Core,
    sealed: &ChainedEvent,
    event: &AuditEvent,
    context: Context,
) -> pb::AuditRecord {
    let event = open_event(core, &core.ports.cluster.view().state, event, context);
    pb::AuditRecord { sealed: Some(sealed.into()), event: Some(event), ..Default::default() }
}

/// Builds the record of an event whose bytes cannot be decoded.
pub(crate) fn unreadable_record(sealed: &ChainedEvent) -> pb::AuditRecord {
    pb::AuditRecord { sealed: Some(sealed.into()), ..Default::default() }
}

/// Builds the record of an event's place in the chain, without its content.
pub(crate) fn place_record(sealed: &ChainedEvent) -> pb::AuditRecord {
    let place = m::SealedEvent { canonical: Default::default(), ..sealed.into() };
    pb::AuditRecord { sealed: Some(place), ..Default::default() }
}

/// Decodes a sealed event. `None` if its payload was dropped, or if its bytes cannot be read, which is logged.
pub(crate) fn decode_event(sealed: &ChainedEvent) -> Option<AuditEvent> {
    decode_with(sealed, audit::decode)
}

/// Decodes an event for a reader that relies on the order of times: its log time is corrected by later rewinds.
pub(crate) fn decode_in_order(core: &Core, sealed: &ChainedEvent) -> Option<AuditEvent> {
    Some(core.ports.cluster.view().state.clock.rewinds.redated(sealed.index, decode_event(sealed)?))
}

/// Decodes an event as [`decode_in_order`] does, and decrypts its erasable texts.
pub(crate) fn read_event(core: &Core, sealed: &ChainedEvent) -> Option<AuditEvent> {
    let event = decode_in_order(core, sealed)?;
    Some(decrypted(core, &event).unwrap_or(event))
}

/// Returns a copy with the erasable texts decrypted; `None` if there are none. It uses the newest keys, so an erasure takes
/// effect at once.
pub(crate) fn decrypted(core: &Core, event: &AuditEvent) -> Option<AuditEvent> {
    event
        .has_erasable()
        .then(|| core.ports.personal.reveal_event(&core.ports.cluster.view().state, event).into_owned())
}

/// Decodes an event without copying its texts.
pub(crate) fn decode_event_borrowed(sealed: &ChainedEvent) -> Option<AuditEvent<&str>> {
    decode_with(sealed, audit::decode_borrowed)
}

fn decode_with<'a, E>(
    sealed: &'a ChainedEvent,
    decode: fn(&'a [u8]) -> Result<E, audit::CanonicalError>,
) -> Option<E> {
    if Expired::parse(&sealed.bytes).is_some() {
        return None;
    }
    decode(&sealed.bytes)
        .inspect_err(|error| tracing::error!(index = sealed.index.0, %error, "unreadable audit event"))
        .ok()
}
