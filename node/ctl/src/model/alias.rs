//! `ctl model alias`.

use clap::{Args, Subcommand};
use only1mcp_client::models::{ModelRow, Provider};
use only1mcp_proto::{admin as pb, model as m};
use serde_json::json;

use crate::client::session::Session;
use crate::client::write::ConditionalArgs;
use crate::conventions::verbs::create_only;
use crate::record::TenantArgs;

const KIND: &str = "model_alias";
const EXAMPLE: &str = "\
A request skips targets that do not serve its API or that the caller may not use. An alias grants nothing.

Example:
  only1mcp ctl model alias set smart openai__gpt-5 azure__gpt-5";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates an alias. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only), after_help = EXAMPLE)]
    Create(SetArgs),
    /// Creates an alias, or replaces it.
    #[command(after_help = EXAMPLE)]
    Set(SetArgs),
    /// Lists the tenant's own aliases and the shared ones that apply to it.
    List(TenantArgs),
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// The name that clients send as `model`.
    id: String,
    /// Models as PROVIDER__NAME, in the order in which they are tried.
    #[arg(required = true, value_name = "TARGET")]
    targets: Vec<String>,
    /// A free-text description.
    #[arg(long, default_value = "")]
    description: String,
    /// The tenant; your own by default, `system` for shared aliases.
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => set(session, args).await,
        Command::List(TenantArgs { tenant }) => list(session, &tenant).await,
    }
}

async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let SetArgs { id, targets, description, tenant, write } = args;
    let targets: Vec<String> = targets.iter().map(|target| target.replacen('/', "__", 1)).collect();
    let alias =
        m::ModelAlias { tenant: tenant.clone(), id: id.clone(), description, targets: targets.clone() };
    let plain = m::PlainRecord { kind: Some(m::plain_record::Kind::ModelAlias(alias)) };
    let record = Some(pb::Record { kind: Some(pb::record::Kind::Plain(plain)) });
    let records = vec![pb::WantedRecord { record, only_if_missing: false }];
    let request = pb::ApplyRequest { options: write.options(), records, ..Default::default() };
    let result = session.send(request).await?.result;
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
    let aliases: Vec<m::ModelAlias> = match session.model_aliases(tenant).await {
        Err(status) if status.code() == tonic::Code::Unimplemented => {
            eprintln!("warning: this node is older than 0.33, and does not list shared aliases");
            crate::records::list(session, KIND, tenant).await?.into_iter().filter_map(alias_of).collect()
        }
        entries => entries?.into_iter().filter_map(|entry| entry.alias).collect(),
    };
    let row = |m::ModelAlias { tenant, id, description, targets }| json!({"id": id, "targets": targets, "description": description, "tenant": tenant});
    let columns = [("ID", "id"), ("TARGETS", "targets"), ("DESCRIPTION", "description"), ("OWNER", "tenant")];
    session.printer.list(&columns, aliases.into_iter().map(row).collect())
}

fn alias_of(known: pb::KnownRecord) -> Option<m::ModelAlias> {
    let pb::record::Kind::Plain(plain) = known.record?.kind? else { return None };
    let m::plain_record::Kind::ModelAlias(alias) = plain.kind? else { return None };
    Some(alias)
}
