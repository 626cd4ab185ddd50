//! The limits of an upstream whose request names none.

use only1mcp_domain::limits::CALL_TIMEOUT_MS_MAX;
use only1mcp_domain::model::Upstream;
use only1mcp_domain::time::HOUR_MS;
use only1mcp_proto::model as m;

/// Concurrent calls per node. It is high because a call counts while it streams or waits for a person.
const CONCURRENCY_DEFAULT: u32 = 4_096;

/// A stored upstream keeps its timeout. A new MCP server gets the longest timeout, so that its clients decide how long
/// they wait, as they do without a gateway.
pub(crate) fn fill(request: &mut m::Upstream, stored: Option<&Upstream>) {
    if request.concurrency_max == 0 {
        request.concurrency_max = CONCURRENCY_DEFAULT;
    }
    if request.call_timeout_ms != 0 {
        return;
    }
    let silence_ms = request.silence_timeout_ms;
    request.call_timeout_ms = match stored {
        Some(stored) if [0, stored.handling.silence_timeout_ms].contains(&silence_ms) => {
            stored.call_timeout_ms
        }
        Some(stored) => stored.call_timeout_ms.max(silence_ms).max(HOUR_MS),
        None if request.models.is_some() => silence_ms.max(HOUR_MS),
        None => CALL_TIMEOUT_MS_MAX,
    };
}
