//! Units of time, and times that may be absent.

use maud::{Markup, html};
use only1mcp_design::format;
use only1mcp_proto::admin::GrantUsage;
use only1mcp_reviews::last_use;

use crate::text::capitalized;

pub(crate) const MINUTE_MS: u64 = 60_000;
pub(crate) const HOUR_MS: u64 = 60 * MINUTE_MS;
pub(crate) const DAY_MS: u64 = 24 * HOUR_MS;

/// Returns `5 min ago`, `in 3 days` or `Never`.
pub(crate) fn relative_or_never(ms: Option<u64>, now_ms: u64) -> Markup {
    ms.map_or_else(|| html! { span.muted { "Never" } }, |ms| format::relative(ms, now_ms))
}

/// Returns when a grant was last used, or why that is not known.
pub(crate) fn last_use_of(usage: &GrantUsage, now_ms: u64) -> Markup {
    match usage.last_used_at_ms {
        0 => html! { span.muted { (capitalized(&last_use(usage))) } },
        at_ms => format::relative(at_ms, now_ms),
    }
}
