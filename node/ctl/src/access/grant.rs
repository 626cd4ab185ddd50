//! `ctl grant`.

use clap::{Args, Subcommand};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_reviews::{last_use, unused_permissions};
use serde_json::{Value, json};

use super::conditions::{self, ConditionArgs};
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::parse::{future_time, time_text};

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Grants a role to a principal.
    Create(Box<CreateArgs>),
    /// Lists grants, with their last use and the permissions that were never used.
    List {
        #[arg(long, default_value = "")]
        tenant: String,
        /// Only grants to this principal; to everybody by default.
        #[arg(long, default_value = "")]
        principal: String,
        /// Only grants of this role; of every role by default.
        #[arg(long, default_value = "")]
        role: String,
    },
    /// Revokes a grant.
    #[command(visible_aliases = ["delete", "remove"])]
    Revoke {
        /// The id of the grant.
        id: String,
        #[arg(long, default_value = "")]
        tenant: String,
        #[command(flatten)]
        write: WriteArgs,
    },
}

#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    /// The principal, by id or email address.
    #[arg(long)]
    principal: String,
    /// The id of the role.
    #[arg(long)]
    role: String,
    #[arg(long, default_value = "")]
    tenant: String,
    /// Id of the grant; a new one by default.
    #[arg(long, default_value = "")]
    id: String,
    /// Limit the grant to this project. May be repeated.
    #[arg(long)]
    project: Vec<String>,
    /// Waives the second factor that the role requires. For service accounts only, and noted in the audit trail.
    #[arg(long)]
    waive_mfa: bool,
    /// When the grant expires: a time, such as 2026-12-31 or 2026-12-31T10:00Z, or a duration from now, such as 30d.
    #[arg(long, value_parser = future_time)]
    expires: Option<u64>,
    /// When the grant begins, in the same format; immediately by default.
    #[arg(long, value_parser = future_time)]
    starts: Option<u64>,
    #[command(flatten)]
    conditions: ConditionArgs,
    #[command(flatten)]
    write: WriteArgs,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) => create(session, *args).await,
        Command::List { tenant, principal, role } => list(session, tenant, principal, role).await,
        Command::Revoke { id, tenant, write } => {
            let request = pb::RevokeGrantRequest { options: write.options(), tenant, grant: id.clone() };
            session.report_write(
                &format!("grant {id} is revoked"),
                session.send(request).await?.result,
                json!({"grant": id}),
            )
        }
    }
}

async fn create(session: &Session, args: CreateArgs) -> anyhow::Result<()> {
    let sentence = format!("{} has role {}", args.principal, args.role);
    let grant = m::Grant {
        tenant: args.tenant,
        id: args.id,
        principal: args.principal,
        role: args.role,
        projects: args.project,
        conditions: Some(args.conditions.message()),
        waive_mfa: args.waive_mfa,
        starts_at_ms: args.starts,
        expires_at_ms: args.expires,
        ..Default::default()
    };
    let request = pb::CreateGrantRequest { options: args.write.options(), grant: Some(grant) };
    let answer = session.send(request).await?;
    let record = json!({"grant": answer.grant_id});
    session.report_write(&format!("{sentence} by grant {0}\n{0}", answer.grant_id), answer.result, record)
}

async fn list(session: &Session, tenant: String, principal: String, role: String) -> anyhow::Result<()> {
    let request = pb::ListGrantsRequest { tenant, principal, role, ..Default::default() };
    let records: Vec<_> = session.list_all(request.clone()).await?.iter().map(to_json).collect();
    let columns = [
        ("ID", "id"),
        ("PRINCIPAL", "principal"),
        ("ROLE", "role"),
        ("PROJECTS", "projects"),
        ("CONDITIONS", "conditions"),
        ("WAIVES MFA", "waive_mfa"),
        ("EXPIRES", "expires_at"),
        ("GRANTED BY", "created_by"),
        ("GRANTED", "created_at"),
        ("LAST USE", "last_use"),
        ("NEVER USED", "unused_permissions"),
    ];
    session.require_match(&records, &request.tenant, &request.principal).await?;
    session.list_with_names(&request.tenant, &columns, records).await
}

fn to_json(record: &pb::GrantRecord) -> Value {
    let Some(grant) = &record.grant else { return Value::Null };
    let expires = grant.expires_at_ms.map(|at| {
        let text = time_text(at);
        if record.expired { format!("{text} (expired)") } else { text }
    });
    let fields = json!({
        "tenant": grant.tenant,
        "id": grant.id,
        "principal": grant.principal,
        "role": grant.role,
        "projects": grant.projects,
        "conditions": conditions::to_json(grant.conditions.as_ref()),
        "waive_mfa": grant.waive_mfa,
        "starts_at": grant.starts_at_ms.map(time_text),
        "approves": grant.approves.as_ref().map(|of| json!({"rule": of.rule, "tools": of.tools})),
        "expires_at": expires,
        "expired": record.expired,
        "created_at": time_text(grant.created_at_ms),
        "created_by": grant.created_by,
        "revision": record.revision,
    });
    with_usage(fields, record.usage.as_ref())
}

/// Adds the fields that say how a grant was used.
pub(crate) fn with_usage(mut grant: Value, usage: Option<&pb::GrantUsage>) -> Value {
    let usage = usage.cloned().unwrap_or_default();
    if let Some(fields) = grant.as_object_mut() {
        let added = [
            ("last_use", json!(last_use(&usage))),
            ("last_used_at", json!((usage.last_used_at_ms > 0).then(|| time_text(usage.last_used_at_ms)))),
            ("unused_permissions", json!(unused_permissions(&usage))),
            ("unused_permission_count", json!(usage.unused_permission_count)),
        ];
        fields.extend(added.map(|(name, value)| (name.to_owned(), value)));
    }
    grant
}
