//! The subcommands of `ctl model`.

use clap::Subcommand;
use only1mcp_client::models::Provider;
use only1mcp_connect::to_json;
use only1mcp_proto::admin as pb;

use super::{alias, provider, report};
use crate::client::session::Session;
use crate::record::TenantArgs;

pub(crate) const EXAMPLE: &str = "From a provider's key to the first call:
  only1mcp ctl price import model_prices.json --only 'openai/*'
  only1mcp ctl model provider add openai --preset openai --api-key-env OPENAI_API_KEY
  only1mcp ctl group update engineering --allow 'openai__*'
  only1mcp ctl connect openai-sdk";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Model providers: OpenAI, Anthropic, Bedrock, Vertex AI, Azure and compatible servers.
    #[command(subcommand)]
    Provider(Box<provider::Command>),
    /// Lists the models of the tenant's own and shared providers, with their prices, limits and health.
    ///
    /// Without the admin port, it lists the models that you may use.
    List(TenantArgs),
    /// Aliases: names for models that share traffic, and for their fallbacks.
    #[command(subcommand)]
    Alias(alias::Command),
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Provider(command) => Box::pin(provider::run(session, *command)).await,
        Command::Alias(command) => Box::pin(alias::run(session, command)).await,
        Command::List(TenantArgs { tenant }) if session.is_public_for(&tenant) => {
            let own = session.call(pb::ListOwnModelsRequest { consistency: session.consistency() }).await?;
            only1::own::print_models(&session.printer, &to_json("ListOwnModelsResponse", &own)?)
        }
        Command::List(TenantArgs { tenant }) => {
            let providers = session.model_providers(&tenant).await?;
            report::models(session, &providers.iter().flat_map(Provider::rows).collect::<Vec<_>>())
        }
    }
}
