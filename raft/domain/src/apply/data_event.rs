//! Adds what a call records of its declared data to the event of its admission or completion. Feature level 24.

use crate::apply::activity_event::detail;
use crate::apply::validate::{Check, list_of, text};
use crate::audit::AuditEvent;
use crate::data_access::DataAccess;
use crate::limits;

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
pub(super) fn with_data(mut event: AuditEvent, data: Option<&DataAccess>) -> AuditEvent {
    let Some(added) = data.map(DataAccess::to_details) else { return event };
    let mut bytes: usize = event.details.iter().chain(&added).map(detail_bytes).sum();
    let mut omitted = 0u32;
    while bytes > DETAILS_BYTES_MAX {
        // Only the details that repeat have a space in their names.
        let Some(last) = event.details.iter().rposition(|(name, _)| name.contains(' ')) else { break };
        bytes -= detail_bytes(&event.details.remove(last));
        omitted += 1;
    }
    event.details.extend(added);
    event.details.extend((omitted > 0).then(|| detail("details_omitted", omitted.to_string())));
    event
}

fn detail_bytes((name, value): &(String, String)) -> usize {
    name.len() + value.len() + DETAIL_OVERHEAD_BYTES
}
