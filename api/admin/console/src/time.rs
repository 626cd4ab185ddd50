//! Units of time, periods, and times that may be absent.

use maud::{Markup, html};
use only1mcp_design::format;
use only1mcp_proto::admin::GrantUsage;
use only1mcp_proto::model::ApiKeyInfo;
use only1mcp_reviews::last_use;

use crate::context::Context;
use crate::text::capitalized;

const FISCAL_PERIODS: [(&str, &str); 4] = [
    ("this-fiscal-quarter", "This fiscal quarter"),
    ("last-fiscal-quarter", "Last fiscal quarter"),
    ("this-fiscal-year", "This fiscal year"),
    ("last-fiscal-year", "Last fiscal year"),
];

/// Returns the fiscal periods to offer, with their labels.
pub(crate) fn fiscal_periods(ctx: &Context) -> &'static [(&'static str, &'static str)] {
    if ctx.calendar.has_fiscal_year() { &FISCAL_PERIODS } else { &[] }
}

/// Says which days a period covers, and which day it names but leaves out. Empty if `text` is not a period.
pub(crate) fn covered_days(ctx: &Context, text: &str) -> String {
    let days = ctx.calendar.parse(text, ctx.now_ms).map(|range| ctx.calendar.describe(range));
    let notice = ctx.calendar.exclusion_notice(text, ctx.now_ms).map(|notice| format!(". {notice}"));
    days.map(|days| capitalized(&days) + &notice.unwrap_or_default()).unwrap_or_default()
}

/// Returns `5 min ago`, `in 3 days` or `Never`.
pub(crate) fn relative_or_never(ms: Option<u64>, now_ms: u64) -> Markup {
    ms.map_or_else(|| html! { span.muted { "Never" } }, |ms| format::relative(ms, now_ms))
}

/// Returns when a key was last used. Uses are stored coarsely, so the stored time can precede the key's creation.
pub(crate) fn key_last_used(key: &ApiKeyInfo, now_ms: u64) -> Markup {
    relative_or_never(key.last_used_at_ms.map(|at_ms| at_ms.max(key.created_at_ms)), now_ms)
}

/// Returns when a grant was last used, or why that is not known.
pub(crate) fn last_use_of(usage: &GrantUsage, now_ms: u64) -> Markup {
    match usage.last_used_at_ms {
        0 => html! { span.muted { (capitalized(&last_use(usage))) } },
        at_ms => format::relative(at_ms, now_ms),
    }
}
