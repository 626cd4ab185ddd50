//! The headline figures, each with its change against the period before.

use maud::{Markup, html};
use only1mcp_dashboards::money_text;
use only1mcp_design::{Stat, Tone, format, stats};
use only1mcp_domain::time::DAY_MS;
use only1mcp_proto::admin as pb;
use only1mcp_proto::shares::Shares;
use rust_decimal::Decimal;

use super::period::{Period, audit_link, url_time};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::finance::money::{caveat, is_unknown, total_text, with_caveat};
use crate::widgets::deferred;

/// A smaller change in either direction is not colored.
const NOTABLE_PERCENT: i64 = 10;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Rise {
    Neutral,
    Bad,
}

/// Describes the change from `before` to `now`, as `↑ 12% from 1,200`. `shown` is the earlier value as text.
fn change(now: Decimal, before: Decimal, shown: &str, rise: Rise) -> (Tone, String) {
    let percent = now
        .checked_sub(before)
        .and_then(|gain| gain.checked_mul(Decimal::ONE_HUNDRED)?.checked_div(before.abs()));
    let arrow = if now > before { "↑" } else { "↓" };
    let text = match percent.map(|percent| percent.abs().round()) {
        _ if now == before => return (Tone::Neutral, "No change".to_owned()),
        None => format!("{arrow} from {shown}"),
        Some(percent) if percent.is_zero() => format!("{arrow} <1% from {shown}"),
        Some(percent) => format!("{arrow} {}% from {shown}", format::count(percent)),
    };
    let tone = match rise {
        Rise::Neutral => Tone::Neutral,
        Rise::Bad if percent.is_some_and(|percent| percent.abs() < Decimal::from(NOTABLE_PERCENT)) => {
            Tone::Neutral
        }
        Rise::Bad if now > before => Tone::Warning,
        Rise::Bad => Tone::Success,
    };
    (tone, text)
}

fn stat(label: &str, [now, before]: [Option<u64>; 2], text: fn(u64) -> String, rise: Rise) -> Stat {
    let stat = Stat::new(label, now.map_or_else(|| "–".to_owned(), text));
    let Some((now, before)) = now.zip(before) else { return stat };
    let (tone, note) = change(now.into(), before.into(), &text(before), rise);
    stat.note(tone, note)
}

pub(super) fn headline(ctx: &Context, summary: &pb::SummarizeCallsResponse) -> Markup {
    let period = summary.period.unwrap_or_default();
    // A change between incomplete figures would mislead.
    let previous = summary.previous.filter(|_| summary.missing_hours == 0);
    let both = |value: fn(pb::CallFigures) -> Option<u64>| [value(period), previous.and_then(value)];
    let rows = |outcome| audit_link(ctx, &period, &[("outcome", outcome)]);
    let results = || audit_link(ctx, &period, &[("show", "all"), ("where", "action=call.complete")]);
    let count: fn(u64) -> String = format::count;
    let figures = [
        stat("Calls", both(|of| Some(of.counts?.calls)), count, Rise::Neutral).link(rows("allowed")),
        stat("Refusals", both(|of| Some(of.counts?.refusals)), count, Rise::Bad).link(rows("refused")),
        stat("Errors", both(|of| Some(of.counts?.errors)), count, Rise::Bad).link(rows("failed")),
        stat("Median latency", both(|of| of.latency_p50_ms), format::duration, Rise::Bad).link(results()),
        stat("p95 latency", both(|of| of.latency_p95_ms), format::duration, Rise::Bad).link(results()),
    ];
    let [from_ms, to_ms] = [period.from_ms, period.to_ms].map(|ms| ms.to_string());
    let spend_url = ctx.here_with(&[(FRAGMENT_PARAM, "spend"), ("from_ms", &from_ms), ("to_ms", &to_ms)]);
    html! {
        div.overview-stats {
            (stats(figures))
            @if ctx.may(&pb::costs_methods::REPORT_COSTS) { (deferred("spend", &spend_url)) }
        }
    }
}

/// The figure of the costs between the parameters `from_ms` and `to_ms`.
pub(super) async fn spend(ctx: &Context) -> Markup {
    if !ctx.may(&pb::costs_methods::REPORT_COSTS) {
        return Markup::default();
    }
    let [from_ms, to_ms] =
        ["from_ms", "to_ms"].map(|name| ctx.query.get(name).parse::<u64>().unwrap_or_default());
    let earlier = |ms: u64| ms.saturating_sub(u64::from(Period::of(ctx).days) * DAY_MS);
    let request = pb::ReportCostsRequest {
        tenant: ctx.tenant.clone(),
        from_ms,
        to_ms,
        compare_with: Some(pb::CostPeriod { from_ms: earlier(from_ms), to_ms: earlier(to_ms) }),
        ..Default::default()
    };
    let report = ctx.admin.call(request).await;
    let stat = match report {
        Ok(report) => spend_stat(report),
        Err(status) => Stat::new("Spend", "–")
            .note(Tone::Danger, format!("Not available ({})", only1mcp_client::error_code(&status))),
    };
    let period = [from_ms, to_ms].map(|ms| url_time(ms) + "Z").join("..");
    stats([stat.link(ctx.link("costs", &[("period", &period)]))])
}

/// A change is shown only between known amounts.
fn spend_stat(report: pb::ReportCostsResponse) -> Stat {
    let total = report.total.unwrap_or_default();
    let [now, before] =
        [&total.cost, &total.previous_cost].map(|usd| usd.parse::<Decimal>().unwrap_or_default());
    let stat = Stat::new("Spend", total_text(&now.to_string(), total.unpriced_calls));
    if report.expired_before_ms > 0
        || is_unknown(&total.cost, total.unpriced_calls)
        || Shares(&total.previous_shares).is_unknown()
    {
        return stat.note(Tone::Neutral, caveat(&total.shares).unwrap_or_default());
    }
    let (tone, note) = change(now, before, &money_text(&before.to_string()), Rise::Neutral);
    stat.note(tone, with_caveat(&note, &total.shares))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unpriced_or_expired_costs_are_not_shown_as_zero() {
        let shown = |cost: &str, unpriced_calls, expired_before_ms| {
            let total = pb::CostGroup {
                cost: cost.into(),
                previous_cost: "0".into(),
                unpriced_calls,
                ..Default::default()
            };
            let report =
                pb::ReportCostsResponse { total: Some(total), expired_before_ms, ..Default::default() };
            stats([spend_stat(report)]).into_string()
        };
        assert!(shown("2", 0, 0).contains("from $0.00"));
        assert!(!shown("2", 0, 1).contains("$0.00"));
        assert!(shown("0", 3, 0).contains("Unpriced"));
    }

    #[test]
    fn a_change_is_colored_only_if_it_is_notable_and_has_a_meaning() {
        for (now, before, rise, tone, text) in [
            (110, 100, Rise::Bad, Tone::Warning, "↑ 10% from 100"),
            (109, 100, Rise::Bad, Tone::Neutral, "↑ 9% from 100"),
            (50, 100, Rise::Bad, Tone::Success, "↓ 50% from 100"),
            (5_000, 100, Rise::Neutral, Tone::Neutral, "↑ 4,900% from 100"),
            (999, 1_000, Rise::Bad, Tone::Neutral, "↓ <1% from 1000"),
            (3, 0, Rise::Bad, Tone::Warning, "↑ from 0"),
            (0, 0, Rise::Bad, Tone::Neutral, "No change"),
        ] {
            assert_eq!(
                change(Decimal::from(now), Decimal::from(before), &before.to_string(), rise),
                (tone, text.to_owned())
            );
        }
    }
}
