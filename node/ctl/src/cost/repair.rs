//! `ctl cost refund`, `reprice`, `reassign` and `restore`: correct all records that match a filter.

use std::io::IsTerminal as _;

use anyhow::{Context as _, bail, ensure};
use clap::{ArgGroup, Args};
use only1mcp_proto::admin as pb;
use serde_json::json;
use tokio::sync::watch;

use super::dimension::condition;
use super::report::warn_of_expired;
use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::conventions::time::ZonedTimeArgs;
use crate::price::text::count;

pub(super) const REFUND_EXAMPLE: &str = "Examples:
  Preview, then refund the calls that were charged their hold during an outage:
    only1mcp ctl cost refund --period yesterday --where upstream=llm --where basis=hold --dry-run
    only1mcp ctl cost refund --period yesterday --where upstream=llm --where basis=hold --reason outage

Repeating the command is safe, and continues an interrupted run. `cost restore` undoes it.";
pub(super) const REPRICE_EXAMPLE: &str = "Examples:
  Give unpriced calls their cost, after `price set --valid-from`:
    only1mcp ctl cost reprice --period this-month --where basis=unpriced --reason 'price was missing'

Repeating the command is safe, and continues an interrupted run. `cost restore` undoes it.";
pub(super) const REASSIGN_EXAMPLE: &str = "Examples:
  Give calls without a cost center the one that their callers have now:
    only1mcp ctl cost reassign --period last-month --reason 'attribution was late'
  Correct a mistyped cost center:
    only1mcp ctl cost reassign --period last-month --where cost-center=4171 --cost-center 4711 --reason typo
Repeating the command is safe, and continues an interrupted run. `cost restore` undoes it.";
pub(super) const RESTORE_EXAMPLE: &str = "Example:
  only1mcp ctl cost restore --period yesterday --where upstream=llm --reason 'refunded the wrong day'";

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("when").required(true).multiple(true).args(["period", "from"]))]
pub(crate) struct RepairArgs {
    /// The period of the calls, such as yesterday, last-month or 2026-Q3.
    #[arg(long)]
    period: Option<String>,
    #[command(flatten)]
    time: ZonedTimeArgs,
    /// Time zone of the period; the tenant's reporting zone by default.
    #[arg(long)]
    zone: Option<String>,
    /// Only records with this value, as in `cost report`, such as basis=hold. May be repeated: all must match.
    #[arg(long = "where", value_name = "DIM=VALUE", value_parser = condition)]
    filter: Vec<pb::CostCondition>,
    /// The reason, for the audit trail.
    #[arg(long, required_unless_present = "dry_run")]
    reason: Option<String>,
    /// Only show the preview.
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation.
    #[arg(long, short)]
    yes: bool,
    /// Post exactly the preview with this token, without asking; fail if it is outdated.
    #[arg(long, value_name = "TOKEN")]
    preview: Option<String>,
    #[arg(long, default_value = "")]
    tenant: String,
}

#[derive(Args, Debug, Default)]
pub(crate) struct OwnerArgs {
    /// The new cost center. Without this and --team, each call gets what its caller's attributions say now.
    #[arg(long)]
    cost_center: Option<String>,
    /// The new team.
    #[arg(long)]
    team: Option<String>,
}

pub(super) async fn run(
    session: &Session,
    action: pb::CostRepair,
    args: RepairArgs,
    owner: OwnerArgs,
) -> anyhow::Result<()> {
    let text = args.period.as_deref().unwrap_or("this-month");
    let period = args.time.resolve(session, &args.tenant, text, args.zone.as_deref()).await?;
    let mut request = pb::RepairCostsRequest {
        tenant: args.tenant,
        action: action.into(),
        from_ms: period.range.from_ms,
        to_ms: period.range.to_ms,
        filter: args.filter,
        post: !args.dry_run && (args.yes || args.preview.is_some()),
        preview_token: args.preview.unwrap_or_default(),
        reason: args.reason.unwrap_or_default(),
        cost_center: owner.cost_center,
        team: owner.team,
    };
    let verb = action.as_str_name().trim_start_matches("COST_REPAIR_").to_lowercase();
    let mut response = Box::pin(send(session, &request)).await?;
    warn_of_expired(response.expired_before_ms);
    let preview = response.preview.clone().unwrap_or_default();
    if !args.dry_run && !request.post && preview.records > 0 {
        eprintln!(
            "{}\nperiod: {}",
            lines(&verb, &preview, false).join("\n"),
            period.calendar.describe(period.range)
        );
        confirm()?;
        (request.post, request.preview_token) = (true, response.preview_token);
        response = Box::pin(send(session, &request)).await?;
    }
    let summary = response.posted.unwrap_or(preview);
    if session.printer.is_table() {
        lines(&verb, &summary, !args.dry_run).iter().try_for_each(|line| crate::output::line(line))?;
        if args.dry_run && summary.records > 0 {
            eprintln!(
                "nothing was changed; to post exactly this, replace --dry-run with --preview {}",
                response.preview_token
            );
        }
        if request.post && summary.records > 0 {
            eprintln!(
                "note: reports count corrections today; `cost report --call-date` counts them with their calls"
            );
        }
        return period.print(session);
    }
    let skipped = summary.skipped.iter().map(|one| {
        json!({"reason": one.reason, "explanation": one.explanation, "records": one.records, "example": one.example})
    });
    let moves = summary.moves.iter().map(|one| {
        let pb::CostMove { from_cost_center, from_team, cost_center, team, records, cost } = one;
        json!({"from_cost_center": from_cost_center, "from_team": from_team, "cost_center": cost_center, "team": team, "records": records, "cost_usd": cost})
    });
    session.printer.record(&period.added_to(json!({
        "action": verb,
        "posted": request.post,
        "records": summary.records,
        "cost_before_usd": summary.cost_before,
        "cost_after_usd": summary.cost_after,
        "difference_usd": summary.difference,
        "tokens": summary.tokens.parse::<i64>().ok(),
        "skipped": skipped.collect::<Vec<_>>(),
        "moves": moves.collect::<Vec<_>>(),
        "preview_token": response.preview_token,
    })))
}

/// Returns the last message.
async fn send(
    session: &Session,
    message: &pb::RepairCostsRequest,
) -> anyhow::Result<pb::RepairCostsResponse> {
    let (sender, latest) = watch::channel(pb::RepairCostsResponse::default());
    let request = crate::audit::without_deadline(message.clone());
    let receive = async {
        let mut parts = session.call(request).await?;
        while let Some(part) = parts.message().await? {
            if part.done {
                return anyhow::Ok(part);
            }
            sender.send_replace(part);
        }
        bail!("the answer ended early")
    };
    let result = showing_progress(|| progress(&latest.borrow()), receive).await;
    if result.is_err() && message.post && latest.borrow().preview.is_some() {
        eprintln!(
            "interrupted ({} or more); repeat the command, without --preview, to post the rest",
            progress(&latest.borrow())
        );
    }
    result
}

fn progress(latest: &pb::RepairCostsResponse) -> String {
    let posted = latest.posted.as_ref().map_or(0, |posted| posted.records);
    match &latest.preview {
        Some(preview) => format!("corrected {} of {} records", count(posted), count(preview.records)),
        None => format!("read {} records", count(latest.records_read)),
    }
}

fn lines(verb: &str, summary: &pb::CostRepairSummary, is_posted: bool) -> Vec<String> {
    let pb::CostRepairSummary { records, cost_before, cost_after, difference, tokens, skipped, moves } =
        summary;
    let quantity =
        |number: u64| format!("{} {}", count(number), if number == 1 { "record" } else { "records" });
    let done = if is_posted { format!("{}ed", verb.trim_end_matches('e')) } else { format!("would {verb}") };
    let tokens =
        if tokens == "0" { String::new() } else { format!(", and {tokens} tokens on budgets and quotas") };
    let first = match records {
        0 if skipped.is_empty() => {
            "no cost record matches; free calls without a metering have none".to_owned()
        }
        0 => format!("nothing to {verb}"),
        _ => format!(
            "{done} {}: from {cost_before} to {cost_after} USD, a difference of {difference} USD{tokens}",
            quantity(*records)
        ),
    };
    let skipped = skipped.iter().map(|one| {
        format!(
            "skipped {} ({}), such as {}: {}",
            quantity(one.records),
            one.reason,
            one.example,
            one.explanation
        )
    });
    let owner = |cost_center: &str, team: &str| {
        let cost_center = if cost_center.is_empty() { "no cost center" } else { cost_center };
        if team.is_empty() { cost_center.to_owned() } else { format!("{cost_center} (team {team})") }
    };
    let moves = moves.iter().map(|one| {
        let (from, to) = (owner(&one.from_cost_center, &one.from_team), owner(&one.cost_center, &one.team));
        format!("  from {from} to {to}: {}, {} USD", quantity(one.records), one.cost)
    });
    std::iter::once(first).chain(moves).chain(skipped).collect()
}

fn confirm() -> anyhow::Result<()> {
    ensure!(std::io::stdin().is_terminal(), "nothing was changed; confirm this with --yes");
    eprint!("Type yes to post these corrections: ");
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer).context("cannot read the answer")?;
    ensure!(answer.trim() == "yes", "nothing was changed");
    Ok(())
}

/// Says how to apply a price, discount or exchange rate to earlier calls, if it is valid from a time in the past.
pub(crate) fn note_if_backdated(valid_from_ms: Option<u64>, tenant: &str) {
    let Some(from_ms) = valid_from_ms.filter(|ms| *ms < only1mcp_tls::host::HostClock.now_ms()) else {
        return;
    };
    let tenant = match tenant {
        "" => String::new(),
        "system" => " --tenant TENANT".to_owned(),
        tenant => format!(" --tenant {tenant}"),
    };
    let from = crate::parse::time_text(from_ms);
    eprintln!(
        "note: earlier calls keep their cost until you reprice them: only1mcp ctl cost reprice{tenant} --from {from} --dry-run"
    );
}
