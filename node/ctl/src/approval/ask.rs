//! `ctl approval offers` and `ask`, and `ctl break-glass`: temporary self-service access.

use clap::{ArgGroup, Args};
use only1mcp_proto::admin as pb;
use pb::ask_for_access_request::Wanted;
use serde_json::json;

use super::command::{allows, span};
use super::show::ApprovalFormatter;
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::parse::{duration_text, time_text};

const BREAK_GLASS: &str =
    "This requires an access offer with `break_glass: true`: `ctl approval offers` lists yours. The role \
                           ends by itself, or by `ctl approval withdraw ID`.

Example:
  only1mcp ctl break-glass --role admin --for 30m --reason 'incident 4711: payments are down'";

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("wanted").required(true))]
pub(crate) struct AskArgs {
    /// The role that you want.
    #[arg(long, group = "wanted")]
    role: Option<String>,
    /// The tool that you want, such as github__merge.
    #[arg(long, group = "wanted")]
    tool: Option<String>,
    /// The budget of which you want more until its period ends.
    #[arg(long, group = "wanted", requires = "amount", conflicts_with = "for_ms")]
    budget: Option<String>,
    /// The amount to add to the budget, such as 50USD.
    #[arg(long, requires = "budget")]
    amount: Option<String>,
    /// The team, key and so on that the refusal names, if the budget has an amount for each.
    #[arg(long, value_name = "SUBJECT", requires = "budget")]
    of: Option<String>,
    #[command(flatten)]
    terms: RequestTerms,
}

#[derive(Args, Debug)]
#[command(after_help = BREAK_GLASS)]
pub(crate) struct BreakGlassArgs {
    /// The role to assume.
    #[arg(long)]
    role: String,
    #[command(flatten)]
    terms: RequestTerms,
}

#[derive(Args, Debug)]
struct RequestTerms {
    /// For how long, such as 30m or 2h; by default an hour, or the offer's maximum if that is shorter.
    #[arg(long = "for", value_name = "DURATION", value_parser = span)]
    for_ms: Option<u64>,
    /// Why you need it. Others read it, and it stays in the audit trail.
    #[arg(long)]
    reason: String,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: WriteArgs,
}

pub(crate) async fn offers(session: &Session, tenant: String) -> anyhow::Result<()> {
    let request = pb::ListOffersRequest { consistency: session.consistency(), tenant };
    let offers = session.call_once(request).await?.offers;
    let records = offers.iter().map(|offer| {
        json!({
            "id": offer.id,
            "roles": offer.roles,
            "tools": offer.tools,
            "for_max": duration_text(offer.for_ms_max),
            "break_glass": offer.break_glass,
            "approver_roles": offer.approver_roles,
            "approver_principals": offer.approver_principals,
            "description": offer.description,
        })
    });
    let columns = [
        ("OFFER", "id"),
        ("ROLES", "roles"),
        ("TOOLS", "tools"),
        ("AT MOST", "for_max"),
        ("BREAK-GLASS", "break_glass"),
        ("APPROVING ROLES", "approver_roles"),
        ("APPROVERS", "approver_principals"),
        ("DESCRIPTION", "description"),
    ];
    session.printer.list(&columns, records.collect())
}

pub(crate) async fn ask(session: &Session, args: AskArgs) -> anyhow::Result<()> {
    let RequestTerms { for_ms, reason, tenant, write } = args.terms;
    let (amount, subject) = (args.amount.unwrap_or_default(), args.of.unwrap_or_default());
    let increase = args.budget.map(|budget| Wanted::Increase(pb::WantedIncrease { budget, amount, subject }));
    let request = pb::AskForAccessRequest {
        options: write.options(),
        tenant,
        wanted: args.role.map(Wanted::Role).or(args.tool.map(Wanted::Tool)).or(increase),
        for_ms: for_ms.unwrap_or_default(),
        reason,
    };
    let pb::AskForAccessResponse { result, id, approval } = session.send(request).await?;
    let sentence = match &approval {
        Some(asked) if asked.status == "waiting" => {
            format!("approval {id} is pending until {}", time_text(asked.ends_at_ms))
        }
        Some(asked) => format!("approval {id} is {} already", asked.status),
        None => format!("approval {id} has already ended"),
    };
    let record = ApprovalFormatter::of(session).after_write(&id, approval.as_ref());
    session.report_write(&format!("{sentence}\n{id}"), result, record)
}

pub(crate) async fn break_glass(session: &Session, args: BreakGlassArgs) -> anyhow::Result<()> {
    let RequestTerms { for_ms, reason, tenant, write } = args.terms;
    let request = pb::BreakGlassRequest {
        options: write.options(),
        tenant,
        role: args.role,
        for_ms: for_ms.unwrap_or_default(),
        reason,
    };
    let pb::BreakGlassResponse { result, id, approval } = session.send(request).await?;
    let sentence = match &approval {
        Some(taken) => format!("{}; this is recorded as a critical event", allows(taken)),
        None => format!("break-glass {id} has already ended"),
    };
    let record = ApprovalFormatter::of(session).after_write(&id, approval.as_ref());
    session.report_write(&format!("{sentence}\n{id}"), result, record)
}
