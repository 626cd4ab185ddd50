//! `ctl approval`: its commands, and those of them that decide and withdraw.

use clap::{Args, Subcommand};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::decide_approval_request::Verdict;
use serde_json::json;
use tonic::{Code, Status};

use super::show::{self, ApprovalFormatter};
use super::{ask, wait};
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::parse::{self, time_text};

const EXAMPLES: &str = "To decide:
  only1mcp ctl approval list --to-decide
  only1mcp ctl approval show ID
  only1mcp ctl approval approve ID --reason 'agreed in ticket 4711'

To ask:
  only1mcp ctl approval offers
  only1mcp ctl approval ask --role developer --for 2h --reason 'incident 4711'
  only1mcp ctl approval wait ID";

#[derive(Subcommand, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) enum Command {
    /// Lists your requests and those that you may approve, oldest first. With GlobalRead: all requests in the tenant.
    List(show::ListArgs),
    /// Shows one approval. The arguments of its call are visible to the requester and the approvers.
    #[command(visible_alias = "get")]
    Show {
        #[command(flatten)]
        named: ApprovalRef,
        /// Show every character outside ASCII as its code: letters of other scripts can look like Latin ones.
        #[arg(long)]
        ascii: bool,
    },
    /// Approves a call, which may then be made once, or grants the requested role or tool.
    Approve {
        #[command(flatten)]
        decision: Decision,
        /// The reason. The requester sees it, and it is recorded in the audit trail.
        #[arg(long)]
        reason: Option<String>,
        /// For a call: approve all calls of this tool by this caller for this duration, such as 2h. For a role or a
        /// tool: grant it for less time than was requested.
        #[arg(long, visible_alias = "for", value_name = "DURATION", value_parser = span)]
        standing: Option<u64>,
    },
    /// Rejects a request. The requester sees the reason.
    #[command(visible_alias = "reject")]
    Refuse {
        #[command(flatten)]
        decision: Decision,
        /// The reason, which is recorded in the audit trail.
        #[arg(long)]
        reason: String,
    },
    /// Lists the roles and tools that you may request.
    Offers {
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Requests temporary access to a role or a tool for yourself. Prints the id of the approval.
    Ask(ask::AskArgs),
    /// Waits for the decision. Succeeds only if the request was approved.
    Wait {
        #[command(flatten)]
        named: ApprovalRef,
        /// The timeout, such as 10m; by default, waits until the approval expires.
        #[arg(long, value_name = "DURATION", value_parser = span)]
        at_most: Option<u64>,
    },
    /// Withdraws an approval and revokes its grant. Also ends break-glass access. An approver can withdraw a rejection.
    Withdraw {
        #[command(flatten)]
        named: ApprovalRef,
        #[command(flatten)]
        write: WriteArgs,
    },
}

#[derive(Args, Debug)]
pub(crate) struct ApprovalRef {
    /// The id of the approval.
    pub(crate) id: String,
    #[arg(long, default_value = "")]
    pub(crate) tenant: String,
}

#[derive(Args, Debug)]
pub(crate) struct Decision {
    #[command(flatten)]
    named: ApprovalRef,
    /// For a relay of the rule, such as a ticket system: the approver whose decision this is.
    #[arg(long, value_name = "PRINCIPAL")]
    on_behalf_of: Option<String>,
    #[command(flatten)]
    write: WriteArgs,
}

/// Parses a duration that is not zero, which the API would take for none.
pub(crate) fn span(text: &str) -> Result<u64, String> {
    match parse::duration(text)? {
        0 => Err(format!("{text:?} must be longer than zero")),
        ms => Ok(ms),
    }
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    let names_one = !matches!(command, Command::List(_) | Command::Offers { .. } | Command::Ask(_));
    carry_out(session, command).await.map_err(|error| match error.downcast_ref::<Status>() {
        // The server does not say which, so that unauthorized callers learn nothing.
        Some(status) if names_one && status.code() == Code::NotFound => {
            let why = "it was used or has ended, or you are not an approver of it from this address, at this time and with this login or key";
            let message = format!("{}: {why}", status.message());
            Status::with_details(Code::NotFound, message, status.details().to_vec().into()).into()
        }
        _ => error,
    })
}

async fn carry_out(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::List(args) => show::list(session, args).await,
        Command::Show { named, ascii } => show::show(session, &named, ascii).await,
        Command::Approve { decision, reason, standing } => {
            decide(
                session,
                decision,
                (Verdict::Approve, reason.unwrap_or_default()),
                standing.unwrap_or_default(),
            )
            .await
        }
        Command::Refuse { decision, reason } => decide(session, decision, (Verdict::Refuse, reason), 0).await,
        Command::Offers { tenant } => ask::offers(session, tenant).await,
        Command::Ask(args) => ask::ask(session, args).await,
        Command::Wait { named, at_most } => wait::wait(session, &named, at_most).await,
        Command::Withdraw { named: ApprovalRef { id, tenant }, write } => {
            let request = pb::EndApprovalRequest { options: write.options(), tenant, id: id.clone() };
            let result = session.send(request).await?.result;
            session.report_write(&format!("approval {id} is withdrawn"), result, json!({"id": id}))
        }
    }
}

async fn decide(
    session: &Session,
    args: Decision,
    (verdict, reason): (Verdict, String),
    standing_ms: u64,
) -> anyhow::Result<()> {
    let ApprovalRef { id, tenant } = args.named;
    let request = pb::DecideApprovalRequest {
        options: args.write.options(),
        tenant,
        id: id.clone(),
        verdict: verdict.into(),
        reason,
        standing_ms,
        on_behalf_of: args.on_behalf_of.unwrap_or_default(),
    };
    let answer = session.send(request).await?;
    let sentence = match (verdict, &answer.approval) {
        (Verdict::Approve, Some(approval)) => format!("approval {id} is granted: {}", allows(approval)),
        (Verdict::Approve, None) => format!("approval {id} is granted"),
        (Verdict::Refuse | Verdict::Unspecified, _) => format!("approval {id} is refused"),
    };
    session.report_write(
        &sentence,
        answer.result,
        ApprovalFormatter::of(session).after_write(&id, answer.approval.as_ref()),
    )
}

/// Says what an approval that was given allows.
pub(crate) fn allows(approval: &pb::ApprovalInfo) -> String {
    let (who, what, end) = (&approval.principal, visible(&approval.wanted), time_text(approval.ends_at_ms));
    match approval.kind.as_str() {
        "call" if approval.grant.is_empty() => {
            format!("{who} may make this call of {what} once, until {end}")
        }
        "call" | "tool" => format!("{who} may use {what} until {end}"),
        "budget" => format!("{who} gets a further {what} until {end}"),
        _ => format!("{who} has role {what} until {end}"),
    }
}
