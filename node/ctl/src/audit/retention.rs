//! `ctl audit retention`: how long payloads of audit events and cost records are kept, and dropping the expired ones.

use std::collections::BTreeMap;

use anyhow::bail;
use clap::{Args, Subcommand};
use only1mcp_domain::audit::RetentionClass;
use only1mcp_domain::limits;
use only1mcp_domain::model::RetentionDays;
use only1mcp_domain::time::DAY_MS;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use super::command::WALK;
use crate::client::session::Session;
use crate::client::write::{ConditionalArgs, WriteArgs};
use crate::parse::{duration, time_text};

const ABOUT: &str = "Each event of the audit trail is of one class, by its kind:
  authentication  logins, sessions, second factors
  data_access     what was read, changed, deleted, exported or imported
  configuration   settings, tenants, upstreams, nodes
  security        alerts, violations of policy, anomalies
  compliance      that the audit trail was read or exported
  default         admissions, refusals, roles, grants, keys, start and end of the system, backups

Once all events of a closed segment are older than the days of their class, every node drops their payloads. Kept forever:
each event's index, digest and hash, so that receipts, proofs and checkpoints remain valid; the signer records; and the records of
what was dropped, signed by the node that proposed it. Payloads about a person under a legal hold (`ctl subject hold`) stay, too.
Events that no segment holds yet (the newest 16,384 or fewer) are not touched.

An export of all tenants names the record of each dropped payload, and `only1mcp audit verify` checks that both agree.
Older backups keep the payloads that they hold.

Cost records are kept forever unless `costs` is set. They expire at midnight UTC or in a run, but not while any person is under a
legal hold.

Examples:
  only1mcp ctl audit retention show
  only1mcp ctl audit retention set authentication=400 compliance=3650
  only1mcp ctl audit retention set costs=2555 --allow-shorter-retention
  only1mcp ctl audit retention run --dry-run";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Shows the retention period of each class, and what was dropped so far.
    #[command(after_help = ABOUT)]
    Show,
    /// Sets the retention period of the given classes, and keeps the others.
    #[command(after_help = ABOUT)]
    Set(SetArgs),
    /// Drops expired payloads now instead of in the next daily run. Needs AuditDelete.
    #[command(after_help = ABOUT)]
    Run(RunArgs),
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// Days for a class, such as authentication=365, or for cost records, such as costs=2555 or costs=forever.
    #[arg(required = true, value_name = "CLASS=DAYS", value_parser = class_days)]
    days: Vec<(&'static str, u32)>,
    /// Confirm that a period may become shorter. Older events and cost records are then dropped permanently.
    #[arg(long)]
    allow_shorter_retention: bool,
    #[command(flatten)]
    write: ConditionalArgs,
}

#[derive(Args, Debug)]
pub(crate) struct RunArgs {
    /// Only show how many payloads of which segments would be dropped.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    write: WriteArgs,
}

fn whole_days(text: &str) -> Option<u32> {
    let length_ms = duration(text).ok().filter(|ms| ms.is_multiple_of(DAY_MS))?;
    u32::try_from(length_ms / DAY_MS).ok()
}

/// The days of cost records that are kept indefinitely.
const FOREVER: &str = "forever";

fn class_days(text: &str) -> Result<(&'static str, u32), String> {
    let (class, days) = text.split_once('=').ok_or("expected CLASS=DAYS")?;
    let (name, min, or_forever) = match (RetentionClass::parse(class), class) {
        (Some(class), _) => (class.name(), limits::RETENTION_DAYS_MIN, ""),
        (None, RetentionDays::COSTS) if days == FOREVER => return Ok((RetentionDays::COSTS, 0)),
        (None, RetentionDays::COSTS) => {
            (RetentionDays::COSTS, limits::COST_RETENTION_DAYS_MIN, ", or forever")
        }
        (None, _) => {
            let names = RetentionClass::ALL.map(RetentionClass::name).join(", ");
            return Err(format!("{class:?} is not one of {names}, {}", RetentionDays::COSTS));
        }
    };
    let max = limits::RETENTION_DAYS_MAX;
    let days = days.parse().ok().or_else(|| whole_days(days)).filter(|days| (min..=max).contains(days));
    let problem =
        || format!("days must be a number from {min} to {max}, such as 400, 400d or 52w{or_forever}");
    Ok((name, days.ok_or_else(problem)?))
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Show => show(session).await,
        Command::Set(SetArgs { days, allow_shorter_retention, write }) => {
            let named: BTreeMap<String, u32> =
                days.iter().map(|(class, days)| ((*class).to_owned(), *days)).collect();
            if named.len() != days.len() {
                bail!("a class is named twice");
            }
            let request =
                pb::SetRetentionRequest { options: write.options(), days: named, allow_shorter_retention };
            let pb::SetRetentionResponse { result, warnings } = session.send(request).await?;
            crate::output::warn(&warnings);
            session.report_write("retention is set; `ctl audit retention show` shows it", result, json!({}))
        }
        Command::Run(RunArgs { dry_run: true, .. }) => plan(session).await,
        Command::Run(RunArgs { write, .. }) => {
            let request = pb::RunRetentionRequest { options: write.options() };
            let result = session.send(request).await?.result;
            session.report_write(
                "a run has begun; `ctl audit retention show` shows its progress",
                result,
                json!({}),
            )
        }
    }
}

async fn show(session: &Session) -> anyhow::Result<()> {
    let request = pb::GetRetentionRequest { consistency: session.consistency() };
    let answer = session.call_once(request).await?;
    let mut record = json!({"revision": answer.revision});
    if let Some(record) = record.as_object_mut() {
        record.extend(answer.classes.iter().map(|class| (class.name.clone(), json!(class.days))));
        let looked = (answer.looked_at_ms > 0).then(|| time_text(answer.looked_at_ms));
        let costs = if answer.cost_days == 0 { json!(FOREVER) } else { json!(answer.cost_days) };
        let expired = (answer.costs_expired_before_ms > 0).then(|| time_text(answer.costs_expired_before_ms));
        record.extend([
            (RetentionDays::COSTS.to_owned(), costs),
            ("costs_expired_before".to_owned(), json!(expired)),
            ("run_under_way".to_owned(), json!(answer.wanted)),
            ("node".to_owned(), json!((answer.node > 0).then_some(answer.node))),
            ("last_run".to_owned(), json!(looked)),
            ("last_error".to_owned(), json!(answer.last_error)),
            ("payloads_dropped".to_owned(), json!(answer.dropped)),
            ("records".to_owned(), json!(answer.records)),
        ]);
    }
    session.printer.record(&record)
}

async fn plan(session: &Session) -> anyhow::Result<()> {
    let (mut found, mut from_index): (Vec<Value>, u64) = (Vec::new(), 0);
    loop {
        let mut request = tonic::Request::new(pb::PlanRetentionRequest { from_index });
        request.set_timeout(session.timeout.max(WALK));
        let page = session.call_once(request).await?;
        for segment in &page.segments {
            let mut record = json!({"first": segment.first, "last": segment.last});
            if let Some(record) = record.as_object_mut() {
                let counts = segment.counts.iter();
                record.extend(counts.map(|count| (count.class.clone(), json!(count.payloads))));
            }
            found.push(record);
        }
        from_index = page.next_index;
        if from_index == 0 {
            if page.costs_due_before_ms > 0 {
                eprintln!("cost records from before {} would expire", time_text(page.costs_due_before_ms));
            }
            break;
        }
    }
    let columns = [
        ("FIRST", "first"),
        ("LAST", "last"),
        ("DEFAULT", "default"),
        ("AUTHENTICATION", "authentication"),
        ("DATA ACCESS", "data_access"),
        ("CONFIGURATION", "configuration"),
        ("SECURITY", "security"),
        ("COMPLIANCE", "compliance"),
    ];
    session.printer.list(&columns, found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_are_parsed_and_bounded() {
        assert_eq!(class_days("authentication=365"), Ok(("authentication", 365)));
        assert_eq!(["costs=90", "costs=forever"].map(class_days), [Ok(("costs", 90)), Ok(("costs", 0))]);
        assert!(["costs=89", "costs=0", "default=forever"].iter().all(|bad| class_days(bad).is_err()));
        for bad in ["authentication", "authentication=29", "security=36501", "other=400", "default=x"] {
            assert!(class_days(bad).is_err(), "{bad}");
        }
    }
}
