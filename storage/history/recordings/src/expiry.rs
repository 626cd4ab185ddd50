//! When a recording expires. The retention of one that a wrong log time has dated ahead counts from the rewind.

use only1mcp_domain::State;
use only1mcp_domain::ids::{AuditIndex, PrincipalId, TenantId};
use only1mcp_domain::limits::CLOCK_JUMP_MS;
use only1mcp_domain::model::ClockRewind;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::model::{RecordingFileSummary, StoredRecording};

/// How far after log time a recording without an audit index must be dated to count as misdated: a day. A node's state
/// may lag.
const MISDATED_MS_MIN: u64 = 86_400_000;

/// Returns the audit index and the log time to store with a recording. Where the node's clock and log time disagree the
/// earlier counts, so that a rewind never shortens the retention.
pub(crate) fn position(state: &State, admitted_at: TimestampMs) -> (AuditIndex, TimestampMs) {
    match state.clock.rewinds.0.last() {
        // The call was running during the rewind.
        Some(rewind) if precedes(state, admitted_at, rewind) => {
            (AuditIndex(rewind.index.0.saturating_sub(1)), admitted_at)
        }
        _ => (state.chain.index, admitted_at.min(state.log_time)),
    }
}

/// Whether a recording has not expired, or its caller is under a legal hold.
pub(crate) fn is_kept(state: &State, recording: &StoredRecording) -> bool {
    let caller =
        TenantId::new(&recording.caller_tenant).ok().zip(PrincipalId::new(&recording.principal).ok());
    caller.is_some_and(|caller| state.stores_recording(&caller, expiry(state, recording)))
}

/// Whether the file may have an expired recording.
pub(crate) fn is_due(state: &State, file: &RecordingFileSummary) -> bool {
    let ahead_ms = ahead_ms(state, file.first_audit_index, file.to_ms).unwrap_or(0);
    file.first_expiry_ms.saturating_sub(ahead_ms) <= state.horizon().0
        || file.to_ms.saturating_sub(state.log_time.0) > MISDATED_MS_MIN
}

fn expiry(state: &State, recording: &StoredRecording) -> TimestampMs {
    let (at, expires_at) = (TimestampMs(recording.admitted_at_ms), TimestampMs(recording.expires_at_ms));
    // Only the node's clock was ahead, and the expiry does not come from it.
    if at >= expires_at {
        return expires_at;
    }
    let ahead_ms = ahead_ms(state, recording.audit_index, recording.log_time_ms);
    TimestampMs(expires_at.0.saturating_sub(ahead_ms.unwrap_or_else(|| estimate_ahead_ms(state, at))))
}

/// How far later rewinds have set back the time of an event; `None` if the event is unknown.
fn ahead_ms(state: &State, audit_index: u64, at_ms: u64) -> Option<u64> {
    let at = TimestampMs(at_ms);
    (audit_index > 0).then(|| at.since_ms(state.clock.rewinds.corrected(AuditIndex(audit_index), at)))
}

/// Nodes before 0.28 store no audit index, so their recordings are judged by date alone.
fn estimate_ahead_ms(state: &State, at: TimestampMs) -> u64 {
    let rewinds = &state.clock.rewinds.0;
    let is_misdated = at.since_ms(state.log_time) > MISDATED_MS_MIN
        && rewinds.iter().any(|rewind| precedes(state, at, rewind));
    rewinds.last().filter(|_| is_misdated).map_or(0, |rewind| at.since_ms(rewind.to))
}

/// Whether `at` looks like a time from before the rewind: well in the future, and nearer to where the rewind began than to
/// log time.
fn precedes(state: &State, at: TimestampMs, rewind: &ClockRewind) -> bool {
    at <= rewind.from && rewind.from.since_ms(at).max(CLOCK_JUMP_MS) < at.since_ms(state.log_time)
}
