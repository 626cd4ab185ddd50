//! `ctl model alias`.

use clap::{Args, Subcommand};
use only1mcp_client::models::{ModelRow, Provider};
use only1mcp_domain::model::TargetRank;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::client::write::ConditionalArgs;
use crate::conventions::verbs::create_only;
use crate::record::TenantArgs;

const KIND: &str = "model_alias";
const EXAMPLE: &str = "\
Each target is the fallback of the one before it, unless both have a weight. A request skips targets that do not serve its API or
that the caller may not use. An alias grants nothing.

Examples:
  A model and its fallback:
    only1mcp ctl model alias set smart openai__gpt-5 azure__gpt-5
  Two deployments that share the traffic, and their fallback:
    only1mcp ctl model alias set smart east__gpt-5,weight=3 west__gpt-5,weight=1 openai__gpt-5";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates an alias. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only), after_help = EXAMPLE)]
    Create(SetArgs),
    /// Creates an alias, or replaces it.
    #[command(after_help = EXAMPLE)]
    Set(SetArgs),
    /// Lists the tenant's own aliases and the shared ones that apply to it, with the health of their targets.
    List(TenantArgs),
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// The name that clients send as `model`.
    id: String,
    /// Models as PROVIDER__NAME[,weight=N][,priority=N]. The lowest priority comes first.
    #[arg(required = true, value_name = "TARGET", value_parser = parse_target)]
    targets: Vec<Target>,
    /// A free-text description.
    #[arg(long, default_value = "")]
    description: String,
    /// The tenant; your own by default, `system` for shared aliases.
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
}

#[derive(Clone, Debug, Default)]
struct Target {
    model: String,
    weight: Option<u32>,
    priority: Option<u32>,
}

fn parse_target(text: &str) -> Result<Target, &'static str> {
    let mut parts = text.split(',');
    let mut target =
        Target { model: parts.next().unwrap_or_default().replacen('/', "__", 1), ..Target::default() };
    for part in parts {
        match part.split_once('=').map(|(name, number)| (name, number.parse::<u32>())) {
            Some(("weight", Ok(weight @ 1..))) => target.weight = Some(weight),
            Some(("priority", Ok(priority @ 1..))) => target.priority = Some(priority),
            _ => {
                return Err(
                    "expected weight=N or priority=N after a comma, from 1; separate targets by spaces",
                );
            }
        }
    }
    Ok(target)
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => set(session, args).await,
        Command::List(TenantArgs { tenant }) => list(session, &tenant).await,
    }
}

async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let SetArgs { id, targets, description, tenant, write } = args;
    let by_target = |number: fn(&Target) -> Option<u32>| {
        targets.iter().filter_map(|target| Some((target.model.clone(), number(target)?))).collect()
    };
    let (weights, priorities) = (by_target(|target| target.weight), by_target(|target| target.priority));
    let targets: Vec<String> = targets.into_iter().map(|target| target.model).collect();
    let alias = m::ModelAlias {
        tenant: tenant.clone(),
        id: id.clone(),
        description,
        targets: targets.clone(),
        weights,
        priorities,
    };
    let result =
        crate::records::put(session, m::plain_record::Kind::ModelAlias(alias), write.options()).await?;
    // The caller may lack the permission to read providers.
    let providers = Box::pin(session.model_providers(&tenant)).await;
    let warnings = providers.map(|all| warnings(&targets, &all)).unwrap_or_default();
    crate::output::warn(&warnings);
    let record = json!({KIND: id, "targets": targets, "warnings": warnings});
    match result {
        None => session.printer.done(&format!("model alias {id} is unchanged"), &record),
        result => session.report_write(&format!("model alias {id} is set"), result, record),
    }
}

fn warnings(targets: &[String], providers: &[Provider]) -> Vec<String> {
    let rows: Vec<ModelRow> = providers.iter().flat_map(Provider::rows).collect();
    let (mut warnings, mut earlier) = (Vec::new(), Vec::<&String>::new());
    for target in targets {
        let Some(row) = rows.iter().find(|row| row.model == *target) else { continue };
        if !earlier.is_empty() && !row.apis.iter().any(|api| earlier.contains(&api)) {
            warnings.push(format!(
                "{target} shares no API with the targets before it, so it is not their fallback"
            ));
        }
        earlier.extend(&row.apis);
    }
    warnings
}

async fn list(session: &Session, tenant: &str) -> anyhow::Result<()> {
    let aliases = session.model_aliases(tenant).await?.into_iter().filter_map(|entry| entry.alias);
    // The caller may lack the permission to read providers.
    let providers = Box::pin(session.model_providers(tenant)).await.unwrap_or_default();
    let models: Vec<ModelRow> = providers.iter().flat_map(Provider::rows).collect();
    let mut rows = Vec::new();
    for m::ModelAlias { tenant, id, description, targets, weights, priorities } in aliases {
        let member = |(target, rank): (&String, TargetRank)| {
            let model = models.iter().find(|row| row.model == *target);
            let (health, detail) = model.map(|row| (&row.health, &row.health_detail)).unzip();
            json!({"target": target, "priority": rank.priority, "weight": rank.weight, "health": health, "detail": detail})
        };
        let pool: Vec<Value> =
            targets.iter().zip(TargetRank::of(&targets, &weights, &priorities)).map(member).collect();
        let mut row =
            json!({"id": id, "targets": targets, "description": description, "tenant": tenant, "pool": pool});
        let of_target =
            |field: &str| pool.iter().map(|member| cell(member.get(field))).collect::<Vec<_>>().join(", ");
        if let Some(row) = row.as_object_mut().filter(|_| session.printer.is_table()) {
            row.extend(
                ["priority", "weight", "health"].map(|field| (field.to_owned(), of_target(field).into())),
            );
        }
        rows.push(row);
    }
    let columns = [
        ("ID", "id"),
        ("TARGETS", "targets"),
        ("DESCRIPTION", "description"),
        ("OWNER", "tenant"),
        ("PRIORITIES", "priority"),
        ("WEIGHTS", "weight"),
        ("HEALTH", "health"),
    ];
    session.printer.list(&columns, rows)
}

fn cell(value: Option<&Value>) -> String {
    match value {
        Some(Value::String(text)) => text.clone(),
        Some(Value::Number(number)) => number.to_string(),
        _ => "unknown".to_owned(),
    }
}
