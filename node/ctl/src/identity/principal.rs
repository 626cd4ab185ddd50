//! `ctl principal`.

use anyhow::Context as _;
use clap::{Args, Subcommand, ValueEnum};
use only1mcp_client::roster::Roster;
use only1mcp_proto::{admin as pb, model as m};
use serde_json::{Value, json};

use super::{account_access, key};
use crate::client::session::Session;
use crate::client::write::{ConditionalArgs, WriteArgs};
use crate::parse::{pair, set_pairs};
use crate::records::roster;

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a person or a service account, which can do nothing until it has a key and a role.
    Create {
        #[command(flatten)]
        who: PrincipalRef,
        /// A person or a service account.
        #[arg(long, value_enum, default_value_t)]
        kind: Kind,
        #[command(flatten)]
        fields: PrincipalFields,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Creates and changes people from a CSV file, after a preview.
    #[command(after_help = roster::PEOPLE_EXAMPLE)]
    Import(roster::RosterArgs),
    /// Lists the tenant's principals.
    List(ListArgs),
    /// Shows one principal.
    Show(PrincipalRef),
    /// Changes the fields that are given, and keeps the others.
    Update {
        #[command(flatten)]
        who: PrincipalRef,
        #[command(flatten)]
        fields: PrincipalFields,
        #[command(flatten)]
        write: ConditionalArgs,
    },
    /// Enables a disabled principal.
    Enable {
        #[command(flatten)]
        who: PrincipalRef,
        #[command(flatten)]
        write: ConditionalArgs,
    },
    /// Disables the principal on all nodes.
    Disable {
        #[command(flatten)]
        who: PrincipalRef,
        #[command(flatten)]
        write: ConditionalArgs,
    },
    /// Offboards a person: ends their logins, keys and runs, and keeps them out. Their history stays findable by name.
    Offboard(PrincipalRef),
    /// Ends all logins and console sessions of a person; their API keys remain valid.
    Logout {
        #[command(flatten)]
        who: PrincipalRef,
        #[command(flatten)]
        write: WriteArgs,
    },
    #[command(flatten)]
    Person(account_access::Command),
    /// Deletes a principal with its keys and grants. For somebody who leaves, use `offboard`.
    ///
    /// A deleted person can log in again while their account at the identity provider exists, and the audit trail and
    /// cost reports find them only by ID.
    Delete {
        #[command(flatten)]
        who: PrincipalRef,
        #[command(flatten)]
        write: ConditionalArgs,
    },
}

#[derive(Args, Debug)]
pub(crate) struct PrincipalRef {
    /// The id, or a person's email address.
    pub(crate) id: String,
    #[arg(long, default_value = "")]
    pub(crate) tenant: String,
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    #[arg(long, default_value = "")]
    tenant: String,
    /// Only those with each of these words in their id, name or email address.
    #[arg(long, value_name = "WORDS")]
    search: Option<String>,
    /// Only people, or only service accounts.
    #[arg(long, value_enum)]
    kind: Option<Kind>,
    /// Only those who hold this role.
    #[arg(long)]
    role: Option<String>,
    /// Only the members of this SCIM group, by its id in `ctl group list`.
    #[arg(long, value_name = "ID")]
    group: Option<String>,
    /// Only the members of the group with this name.
    #[arg(long, value_name = "GROUP")]
    members_of: Option<String>,
}

#[derive(ValueEnum, Clone, Copy, Debug, Default)]
pub(crate) enum Kind {
    #[default]
    Person,
    Service,
}

impl Kind {
    fn to_wire(self) -> i32 {
        match self {
            Self::Person => m::PrincipalKind::Person.into(),
            Self::Service => m::PrincipalKind::Service.into(),
        }
    }
}

#[derive(Args, Debug)]
pub(crate) struct PrincipalFields {
    /// The display name.
    #[arg(long)]
    display_name: Option<String>,
    /// The email address.
    #[arg(long)]
    email: Option<String>,
    /// Project in which it may act. May be repeated.
    #[arg(long)]
    project: Vec<String>,
    /// Attribute NAME=VALUE; an empty value removes it. May be repeated.
    #[arg(long, value_parser = pair)]
    attribute: Vec<(String, String)>,
}

impl PrincipalFields {
    fn set(self, principal: &mut m::Principal) {
        if let Some(name) = self.display_name {
            principal.display_name = name;
        }
        if let Some(email) = self.email {
            principal.email = email;
        }
        if !self.project.is_empty() {
            principal.projects = self.project;
        }
        set_pairs(&mut principal.attributes, self.attribute);
    }
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create { who, kind, fields, write } => create(session, who, kind, fields, write).await,
        Command::Import(args) => Box::pin(roster::import(session, Roster::People, args)).await,
        Command::List(args) => list(session, args).await,
        Command::Show(who) => session.printer.record(&to_json(&get(session, &who).await?)),
        Command::Update { who, fields, write } => update(session, who, write, |p| fields.set(p)).await,
        Command::Enable { who, write } => update(session, who, write, |p| p.enabled = true).await,
        Command::Disable { who, write } => update(session, who, write, |p| p.enabled = false).await,
        Command::Offboard(who) => offboard(session, who).await,
        Command::Logout { who, write } => key::end_logins(session, who.tenant, who.id, write).await,
        Command::Person(command) => account_access::run(session, command).await,
        Command::Delete { who, write } => delete(session, who, write).await,
    }
}

async fn create(
    session: &Session,
    who: PrincipalRef,
    kind: Kind,
    fields: PrincipalFields,
    write: WriteArgs,
) -> anyhow::Result<()> {
    let mut principal = m::Principal {
        tenant: who.tenant,
        id: who.id.clone(),
        kind: kind.to_wire(),
        display_name: who.id.clone(),
        ..Default::default()
    };
    fields.set(&mut principal);
    let request = pb::CreatePrincipalRequest { options: write.options(), principal: Some(principal) };
    let created = session.send(request).await?;
    let id = created.principal;
    let sentence = if id == who.id {
        format!("principal {id} is created")
    } else {
        format!("principal {id} is created for {}", who.id)
    };
    session.report_write(&sentence, created.result, json!({"principal": id}))
}

async fn get(session: &Session, who: &PrincipalRef) -> anyhow::Result<pb::PrincipalRecord> {
    let (tenant, principal) = (who.tenant.clone(), who.id.clone());
    let request = pb::GetPrincipalRequest { consistency: session.consistency(), tenant, principal };
    let answer = session.call_once(request).await?;
    answer.record.context("the node's answer is incomplete")
}

async fn update(
    session: &Session,
    who: PrincipalRef,
    write: ConditionalArgs,
    change: impl FnOnce(&mut m::Principal),
) -> anyhow::Result<()> {
    let present = get(session, &who).await?;
    let mut principal = present.principal.context("the node's answer is incomplete")?;
    change(&mut principal);
    let options = write.options_or(present.revision);
    let request = pb::UpdatePrincipalRequest { options, principal: Some(principal) };
    let result = session.send(request).await?.result;
    session.report_write(&format!("principal {} is changed", who.id), result, json!({"principal": who.id}))
}

async fn offboard(session: &Session, who: PrincipalRef) -> anyhow::Result<()> {
    let done = Box::pin(session.offboard_all(&who.tenant, &who.id)).await?;
    let sentence = format!("{} is offboarded; their logins, keys and runs have ended", who.id);
    let record = json!({"principal": done.principal, "revoked_keys": done.revoked_keys, "issued_keys": done.issued_keys});
    session.report_write(&sentence, done.result, record)
}

async fn delete(session: &Session, who: PrincipalRef, write: ConditionalArgs) -> anyhow::Result<()> {
    // Afterwards the address names nobody, so the id is printed.
    let id = session.id_of(&who.tenant, &who.id).await?;
    let request =
        pb::DeletePrincipalRequest { options: write.options(), tenant: who.tenant, principal: who.id };
    let result = session.send(request).await?.result;
    session.report_write(&format!("principal {id} is deleted"), result, json!({"principal": id}))
}

async fn list(session: &Session, args: ListArgs) -> anyhow::Result<()> {
    let request = pb::ListPrincipalsRequest {
        tenant: args.tenant.clone(),
        search: args.search.clone().unwrap_or_default(),
        kind: args.kind.map(Kind::to_wire).unwrap_or_default(),
        role: args.role.clone().unwrap_or_default(),
        group: args.group.clone().unwrap_or_default(),
        group_name: args.members_of.clone().unwrap_or_default(),
        ..Default::default()
    };
    let records: Vec<_> = session.list_all(request).await?.iter().map(to_json).collect();
    let columns = [
        ("ID", "id"),
        ("KIND", "kind"),
        ("NAME", "display_name"),
        ("EMAIL", "email"),
        ("PROJECTS", "projects"),
        ("ENABLED", "enabled"),
        ("CREATED", "created_at"),
    ];
    session.printer.list(&columns, records)
}

fn to_json(record: &pb::PrincipalRecord) -> Value {
    let Some(principal) = &record.principal else { return Value::Null };
    only1mcp_privacy::json::principal(principal, record.revision)
}
