//! `ctl group`.

use clap::{Args, Subcommand};
use only1mcp_client::PAGE_SIZE;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::client::write::{ConditionalArgs, WriteArgs};
use crate::output::warn;
use crate::record::RecordArgs;
use crate::records::{self, Verb};

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a group. Fails if it exists.
    #[command(
        after_help = "Example:\n  only1mcp ctl group create contractors --no-provider --allow 'wiki__*' --add-member sam@example.com"
    )]
    Create {
        /// All its members are added by hand, although the tenant has an identity provider.
        #[arg(long, conflicts_with = "provider")]
        no_provider: bool,
        #[command(flatten)]
        group: GroupArgs,
    },
    /// Lists the tenant's groups, with the roles and projects that they give.
    ///
    /// `ctl principal list --members-of GROUP` lists the members of one.
    List(ListArgs),
    /// Shows a group with its tools, models, roles and added members.
    Show(NameArgs),
    /// Changes a group's tools, models, roles, members or name, and keeps the rest. It creates the group if needed.
    ///
    /// For its budget, see `ctl budget --help`.
    #[command(
        after_help = "Example:\n  only1mcp ctl group update engineering --allow 'github__*' --allow openai__gpt-5"
    )]
    Update {
        #[command(flatten)]
        changes: ChangeArgs,
        #[command(flatten)]
        group: GroupArgs,
    },
    /// Deletes a group with its access, its budgets and its attribution.
    Delete {
        #[command(flatten)]
        group: NameArgs,
        #[command(flatten)]
        write: ConditionalArgs,
    },
}

#[derive(Args, Debug)]
pub(crate) struct NameArgs {
    /// The id or name of the group.
    name: String,
    #[arg(long, default_value = "")]
    tenant: String,
}

#[derive(Args, Debug)]
pub(crate) struct GroupArgs {
    /// The id or name of the group. For a new one, the name as its identity provider spells it.
    name: String,
    #[arg(long, default_value = "")]
    tenant: String,
    /// The identity provider that reports its members; by default the tenant's only one.
    #[arg(long, value_name = "ID")]
    provider: Option<String>,
    /// A tool or model to allow, or `UPSTREAM__*` for all of an upstream or model provider. May be repeated.
    #[arg(long, value_name = "NAME")]
    allow: Vec<String>,
    /// A role that the members get. May be repeated.
    #[arg(long, value_name = "ID")]
    add_role: Vec<String>,
    /// A person or service account that becomes a member, whatever the identity provider reports. May be repeated.
    #[arg(long, value_name = "PRINCIPAL")]
    add_member: Vec<String>,
    #[command(flatten)]
    write: WriteArgs,
}

#[derive(Args, Debug)]
pub(crate) struct ChangeArgs {
    /// A tool or model to take away, as it was allowed. May be repeated.
    #[arg(long, value_name = "NAME")]
    disallow: Vec<String>,
    /// A role that the members lose. May be repeated.
    #[arg(long, value_name = "ID")]
    remove_role: Vec<String>,
    /// A member that was added by hand. May be repeated.
    #[arg(long, value_name = "PRINCIPAL")]
    remove_member: Vec<String>,
    /// A new name. Its members, access and budgets stay.
    #[arg(long, value_name = "NAME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    rename: Option<String>,
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    #[arg(long, default_value = "")]
    tenant: String,
    /// Only those with each of these words in their name.
    #[arg(long, value_name = "WORDS")]
    search: Option<String>,
    /// Only the groups of this person, by id or email address.
    #[arg(long)]
    principal: Option<String>,
    /// Only those that give this role.
    #[arg(long)]
    role: Option<String>,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::List(args) => list(session, args).await,
        Command::Create { group, no_provider } => {
            let edit = pb::GroupEdit { create: true, without_provider: no_provider, ..Default::default() };
            Box::pin(change(session, group, edit)).await
        }
        Command::Update { group, changes } => {
            let edit = pb::GroupEdit {
                remove_tools: changes.disallow,
                remove_roles: changes.remove_role,
                remove_members: changes.remove_member,
                rename: changes.rename.unwrap_or_default(),
                ..Default::default()
            };
            Box::pin(change(session, group, edit)).await
        }
        Command::Show(group) => {
            let verb = Verb::Show(find(session, group).await?);
            Box::pin(records::run(session, verb.for_kind("group"))).await
        }
        Command::Delete { group, write } => {
            let verb = Verb::Delete { record: find(session, group).await?, write };
            Box::pin(records::run(session, verb.for_kind("group"))).await
        }
    }
}

/// Finds a group's record by its id, or else by its name.
async fn find(session: &Session, NameArgs { name, tenant }: NameArgs) -> anyhow::Result<RecordArgs> {
    let request = pb::ListGroupsRequest {
        consistency: session.consistency(),
        tenant: tenant.clone(),
        name: name.clone(),
        ..Default::default()
    };
    let mut ids: Vec<String> = session.list_all(request).await?.into_iter().map(|group| group.id).collect();
    if ids.contains(&name) {
        ids.clear();
    }
    anyhow::ensure!(ids.len() < 2, "several groups have the name {name}: use one of {}", ids.join(", "));
    Ok(RecordArgs { id: ids.pop().unwrap_or(name), tenant })
}

async fn change(session: &Session, args: GroupArgs, edit: pb::GroupEdit) -> anyhow::Result<()> {
    let done = if edit.create { "created" } else { "changed" };
    let (provider, name) = (args.provider.unwrap_or_default(), args.name.clone());
    let change = pb::plan_tool_change_request::Change::EditGroup(pb::GroupEdit {
        group: Some(pb::ProviderGroup { provider, name, ..Default::default() }),
        add_tools: args.allow,
        add_roles: args.add_role,
        add_members: args.add_member,
        ..edit
    });
    let request = pb::PlanToolChangeRequest { tenant: args.tenant, tools: Vec::new(), change: Some(change) };
    let plan = session.call(request).await?;
    let obstacles: Vec<_> = plan.obstacles.iter().map(|(name, why)| format!("{name}: {why}")).collect();
    anyhow::ensure!(obstacles.is_empty(), "nothing was changed:\n  {}", obstacles.join("\n  "));
    warn(&plan.warnings);
    plan.notes.iter().for_each(|note| eprintln!("note: {note}"));
    let record = json!({"group": args.name, "changed": !plan.writes.is_empty()});
    if plan.writes.is_empty() {
        return session.printer.done(&format!("group {} is unchanged", args.name), &record);
    }
    let (puts, deletions): (Vec<_>, Vec<_>) =
        plan.writes.into_iter().partition(|write| write.record.is_some());
    let request = pb::ApplyRequest {
        options: args.write.options(),
        if_revisions: puts.iter().chain(&deletions).map(|write| write.if_revision).collect(),
        records: puts
            .into_iter()
            .map(|write| pb::WantedRecord { record: write.record, ..Default::default() })
            .collect(),
        delete: deletions.into_iter().filter_map(|write| write.name).collect(),
        ..Default::default()
    };
    let applied = session.send(request).await?;
    warn(&applied.warnings);
    session.report_write(&format!("group {} is {done}", args.name), applied.result, record)
}

async fn list(session: &Session, args: ListArgs) -> anyhow::Result<()> {
    let request = pb::ListGroupsRequest {
        consistency: session.consistency(),
        tenant: args.tenant,
        page_size: PAGE_SIZE,
        search: args.search.unwrap_or_default(),
        principal: args.principal.unwrap_or_default(),
        role: args.role.unwrap_or_default(),
        count_members: true,
        ..Default::default()
    };
    let records: Vec<_> = session.list_all(request).await?.iter().map(to_json).collect();
    let columns = [
        ("NAME", "name"),
        ("PROVIDER", "provider"),
        ("ROLES", "roles"),
        ("PROJECTS", "projects"),
        ("MEMBERS", "members"),
        ("ID", "id"),
    ];
    session.printer.list(&columns, records)
}

fn to_json(group: &pb::GroupInfo) -> Value {
    let is_scim = !group.scim_id.is_empty();
    json!({
        "name": group.name,
        "provider": Some(&group.provider).filter(|id| !id.is_empty()),
        "roles": group.roles,
        "projects": group.projects,
        "members": group.member_count.or(is_scim.then_some(group.members)),
        "id": group.id,
        "scim_id": is_scim.then_some(&group.scim_id),
    })
}
