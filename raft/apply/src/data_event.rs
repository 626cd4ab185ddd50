//! Adds what a call records of its declared data to the event of its admission or completion.

use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::data_access::DataAccess;
use only1mcp_domain::limits;

use crate::event_text::EventText;
use crate::validate::{Check, list_of, text};

/// Leaves room in a stored event for its other fields.
const DETAILS_BYTES_MAX: usize = limits::ROW_BYTES_MAX - (8 << 10);
/// The lengths that precede a detail's name and value.
const DETAIL_OVERHEAD_BYTES: usize = 8;

pub(super) fn check(data: Option<&DataAccess>) -> Check {
    let Some(data) = data else { return Ok(()) };
    list_of("subjects", data.subject_count(), limits::DATA_SUBJECTS_PER_CALL_MAX)?;
    text("purpose", &data.purpose, limits::NAME_BYTES_MAX)
}

/// The subjects always fit. If the event would be too large to store, the last of its findings, mask counts and amounts
/// make room, and `details_omitted` counts them.
pub(super) fn with_data<'e, T: EventText<'e>>(
    mut event: AuditEvent<T>,
    data: Option<&DataAccess>,
) -> AuditEvent<T> {
    let Some(added) = data.map(DataAccess::to_details) else { return event };
    let added: Vec<(T, T)> = added.into_iter().map(|(name, value)| (name.into(), value.into())).collect();
    let mut bytes: usize = event.details.iter().chain(&added).map(detail_bytes).sum();
    let mut omitted = 0u32;
    while bytes > DETAILS_BYTES_MAX {
        // Only the details that repeat have a space in their names.
        let Some(last) = event.details.iter().rposition(|(name, _)| name.contains(' ')) else { break };
        bytes -= detail_bytes(&event.details.remove(last));
        omitted += 1;
    }
    event.details.extend(added);
    event.details.extend((omitted > 0).then(|| ("details_omitted".into(), omitted.to_string().into())));
    event
}

fn detail_bytes<'e, T: EventText<'e>>((name, value): &(T, T)) -> usize {
    name.len() + value.len() + DETAIL_OVERHEAD_BYTES
}
