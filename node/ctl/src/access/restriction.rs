//! `ctl restriction`.

use clap::{Args, Subcommand};
use only1mcp_files::values::{duration, rate, rate_text};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use super::call_conditions::{self, CallArgs};
use crate::client::session::Session;
use crate::client::write::{ClearArgs, ConditionalArgs, WriteArgs};
use crate::conventions::verbs::create_only;

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a restriction. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only))]
    Create(Box<SetArgs>),
    /// Creates or replaces a rule that limits tools to members of certain roles, or to approved calls.
    Set(Box<SetArgs>),
    /// Lists the tenant's restrictions.
    List {
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Deletes a restriction.
    Delete {
        /// The id of the restriction.
        id: String,
        #[arg(long, default_value = "")]
        tenant: String,
        #[command(flatten)]
        write: WriteArgs,
    },
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// The id of the restriction.
    id: String,
    /// Tool pattern, such as github__* or demo__echo.
    #[arg(long)]
    tools: String,
    /// Role that may use the tools; nobody may if none is given. May be repeated.
    #[arg(long)]
    role: Vec<String>,
    /// The rate limit for all callers together, such as 10/hour.
    #[arg(long, value_parser = rate)]
    rate: Option<m::RateLimit>,
    /// Require no role; apply only the approval or the rate limit.
    #[arg(long, conflicts_with = "role")]
    everyone: bool,
    /// Dry-run mode: allow calls, and record those that would be denied: see `ctl policy observed`.
    #[arg(long)]
    observe: bool,
    /// A free-text description.
    #[arg(long, default_value = "")]
    description: String,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
    #[command(flatten)]
    clear: ClearArgs,
    #[command(flatten)]
    when: Box<CallArgs>,
    #[command(flatten)]
    approval: Box<ApprovalArgs>,
}

#[derive(Args, Debug)]
#[command(next_help_heading = "Approval")]
pub(crate) struct ApprovalArgs {
    /// Each call waits until another person approves it: see `ctl approval`. Add --everyone or --role: without
    /// either, nobody may call the tools.
    #[arg(long)]
    require_approval: bool,
    /// Members of this role are approvers. May be repeated. By default, anyone with RoleAssign is.
    #[arg(long, value_name = "ROLE", requires = "require_approval")]
    approver_role: Vec<String>,
    /// This principal is an approver. May be repeated.
    #[arg(long, value_name = "PRINCIPAL", requires = "require_approval")]
    approver: Vec<String>,
    /// This service account may relay an approver's decision from a ticket system. May be repeated.
    #[arg(long, value_name = "PRINCIPAL", requires = "require_approval")]
    relay: Vec<String>,
    /// How long an approval lasts from the first call, such as 2h; a day by default.
    #[arg(long, value_name = "DURATION", value_parser = duration, requires = "require_approval")]
    approval_lasts: Option<u64>,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => {
            let SetArgs {
                id,
                tools,
                role,
                rate,
                everyone,
                observe,
                description,
                tenant,
                write,
                clear,
                when,
                approval,
            } = *args;
            let ApprovalArgs { require_approval, approver_role, approver, relay, approval_lasts } = *approval;
            let approvers = m::Approvers { roles: approver_role, principals: approver, relays: relay };
            let rule = m::ToolRestriction {
                tenant,
                id: id.clone(),
                tools,
                allowed_roles: role,
                rate_limit: rate,
                require_approval,
                description,
                when: when.message(),
                everyone,
                observe,
                // The first release has no such field.
                approvers: Some(approvers).filter(|approvers| *approvers != m::Approvers::default()),
                approval_ms: approval_lasts.unwrap_or(0),
            };
            let request = pb::PutRestrictionRequest {
                options: clear.added_to(write.options()),
                restriction: Some(rule),
            };
            let result = session.send(request).await?.result;
            session.report_write(&format!("restriction {id} is set"), result, json!({"rule": id}))
        }
        Command::List { tenant } => list(session, tenant).await,
        Command::Delete { id, tenant, write } => {
            let request = pb::DeleteRestrictionRequest { options: write.options(), tenant, rule: id.clone() };
            let result = session.send(request).await?.result;
            session.report_write(&format!("restriction {id} is deleted"), result, json!({"rule": id}))
        }
    }
}

async fn list(session: &Session, tenant: String) -> anyhow::Result<()> {
    let request = pb::ListRestrictionsRequest { tenant, ..Default::default() };
    let records: Vec<_> = session.list_all(request).await?.iter().map(to_json).collect();
    let columns = [
        ("ID", "id"),
        ("TOOLS", "tools"),
        ("ROLES", "allowed_roles"),
        ("RATE", "rate_limit"),
        ("EVERYONE", "everyone"),
        ("APPROVAL", "require_approval"),
        ("WHEN", "when"),
        ("OBSERVE", "observe"),
        ("DESCRIPTION", "description"),
    ];
    session.printer.list(&columns, records)
}

fn to_json(record: &pb::RestrictionRecord) -> Value {
    let Some(rule) = &record.restriction else { return Value::Null };
    json!({
        "tenant": rule.tenant,
        "id": rule.id,
        "tools": rule.tools,
        "allowed_roles": rule.allowed_roles,
        "rate_limit": rule.rate_limit.as_ref().map(rate_text),
        "require_approval": rule.require_approval,
        "approvers": rule.approvers.as_ref().map(|named| {
            json!({"roles": named.roles, "principals": named.principals, "relays": named.relays})
        }),
        "approval_ms": rule.approval_ms,
        "everyone": rule.everyone,
        "when": call_conditions::to_json(rule.when.as_deref()),
        "observe": rule.observe,
        "description": rule.description,
        "revision": record.revision,
    })
}
