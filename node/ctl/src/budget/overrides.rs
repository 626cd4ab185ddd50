//! `ctl budget override`: other amounts for single subjects of a budget with `--each`.

use anyhow::{Context as _, ensure};
use clap::{Args, Subcommand};
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_tls::host::HostClock;
use serde_json::json;

use super::command::{Amount, amount, amount_text, measure_name};
use crate::client::session::Session;
use crate::client::write::{ClearArgs, ConditionalArgs};
use crate::conventions::verbs::create_only;
use crate::parse::{future_time, time_text};
use crate::record::{DeleteArgs, TenantArgs};

const KIND: &str = "budget_override";

const SET_EXAMPLE: &str = "Examples:
  One person gets more of the budget `daily` for a week:
    only1mcp ctl budget override set daily ann@example.com --amount 100USD --expires 7d
  One group gets another amount from now on:
    only1mcp ctl budget override set teams Engineering --amount 5000USD";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates an override. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only), after_help = SET_EXAMPLE)]
    Create(SetArgs),
    /// Gives one principal, key, group or team another amount, from the current period on.
    #[command(after_help = SET_EXAMPLE)]
    Set(SetArgs),
    /// Lists the tenant's overrides.
    List(TenantArgs),
    /// Deletes an override, such as daily/ann. The budget's own amount applies again.
    Delete(DeleteArgs),
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// The id of a budget with --each.
    budget: String,
    /// The principal, key, group, team and so on that gets the amount.
    subject: String,
    /// Its limit for each period, in the budget's unit, such as 100USD.
    #[arg(long, value_parser = amount)]
    amount: Amount,
    /// When the budget's own amount applies again: a time, or a duration such as 7d. By default as stored, or never.
    #[arg(long, value_name = "TIME", value_parser = future_time)]
    expires: Option<u64>,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
    #[command(flatten)]
    clear: ClearArgs,
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => set(session, args).await,
        Command::List(TenantArgs { tenant }) => list(session, tenant).await,
        Command::Delete(args) => session.delete_record(KIND, args).await,
    }
}

async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let SetArgs { budget, subject, amount, expires, tenant, write, clear } = args;
    ensure!(
        expires.is_none_or(|at| at > HostClock.now_ms()),
        "--expires has passed. A date means the start of that day"
    );
    let request = pb::GetBudgetRequest {
        consistency: session.consistency(),
        tenant: tenant.clone(),
        budget: budget.clone(),
    };
    let found = session.call_once(request).await?.record.and_then(|record| record.budget);
    let measure = found.context("the node's answer is incomplete")?.measure();
    ensure!(
        measure == amount.measure,
        "--amount has another unit than the budget {budget}, which counts {}",
        measure_name(measure)
    );
    let what =
        format!("{subject} gets {} of the budget {budget}", amount_text(measure_name(measure), &amount.text));
    let fields = json!({"budget": budget, "subject": subject});
    let new = m::BudgetOverride {
        tenant,
        id: String::new(),
        budget,
        subject,
        amount: amount.text,
        expires_at_ms: expires,
    };
    let options = clear.added_to(write.options());
    match crate::records::put(session, m::plain_record::Kind::BudgetOverride(new), options).await? {
        None => session.printer.done(&format!("{what} already"), &fields),
        result => session.report_write(&what, result, fields),
    }
}

async fn list(session: &Session, tenant: String) -> anyhow::Result<()> {
    let all = crate::records::list(session, KIND, &tenant).await?;
    let rows = all.into_iter().filter_map(|known| {
        let pb::record::Kind::Plain(plain) = known.record?.kind? else { return None };
        let m::plain_record::Kind::BudgetOverride(one) = plain.kind? else { return None };
        let expires_at = one.expires_at_ms.map(time_text);
        Some(json!({"id": one.id, "budget": one.budget, "subject": one.subject, "amount": one.amount, "expires_at": expires_at}))
    });
    let columns = [
        ("ID", "id"),
        ("BUDGET", "budget"),
        ("SUBJECT", "subject"),
        ("AMOUNT", "amount"),
        ("EXPIRES", "expires_at"),
    ];
    session.printer.list(&columns, rows.collect())
}
