//! Closes MCP sessions, and console sessions of API keys, before their tokens expire.

use only1mcp_domain::ids::McpSessionId;
use only1mcp_domain::limits;
use only1mcp_domain::outcome::{Effect, Rejection};
use only1mcp_domain::time::TimestampMs;

use crate::audit::Report;
use crate::change::Change;
use crate::validate::at_most;

/// Closes a session. Closing it again changes nothing. It is remembered no longer than a session can last.
pub(super) fn close(
    change: &mut Change<'_>,
    session: McpSessionId,
    expires_at: TimestampMs,
) -> Result<Report, Rejection> {
    let known = change.state.closed_sessions.get(&session).copied();
    if known.is_none() {
        let count = change.state.closed_sessions.len() + 1;
        let max = limits::closed_sessions_max(change.state.feature_level());
        at_most(count, max, "remembered sessions that were closed")?;
    }
    let has_console_sessions = change.state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS;
    let age_ms_max = if has_console_sessions { limits::LOGIN_MS_MAX } else { limits::TOMBSTONE_AGE_MS };
    let expires_at = expires_at.min(change.now().plus_ms(age_ms_max)).max(known.unwrap_or_default());
    change.put_closed_session(session, expires_at);
    change.effect(Effect::SessionClosed { session });
    Ok(Report::changed(None, None).detail("expires_at_ms", expires_at.0.to_string()))
}
