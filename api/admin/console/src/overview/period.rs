//! The periods of the overview, their summaries, and links to the rows behind them.

use only1mcp_design::zone;
use only1mcp_proto::admin as pb;
use only1mcp_text::time::utc;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::progress::without_waiting;

const TOP_ROWS: u32 = 8;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Period {
    /// The value of the parameter `period`.
    pub(super) key: &'static str,
    pub(super) label: &'static str,
    pub(super) days: u32,
}

impl Period {
    const WEEK: Self = Self { key: "7d", label: "7 days", days: 7 };
    pub(super) const MONTH: Self = Self { key: "30d", label: "30 days", days: 30 };
    pub(super) const ALL: [Self; 3] =
        [Self { key: "24h", label: "24 hours", days: 1 }, Self::WEEK, Self::MONTH];

    pub(super) fn of(ctx: &Context) -> Self {
        Self::ALL.into_iter().find(|period| period.key == ctx.query.get("period")).unwrap_or(Self::MONTH)
    }
}

fn request(ctx: &Context, days: u32) -> pb::SummarizeCallsRequest {
    pb::SummarizeCallsRequest {
        tenant: ctx.tenant.clone(),
        days,
        top_max: TOP_ROWS,
        zone: zone::name(),
        ..Default::default()
    }
}

/// Returns what the node has summarized so far.
pub(crate) async fn summarize(ctx: &Context, days: u32) -> Result<pb::SummarizeCallsResponse, ConsoleError> {
    Ok(ctx.admin.call(without_waiting(request(ctx, days))).await?)
}

/// Waits while the node summarizes the period. Returns whether it has finished.
pub(super) async fn wait_for_summaries(ctx: &Context, days: u32) -> Result<bool, ConsoleError> {
    Ok(ctx.admin.call_once(request(ctx, days)).await?.missing_hours == 0)
}

/// Formats a time as the pages of the audit trail and of costs read it.
pub(super) fn url_time(ms: u64) -> String {
    utc(ms, "%Y-%m-%dT%H:%M")
}

/// Returns the URL of the calls in the time of `figures` that match `filter`. Its `show` can select other events.
pub(crate) fn audit_link(
    ctx: &Context,
    figures: &pb::CallFigures,
    filter: &[(&str, &str)],
) -> Option<String> {
    let [from, to] = [figures.from_ms, figures.to_ms].map(url_time);
    let show = if filter.iter().any(|(name, _)| *name == "show") { "" } else { "calls" };
    let period = [("show", show), ("from", from.as_str()), ("to", to.as_str())];
    ctx.link("audit", &[filter, period.as_slice()].concat())
}
