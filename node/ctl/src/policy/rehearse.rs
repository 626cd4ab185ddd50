//! `ctl policy rehearse`: prints the decisions as a node streams them, and sums them up.

use anyhow::{bail, ensure};
use clap::Args;
use only1mcp_proto::admin as pb;
use pb::rehearse_policy_response::Part;
use serde_json::{Value, json};

use super::trail::{PeriodArgs, unreadable_text};
use crate::audit::without_deadline;
use crate::client::session::{Connection, Session};
use crate::output::printable;
use crate::parse::time_text;
use crate::records::{FilesArgs, with_place};

const EXAMPLES: &str = "Examples:
  only1mcp ctl policy rehearse --tenant acme -f roles.yaml --from 7d
  only1mcp ctl policy rehearse -f company/ --prune --summary --exit-code

Each call on record is decided twice: by today's policy, and by that policy with the files applied to a copy of it.
The trail holds no arguments. Where they, or other facts that it lacks, would decide, the call counts as undecidable.";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct RehearseArgs {
    #[command(flatten)]
    change: FilesArgs,
    #[command(flatten)]
    period: PeriodArgs,
    /// Print only the summary.
    #[arg(long)]
    summary: bool,
    /// Fail unless every decision is known to stay as it is.
    #[arg(long)]
    exit_code: bool,
}

pub(super) async fn rehearse(
    connection: &Connection,
    session: &Session,
    args: RehearseArgs,
) -> anyhow::Result<()> {
    let (document, change) = args.change.load()?;
    let ask = async |session: &Session, period| {
        let message = pb::RehearsePolicyRequest {
            period: Some(period),
            change: Some(change.clone()),
            duration_ms_max: 0,
        };
        let request = without_deadline(message);
        let answer = session.call_once(request).await;
        let mut stream = answer.map_err(|status| with_place(&document, status))?;
        anyhow::Ok(match stream.message().await?.and_then(|message| message.part) {
            Some(Part::Reader(reader)) => (Some(reader), stream),
            _ => (None, stream),
        })
    };
    let (mut stream, from_ms) =
        args.period.open((connection, session), args.change.tenant_of(&document)?, ask).await?;
    while let Some(message) = stream.message().await? {
        match message.part {
            Some(Part::Progress(progress)) => PeriodArgs::show(from_ms, &progress),
            Some(Part::Decision(one)) if !args.summary => {
                session.printer.event(|| printable(&line_of(&one)), &to_json(&one))?;
            }
            Some(Part::Summary(summary)) => {
                session.printer.event(|| summary_text(&summary), &summary_json(&summary))?;
                let stays = summary.unchanged == summary.decisions && summary.unreadable_events == 0;
                ensure!(stays || !args.exit_code, "some decisions would change or are undecidable");
                return Ok(());
            }
            Some(Part::Decision(_) | Part::Reader(_)) | None => {}
        }
    }
    bail!("the node stopped before it had read all events: run the command again")
}

pub(super) fn outcome_name(outcome: pb::PolicyOutcome) -> &'static str {
    match outcome {
        pb::PolicyOutcome::Allow => "allow",
        pb::PolicyOutcome::Approval => "approval",
        pb::PolicyOutcome::Deny => "deny",
        pb::PolicyOutcome::Unspecified => "unknown",
    }
}

pub(super) fn decision_json(decision: &pb::PolicyDecision) -> Value {
    let (at_worst, at_best) = (outcome_name(decision.at_worst()), outcome_name(decision.at_best()));
    json!({
        "outcome": if at_worst == at_best { at_worst } else { "unknown" },
        "at_worst": at_worst, "at_best": at_best,
        "reason": decision.reason, "rule": decision.rule, "clause": decision.clause, "masks": decision.masks,
    })
}

fn decision_text(decision: &pb::PolicyDecision) -> String {
    let (at_worst, at_best) = (outcome_name(decision.at_worst()), outcome_name(decision.at_best()));
    if at_worst != at_best {
        return format!("{at_best} or {at_worst}");
    }
    let why = [
        Some(decision.reason.clone()).filter(|_| decision.at_worst() == pb::PolicyOutcome::Deny),
        (!decision.rule.is_empty()).then(|| format!("rule {}", decision.rule)),
        (!decision.masks.is_empty()).then(|| format!("masked by {}", decision.masks.join(" "))),
    ];
    let why: Vec<String> = why.into_iter().flatten().collect();
    if why.is_empty() { at_worst.to_owned() } else { format!("{at_worst} ({})", why.join(", ")) }
}

fn line_of(one: &pb::RehearsedDecision) -> String {
    let mut text = format!("{}  event {}  {}  ", time_text(one.at_ms), one.audit_index, one.principal);
    match one.today.as_ref().zip(one.changed.as_ref()) {
        Some((today, changed)) => {
            text += &format!("{}  {} -> {}", one.item, decision_text(today), decision_text(changed));
        }
        None => text += &format!("{} further refusals in the same event", one.count),
    }
    if !one.lacking.is_empty() {
        text += &format!("  undecidable without: {}", one.lacking.join(", "));
    }
    text
}

fn to_json(one: &pb::RehearsedDecision) -> Value {
    json!({
        "type": if one.lacking.is_empty() { "altered" } else { "undecidable" },
        "index": one.audit_index, "at": time_text(one.at_ms),
        "principal_tenant": one.principal_tenant, "principal": one.principal, "item": one.item, "count": one.count,
        "recorded": outcome_name(one.recorded()),
        "today": one.today.as_ref().map(decision_json),
        "changed": one.changed.as_ref().map(decision_json),
        "lacking": one.lacking,
    })
}

fn summary_text(summary: &pb::RehearsalSummary) -> String {
    let pb::RehearsalSummary { decisions, unchanged, altered, undecidable, .. } = summary;
    let mut text = format!(
        "decisions on record: {decisions}; altered: {altered}, undecidable: {undecidable}, unchanged: {unchanged}"
    );
    for (what, count) in &summary.lacking {
        text += &format!("\nundecidable without {what}: {count}");
    }
    if let Some(unreadable) = unreadable_text(summary.unreadable_events) {
        text += &format!("\n{unreadable}");
    }
    if summary.changed_records == 0 {
        text += "\nthe files change no record";
    }
    text
}

fn summary_json(summary: &pb::RehearsalSummary) -> Value {
    json!({
        "type": "summary",
        "decisions": summary.decisions, "altered": summary.altered, "undecidable": summary.undecidable,
        "unchanged": summary.unchanged, "lacking": summary.lacking,
        "unreadable_events": summary.unreadable_events, "changed_records": summary.changed_records,
    })
}
