//! `ctl policy observed`.

use std::collections::BTreeMap;

use anyhow::bail;
use clap::Args;
use only1mcp_proto::admin as pb;
use pb::sum_observed_response::Part;
use serde_json::{Value, json};

use super::trail::{OpenStream, PeriodArgs, unreadable_text};
use crate::audit::without_deadline;
use crate::client::session::{Connection, Session};
use crate::output::line;
use crate::parse::time_text;

/// The principals and tools that a table names for one rule.
const NAMED_MAX: usize = 3;

#[derive(Args, Debug)]
pub(crate) struct ObservedArgs {
    /// The tenant whose audit trail is read; your own by default.
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    period: PeriodArgs,
}

pub(super) async fn observed(
    connection: &Connection,
    session: &Session,
    args: ObservedArgs,
) -> anyhow::Result<()> {
    let (mut stream, from_ms) = args.period.open((connection, session), args.tenant, ask).await?;
    while let Some(message) = stream.message().await? {
        match message.part {
            Some(Part::Progress(progress)) => PeriodArgs::show(from_ms, &progress),
            Some(Part::Summary(summary)) => return print(session, &summary),
            Some(Part::Reader(_)) | None => {}
        }
    }
    bail!("the node stopped before it had read all events: run the command again")
}

async fn ask(
    session: &Session,
    period: pb::TrailPeriod,
) -> anyhow::Result<OpenStream<pb::SumObservedResponse>> {
    let request = without_deadline(pb::SumObservedRequest { period: Some(period) });
    let mut stream = session.call_once(request).await?;
    Ok(match stream.message().await?.and_then(|message| message.part) {
        Some(Part::Reader(reader)) => (Some(reader), stream),
        _ => (None, stream),
    })
}

fn print(session: &Session, summary: &pb::ObservedSummary) -> anyhow::Result<()> {
    let is_list = session.printer.is_table() || session.printer.is_csv();
    let counts = |counts: &BTreeMap<String, u64>| if is_list { json!(most(counts)) } else { json!(counts) };
    let time = |ms: u64| (ms > 0).then(|| time_text(ms));
    let rule = |rule: &pb::observed_summary::Rule| {
        json!({
            "rule": rule.rule, "observes": rule.observes, "calls": rule.calls,
            "first_at": time(rule.first_at_ms), "last_at": time(rule.last_at_ms),
            "principals": counts(&rule.principals), "items": counts(&rule.items),
        })
    };
    let rules: Vec<Value> = summary.rules.iter().map(rule).collect();
    if !is_list {
        let record =
            json!({"rules": rules, "calls": summary.calls, "unreadable_events": summary.unreadable_events});
        return session.printer.record(&record);
    }
    let columns = [
        ("RULE", "rule"),
        ("OBSERVES", "observes"),
        ("WOULD REFUSE", "calls"),
        ("LAST", "last_at"),
        ("PRINCIPALS", "principals"),
        ("TOOLS", "items"),
    ];
    session.printer.list(&columns, rules)?;
    if let Some(text) = unreadable_text(summary.unreadable_events) {
        eprintln!("{text}");
    }
    if session.printer.is_table() {
        line(&format!("calls admitted in the period: {}", summary.calls))?;
    }
    Ok(())
}

/// Names the most frequent ones, with their counts.
fn most(counts: &BTreeMap<String, u64>) -> String {
    let mut all: Vec<_> = counts.iter().collect();
    all.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
    let named = all.iter().take(NAMED_MAX).map(|(name, count)| format!("{name} ({count})"));
    named.chain((all.len() > NAMED_MAX).then(|| "…".to_owned())).collect::<Vec<_>>().join(", ")
}
