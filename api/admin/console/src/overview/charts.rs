//! Calls and latency over time.

use only1mcp_dashboards::{Stack, stacked_columns};
use only1mcp_design::{Card, Empty, format, icons};
use only1mcp_domain::time::{DAY_MS, HOUR_MS};
use only1mcp_proto::admin as pb;

use super::period::audit_link;
use crate::context::Context;

fn step_ms(summary: &pb::SummarizeCallsResponse) -> u64 {
    // The first and the last step may be partial, and daylight saving changes the length of one.
    let mut lengths: Vec<u64> = summary.steps.iter().map(|step| step.to_ms - step.from_ms).collect();
    lengths.sort_unstable();
    lengths.get(lengths.len() / 2).copied().unwrap_or(HOUR_MS)
}

fn step_name(summary: &pb::SummarizeCallsResponse) -> String {
    match step_ms(summary) {
        DAY_MS.. => "day".to_owned(),
        ..=HOUR_MS => "hour".to_owned(),
        step_ms => format!("{} hours", step_ms / HOUR_MS),
    }
}

/// Returns the column of a step, whose tooltip ends with `text`.
fn stack(step: &pb::CallFigures, step_ms: u64, parts: Vec<u64>, text: &str) -> Stack {
    let hour: u64 = format::text(step.from_ms, "%H").parse().unwrap_or_default();
    let (is_labeled, label, time) = match step_ms {
        DAY_MS.. if hour > 0 => (false, "", "%a, %b %-d, from %H:%M %Z"),
        DAY_MS.. => ((step.from_ms / DAY_MS).is_multiple_of(5), "%b %-d", "%a, %b %-d"),
        ..=HOUR_MS => (hour.is_multiple_of(4), "%H:%M", "%b %-d, %H:%M %Z"),
        _ => (hour == 0, "%b %-d", "%a, %b %-d, %H:%M %Z"),
    };
    Stack {
        label: is_labeled.then(|| format::text(step.from_ms, label)),
        text: format!("{}: {text}", format::text(step.from_ms, time)),
        parts,
        url: None,
    }
}

pub(super) fn calls(ctx: &Context, summary: &pb::SummarizeCallsResponse) -> Card {
    let column = |step: &pb::CallFigures| {
        let pb::CallCounts { calls, refusals, errors } = step.counts.unwrap_or_default();
        let text = [(calls, "call", "calls"), (errors, "error", "errors"), (refusals, "refusal", "refusals")]
            .map(|(count, singular, plural)| format::quantity(count, singular, plural))
            .join(", ");
        // Errors are calls too.
        let parts = vec![calls.saturating_sub(errors), errors, refusals];
        Stack { url: audit_link(ctx, step, &[]), ..stack(step, step_ms(summary), parts, &text) }
    };
    let stacks: Vec<Stack> = summary.steps.iter().map(column).collect();
    let title = format!("Calls per {}", step_name(summary));
    Card::new(&title).body(stacked_columns(&title, &[("Calls", 0), ("Errors", 4), ("Refusals", 2)], &stacks))
}

pub(super) fn latency(summary: &pb::SummarizeCallsResponse) -> Card {
    let column = |step: &pb::CallFigures| match step.latency_p50_ms.zip(step.latency_p95_ms) {
        Some((median, p95)) => {
            let text = format!("median {}, p95 {}", format::duration(median), format::duration(p95));
            stack(step, step_ms(summary), vec![median, p95.saturating_sub(median)], &text)
        }
        None => stack(step, step_ms(summary), Vec::new(), "no calls"),
    };
    let stacks: Vec<Stack> = summary.steps.iter().map(column).collect();
    let card = Card::new("Latency").note("In milliseconds, including the time at the upstream");
    if stacks.iter().all(|stack| stack.parts.is_empty()) {
        return card.flush(Empty::new(icons::LuActivity, "No call has ended", "Choose a longer period."));
    }
    card.body(stacked_columns("Latency in milliseconds", &[("Median", 1), ("95th percentile", 7)], &stacks))
}
