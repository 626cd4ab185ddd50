//! `ctl model provider`.

use anyhow::bail;
use clap::{Args, Subcommand};
use only1mcp_client::models::{SyncOptions, Synced, parse_model};
use only1mcp_domain::limits::MODEL_TOKENS_MAX;
use only1mcp_proto::{admin as pb, model as m};
use serde_json::json;

use super::add::{self, AddArgs};
use super::report;
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::output::printable;
use crate::record::{DeleteArgs, RecordArgs, TenantArgs};

const SYNC_EXAMPLES: &str = "Examples:
  Declare exactly what the provider lists now:
    only1mcp ctl model provider sync openai --all --prune
  Declare one model, or set its limits:
    only1mcp ctl model provider sync local --model llama3=llama3:8b --context-tokens 8192 --output-tokens 4096";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Stores a model provider, tests it from a node, declares its models and finds their prices.
    #[command(after_help = add::EXAMPLES)]
    Create(Box<AddArgs>),
    /// Lists the tenant's own model providers and the shared ones that it may use.
    List(TenantArgs),
    /// Has a node check the provider's URL and credentials. Runs no model, and changes nothing.
    Test(RecordArgs),
    /// Updates a provider's models and their unknown limits from its model list.
    #[command(after_help = SYNC_EXAMPLES)]
    Sync(SyncArgs),
    /// Deletes a model provider and its key. Aliases skip its models from then on.
    Delete(DeleteArgs),
}

#[derive(Args, Debug)]
pub(crate) struct SyncArgs {
    #[command(flatten)]
    record: RecordArgs,
    /// Declare every model that the provider lists. This is the default only while it has no declared model.
    #[arg(long, conflicts_with = "no_test")]
    all: bool,
    /// Remove the models that the provider no longer lists.
    #[arg(long, conflicts_with = "no_test")]
    prune: bool,
    #[command(flatten)]
    models: ModelArgs,
    #[command(flatten)]
    write: WriteArgs,
}

#[derive(Args, Debug)]
pub(super) struct ModelArgs {
    /// A model to declare, as [NAME=]ID[,price=PROVIDER/MODEL]. ID is the provider's own id, or an Azure deployment.
    /// May be repeated.
    #[arg(long, value_parser = parse_model)]
    model: Vec<m::DeclaredModel>,
    /// The context window of the models in --model, or else of all. By default from the provider or the price.
    #[arg(long, value_name = "TOKENS", value_parser = clap::value_parser!(u64).range(1..=MODEL_TOKENS_MAX))]
    context_tokens: Option<u64>,
    /// The output limit of the same models.
    #[arg(long, value_name = "TOKENS", value_parser = clap::value_parser!(u64).range(1..=MODEL_TOKENS_MAX))]
    output_tokens: Option<u64>,
    /// Do not contact the provider.
    #[arg(long)]
    no_test: bool,
}

impl ModelArgs {
    pub(super) fn options(&self) -> SyncOptions {
        SyncOptions {
            declare: self.model.clone(),
            no_test: self.no_test,
            context_tokens: self.context_tokens.unwrap_or_default(),
            output_tokens: self.output_tokens.unwrap_or_default(),
            ..SyncOptions::default()
        }
    }
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) => Box::pin(add::run(session, *args)).await,
        Command::List(TenantArgs { tenant }) => {
            report::providers(session, &session.model_providers(&tenant).await?)
        }
        Command::Test(RecordArgs { id, tenant }) => {
            let provider = session.model_provider(&tenant, &id).await?;
            let test = Some(session.test_model_provider(&tenant, &id).await?);
            finish(session, "was tested", &Synced { provider, test, written: None }, &[])
        }
        Command::Sync(SyncArgs { record: RecordArgs { id, tenant }, all, prune, models, write }) => {
            let options = SyncOptions { all, prune, ..models.options() };
            let write = || write.with_new_command_id().options();
            let synced = Box::pin(session.sync_model_provider(&tenant, &id, &options, write)).await?;
            finish(
                session,
                if synced.written.is_some() { "is updated" } else { "is unchanged" },
                &synced,
                &[],
            )
        }
        Command::Delete(DeleteArgs { record: RecordArgs { id, tenant }, write }) => {
            match session.model_provider(&tenant, &id).await {
                // A repeated command id returns the result of the first attempt.
                Err(status) if status.code() != tonic::Code::NotFound => return Err(status.into()),
                _ => {}
            }
            let request =
                pb::DeleteUpstreamRequest { options: write.options(), tenant, upstream: id.clone() };
            let result = session.send(request).await?.result;
            session.report_write(&format!("model provider {id} is deleted"), result, json!({"provider": id}))
        }
    }
}

pub(super) fn finish(session: &Session, done: &str, synced: &Synced, next: &[String]) -> anyhow::Result<()> {
    report::outcome(session, done, synced, next)?;
    if let Some(test) = synced.test.as_ref().filter(|test| !test.works) {
        bail!("the provider failed its test: {}", printable(&test.error));
    }
    Ok(())
}
