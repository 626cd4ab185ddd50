//! `ctl cost attribution`: the cost centers and teams of principals, groups, projects and keys.

use clap::{ArgGroup, Args, Subcommand};
use only1mcp_client::roster::Roster;
use only1mcp_proto::{admin as pb, model as m};
use serde_json::json;

use crate::client::session::Session;
use crate::client::write::ConditionalArgs;
use crate::conventions::verbs::create_only;
use crate::record::{DeleteArgs, TenantArgs};
use crate::records::roster;

const KIND: &str = "attribution";

const SET_EXAMPLE: &str = "Examples:
  A directory group, a person, a project and an API key:
    only1mcp ctl cost attribution set group/Search --cost-center 4711 --team search
    only1mcp ctl cost attribution set principal/ann@example.com --cost-center 4711 --team search
    only1mcp ctl cost attribution set project/apollo --cost-center 4800
    only1mcp ctl cost attribution set key/k3f9a1c0d2b7e6a58 --team ci
  Everybody else, from attributes that SCIM or the identity provider sets:
    only1mcp ctl cost attribution set tenant --cost-center-attribute cost_center --team-attribute team

For cost center and team separately, a call uses the first value found in: its key, its project, its principal, the
principal's groups and attribute, the tenant's cost center. `ctl cost reassign` moves earlier cost records.

Needs CostAllocate or CostBudgetSet. Naming a new attribute, or taking calls out of a hard budget, needs CostBudgetSet.";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates an attribution. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only), after_help = SET_EXAMPLE)]
    Create(SetArgs),
    /// Sets the cost center or team of a principal, group, project or key. Omitted fields are unchanged; '' clears a field.
    #[command(after_help = SET_EXAMPLE)]
    Set(SetArgs),
    /// Sets cost centers and teams from a CSV file, after a preview.
    #[command(after_help = roster::ATTRIBUTIONS_EXAMPLE)]
    Import(roster::RosterArgs),
    /// Lists the tenant's attributions.
    List(TenantArgs),
    /// Deletes an attribution, such as principal/ann.
    Delete(DeleteArgs),
}

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("what").required(true).multiple(true)
    .args(["cost_center", "team", "cost_center_attribute", "team_attribute"]))]
pub(crate) struct SetArgs {
    /// principal/ID, group/NAME, project/ID, key/ID, or tenant.
    id: String,
    /// The cost center that pays for its calls.
    #[arg(long, value_name = "NAME")]
    cost_center: Option<String>,
    /// The team to which its calls are attributed.
    #[arg(long, value_name = "NAME")]
    team: Option<String>,
    /// With `tenant`: the attribute of principals that holds their cost center.
    #[arg(long, value_name = "ATTRIBUTE")]
    cost_center_attribute: Option<String>,
    /// With `tenant`: the attribute of principals that holds their team.
    #[arg(long, value_name = "ATTRIBUTE")]
    team_attribute: Option<String>,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => set(session, args).await,
        Command::Import(args) => Box::pin(roster::import(session, Roster::Attributions, args)).await,
        Command::List(TenantArgs { tenant }) => list(session, &tenant).await,
        Command::Delete(args) => session.delete_record(KIND, args).await,
    }
}

fn attribution(known: pb::KnownRecord) -> Option<m::Attribution> {
    let pb::record::Kind::Plain(plain) = known.record?.kind? else { return None };
    let m::plain_record::Kind::Attribution(attribution) = plain.kind? else { return None };
    Some(attribution)
}

/// Returns the stored attribution, or an empty one.
async fn stored(session: &Session, args: &SetArgs) -> anyhow::Result<m::Attribution> {
    let name = pb::RecordName { kind: KIND.to_owned(), tenant: args.tenant.clone(), name: args.id.clone() };
    let request = pb::GetRecordRequest { consistency: session.consistency(), name: Some(name) };
    match session.call_once(request).await {
        Ok(found) => Ok(found.record.and_then(attribution).unwrap_or_default()),
        Err(status) if status.code() == tonic::Code::NotFound => Ok(m::Attribution::default()),
        Err(status) => Err(status.into()),
    }
}

async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let old = stored(session, &args).await?;
    let new = m::Attribution {
        tenant: args.tenant,
        id: args.id.clone(),
        cost_center: args.cost_center.unwrap_or(old.cost_center),
        team: args.team.unwrap_or(old.team),
        cost_center_attribute: args.cost_center_attribute.unwrap_or(old.cost_center_attribute),
        team_attribute: args.team_attribute.unwrap_or(old.team_attribute),
        group: old.group,
    };
    session.set_record((KIND, &args.id), m::plain_record::Kind::Attribution(new), args.write.options()).await
}

async fn list(session: &Session, tenant: &str) -> anyhow::Result<()> {
    let all = crate::records::list(session, KIND, tenant).await?.into_iter().filter_map(attribution);
    let shown = |value: String, attribute: &str| {
        let is_described = session.printer.is_table() && !attribute.is_empty();
        if is_described { format!("(attribute {attribute})") } else { value }
    };
    let rows = all.map(|one| {
        json!({
            "id": if one.group.is_empty() { one.id } else { format!("group/{}", one.group) },
            "cost_center": shown(one.cost_center, &one.cost_center_attribute),
            "team": shown(one.team, &one.team_attribute),
            "cost_center_attribute": one.cost_center_attribute,
            "team_attribute": one.team_attribute,
        })
    });
    session.printer.list(&[("ID", "id"), ("COST CENTER", "cost_center"), ("TEAM", "team")], rows.collect())
}
