//! `ctl role`.

use anyhow::Context as _;
use clap::{Args, Subcommand};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use super::conditions::{self, ConditionArgs};
use crate::client::session::Session;
use crate::client::write::{ClearArgs, ConditionalArgs};
use crate::conventions::verbs::create_only;
use crate::parse::time_text;

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a role. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only))]
    Create(Box<SetArgs>),
    /// Creates a role, or replaces it. It keeps the conditions and limits that you do not mention.
    Set(Box<SetArgs>),
    /// Lists the tenant's roles and the built-in ones.
    List {
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Shows one role.
    Show {
        /// The id of the role.
        id: String,
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Deletes a role.
    Delete {
        /// The id of the role.
        id: String,
        #[arg(long, default_value = "")]
        tenant: String,
        #[command(flatten)]
        write: ConditionalArgs,
    },
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// The id of the role.
    id: String,
    #[arg(long, default_value = "")]
    tenant: String,
    /// Display name; the id by default.
    #[arg(long)]
    name: Option<String>,
    /// A free-text description.
    #[arg(long, default_value = "")]
    description: String,
    /// Permission, such as ServerView, ToolAll, ToolExecute(github__*), or ModelUse(openai__*). May be repeated.
    #[arg(long)]
    permission: Vec<String>,
    /// A role whose permissions and conditions are inherited. May be repeated.
    #[arg(long, value_name = "ROLE")]
    inherits: Vec<String>,
    #[command(flatten)]
    conditions: ConditionArgs,
    #[command(flatten)]
    write: ConditionalArgs,
    #[command(flatten)]
    clear: ClearArgs,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => set(session, *args).await,
        Command::List { tenant } => list(session, tenant).await,
        Command::Show { id, tenant } => {
            let request = pb::GetRoleRequest { consistency: session.consistency(), tenant, role: id };
            let answer = session.call_once(request).await?;
            session.printer.record(&to_json(&answer.record.context("the node's answer is incomplete")?))
        }
        Command::Delete { id, tenant, write } => {
            let request = pb::DeleteRoleRequest { options: write.options(), tenant, role: id.clone() };
            session.report_write(
                &format!("role {id} is deleted"),
                session.send(request).await?.result,
                json!({"role": id}),
            )
        }
    }
}

async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let id = args.id;
    let role = m::Role {
        tenant: args.tenant,
        id: id.clone(),
        name: args.name.unwrap_or_else(|| id.clone()),
        description: args.description,
        permissions: args.permission,
        inherits_from: args.inherits,
        constraints: Some(args.conditions.message()),
        ..Default::default()
    };
    let request = pb::PutRoleRequest { options: args.clear.added_to(args.write.options()), role: Some(role) };
    session.report_write(
        &format!("role {id} is set"),
        session.send(request).await?.result,
        json!({"role": id}),
    )
}

async fn list(session: &Session, tenant: String) -> anyhow::Result<()> {
    let request = pb::ListRolesRequest { tenant, ..Default::default() };
    let records: Vec<_> = session.list_all(request).await?.iter().map(to_json).collect();
    let columns = [
        ("ID", "id"),
        ("BUILT IN", "built_in"),
        ("PERMISSIONS", "permissions"),
        ("INHERITS", "inherits_from"),
        ("CONDITIONS", "conditions"),
    ];
    session.printer.list(&columns, records)
}

fn to_json(record: &pb::RoleRecord) -> Value {
    let Some(role) = &record.role else { return Value::Null };
    json!({
        "tenant": role.tenant,
        "id": role.id,
        "name": role.name,
        "description": role.description,
        "built_in": record.built_in,
        "permissions": role.permissions,
        "inherits_from": role.inherits_from,
        "conditions": conditions::to_json(role.constraints.as_ref()),
        "created_at": time_text(role.created_at_ms),
        "created_by": role.created_by,
        "revision": record.revision,
    })
}
