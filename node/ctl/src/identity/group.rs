//! `ctl group`.

use clap::{Args, Subcommand};
use only1mcp_client::PAGE_SIZE;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::output::warn;

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Lists the groups of the tenant's identity providers, with the roles and projects that they give.
    ///
    /// It counts only the members that SCIM reports. `ctl principal list --members-of GROUP` lists all.
    List(ListArgs),
    /// Changes a group's tools, models, roles or members, and keeps the rest. For its budget, see `ctl budget --help`.
    #[command(
        after_help = "Example:\n  only1mcp ctl group update engineering --allow 'github__*' --allow openai__gpt-5"
    )]
    Update(UpdateArgs),
}

#[derive(Args, Debug)]
pub(crate) struct UpdateArgs {
    /// The group, as the identity provider spells it. It need not be known yet.
    name: String,
    #[arg(long, default_value = "")]
    tenant: String,
    /// The identity provider, if the tenant has several.
    #[arg(long, value_name = "ID")]
    provider: Option<String>,
    /// A tool or model to allow, or `UPSTREAM__*` for all of an upstream or model provider. May be repeated.
    #[arg(long, value_name = "NAME")]
    allow: Vec<String>,
    /// A tool or model to take away, as it was allowed. May be repeated.
    #[arg(long, value_name = "NAME")]
    disallow: Vec<String>,
    /// A role that the members get. May be repeated.
    #[arg(long, value_name = "ID")]
    add_role: Vec<String>,
    /// A role that they lose. May be repeated.
    #[arg(long, value_name = "ID")]
    remove_role: Vec<String>,
    /// A person or service account that becomes a member, whatever the identity provider reports. May be repeated.
    #[arg(long, value_name = "PRINCIPAL")]
    add_member: Vec<String>,
    /// A member that was added this way. May be repeated.
    #[arg(long, value_name = "PRINCIPAL")]
    remove_member: Vec<String>,
    #[command(flatten)]
    write: WriteArgs,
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
        Command::Update(args) => Box::pin(update(session, args)).await,
    }
}

async fn update(session: &Session, args: UpdateArgs) -> anyhow::Result<()> {
    let change = pb::plan_tool_change_request::Change::EditGroup(pb::GroupEdit {
        group: Some(pb::ProviderGroup {
            provider: args.provider.unwrap_or_default(),
            name: args.name.clone(),
        }),
        add_tools: args.allow,
        remove_tools: args.disallow,
        add_roles: args.add_role,
        remove_roles: args.remove_role,
        add_members: args.add_member,
        remove_members: args.remove_member,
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
    session.report_write(&format!("group {} is changed", args.name), applied.result, record)
}

pub(super) async fn list(session: &Session, args: ListArgs) -> anyhow::Result<()> {
    let request = pb::ListGroupsRequest {
        consistency: session.consistency(),
        tenant: args.tenant,
        page_size: PAGE_SIZE,
        search: args.search.unwrap_or_default(),
        principal: args.principal.unwrap_or_default(),
        role: args.role.unwrap_or_default(),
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
    let is_scim = !group.id.is_empty();
    json!({
        "name": group.name,
        "provider": group.provider,
        "roles": group.roles,
        "projects": group.projects,
        "members": is_scim.then_some(group.members),
        "id": is_scim.then_some(&group.id),
    })
}
