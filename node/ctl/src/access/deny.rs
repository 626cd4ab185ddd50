//! `ctl deny`.

use clap::{ArgGroup, Args, Subcommand};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use super::call_conditions::{self, CallArgs};
use crate::client::session::Session;
use crate::client::write::{ClearArgs, ConditionalArgs, WriteArgs};
use crate::conventions::verbs::create_only;
use crate::parse::{future_time, time_text};

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a rule that forbids tools. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only))]
    Create(Box<SetArgs>),
    /// Creates or replaces a rule that forbids tools, regardless of roles.
    Set(Box<SetArgs>),
    /// Lists the tenant's deny rules.
    List {
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Deletes a deny rule.
    Delete {
        /// The id of the deny rule.
        id: String,
        #[arg(long, default_value = "")]
        tenant: String,
        #[command(flatten)]
        write: WriteArgs,
    },
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// The id of the deny rule.
    id: String,
    /// Tool pattern, such as github__* or demo__echo.
    #[arg(long)]
    tools: String,
    #[command(flatten)]
    whom: SubjectArgs,
    /// When it begins: a time, such as 2026-12-31T10:00Z, or a duration from now, such as 2h.
    #[arg(long, value_parser = future_time)]
    starts: Option<u64>,
    /// When it expires, in the same format.
    #[arg(long, value_parser = future_time)]
    expires: Option<u64>,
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
}

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("whom").required(true))]
pub(crate) struct SubjectArgs {
    /// Every principal of the tenant.
    #[arg(long, group = "whom")]
    everyone: bool,
    /// The principal, by id or email address.
    #[arg(long, group = "whom")]
    principal: Option<String>,
    /// Members of this role.
    #[arg(long, group = "whom")]
    role: Option<String>,
}

impl SubjectArgs {
    fn message(self) -> m::DenySubject {
        use m::deny_subject::Subject;
        let subject = match (self.principal, self.role) {
            (Some(principal), _) => Subject::Principal(principal),
            (None, Some(role)) => Subject::Role(role),
            (None, None) => Subject::Everyone(m::Everyone {}),
        };
        m::DenySubject { subject: Some(subject) }
    }
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => {
            let SetArgs {
                id,
                tools,
                whom,
                starts,
                expires,
                observe,
                description,
                tenant,
                write,
                clear,
                when,
            } = *args;
            let rule = m::DenyRule {
                tenant,
                id: id.clone(),
                tools,
                subject: Some(whom.message()),
                description,
                when: when.message(),
                starts_at_ms: starts,
                expires_at_ms: expires,
                observe,
            };
            let request = pb::PutDenyRequest { options: clear.added_to(write.options()), deny: Some(rule) };
            session.report_write(
                &format!("deny {id} is set"),
                session.send(request).await?.result,
                json!({"rule": id}),
            )
        }
        Command::List { tenant } => list(session, tenant).await,
        Command::Delete { id, tenant, write } => {
            let request = pb::DeleteDenyRequest { options: write.options(), tenant, rule: id.clone() };
            session.report_write(
                &format!("deny {id} is deleted"),
                session.send(request).await?.result,
                json!({"rule": id}),
            )
        }
    }
}

async fn list(session: &Session, tenant: String) -> anyhow::Result<()> {
    let request = pb::ListDeniesRequest { tenant, ..Default::default() };
    let records: Vec<_> = session.list_all(request).await?.iter().map(to_json).collect();
    let columns = [
        ("ID", "id"),
        ("TOOLS", "tools"),
        ("WHOM", "whom"),
        ("WHEN", "when"),
        ("STARTS", "starts_at"),
        ("EXPIRES", "expires_at"),
        ("OBSERVE", "observe"),
        ("DESCRIPTION", "description"),
    ];
    session.printer.list(&columns, records)
}

fn to_json(record: &pb::DenyRecord) -> Value {
    use m::deny_subject::Subject;
    let Some(rule) = &record.deny else { return Value::Null };
    let whom = match rule.subject.as_ref().and_then(|subject| subject.subject.as_ref()) {
        None => "-".to_owned(),
        Some(Subject::Everyone(m::Everyone {})) => "everyone".to_owned(),
        Some(Subject::Principal(principal)) => format!("principal {principal}"),
        Some(Subject::Role(role)) => format!("role {role}"),
    };
    json!({
        "tenant": rule.tenant,
        "id": rule.id,
        "tools": rule.tools,
        "whom": whom,
        "when": call_conditions::to_json(rule.when.as_deref()),
        "starts_at": rule.starts_at_ms.map(time_text),
        "expires_at": rule.expires_at_ms.map(time_text),
        "observe": rule.observe,
        "description": rule.description,
        "revision": record.revision,
    })
}
