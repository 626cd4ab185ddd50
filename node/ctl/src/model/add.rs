//! `ctl model provider add`.

use std::path::PathBuf;

use anyhow::{Context as _, anyhow, bail, ensure};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use only1mcp_client::models::{SetupError, new_provider};
use only1mcp_domain::model::{ModelApi, ModelPreset};
use only1mcp_domain::secret_reference::is_reference;
use only1mcp_proto::{admin as pb, model as m};

use super::cloud::CloudArgs;
use super::provider::{ModelArgs, finish};
use super::report;
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::error;
use crate::parse::{duration_or_seconds, pair};
use crate::upstream::tls::UpstreamTlsArgs;

pub(super) const EXAMPLES: &str = "\
Without --model, every model that the provider lists is declared. If the test fails, the command fails, but the provider stays stored.

Examples:
  only1mcp ctl model provider add openai --preset openai --api-key-env OPENAI_API_KEY
  only1mcp ctl model provider add anthropic --preset anthropic --api-key-ref 'vault:secret/acme/anthropic#key'
  only1mcp ctl model provider add azure --preset azure --url https://example.openai.azure.com \\
    --api-key-file azure.key --model gpt-5=my-deployment,price=azure/gpt-5
  only1mcp ctl model provider add bedrock --preset bedrock --region us-east-1 --node-identity \\
    --model claude-sonnet-5=us.anthropic.claude-sonnet-5
  only1mcp ctl model provider add vertex --preset vertex --project example --region global \\
    --service-account-file key.json --model claude-sonnet-5
  only1mcp ctl model provider add local --preset ollama --url http://gpu.example.com:11434";

#[derive(Args, Debug)]
pub(crate) struct AddArgs {
    /// The id of the model provider. Its models appear as ID__model.
    id: String,
    /// The tenant; your own by default, `system` for shared providers.
    #[arg(long, default_value = "")]
    tenant: String,
    /// The kind of provider, which sets the default URL, the header of the key and the APIs.
    #[arg(long, value_parser = PossibleValuesParser::new(ModelPreset::ALL.map(ModelPreset::name)).try_map(|name| name.parse::<ModelPreset>()))]
    preset: ModelPreset,
    /// The base URL, as the nodes reach it. Required for azure, foundry and compatible.
    #[arg(long, required_if_eq_any = [("preset", "azure"), ("preset", "foundry"), ("preset", "compatible")])]
    url: Option<String>,
    /// A file that holds the provider's API key.
    #[arg(long, value_name = "FILE", group = "api_key")]
    api_key_file: Option<PathBuf>,
    /// The name of an environment variable that holds the provider's API key.
    #[arg(long, value_name = "VARIABLE", group = "api_key")]
    api_key_env: Option<String>,
    /// A secret reference to the provider's API key, such as `vault:secret/acme/openai#key`.
    #[arg(long, value_name = "REFERENCE", group = "api_key")]
    api_key_ref: Option<String>,
    /// With --replace: remove the stored key or identity.
    #[arg(long, group = "api_key", requires = "replace")]
    no_api_key: bool,
    #[command(flatten)]
    models: ModelArgs,
    /// The APIs that it serves, separated by commas; those of the preset by default.
    #[arg(long, value_delimiter = ',', value_parser = ModelApi::ALL.map(ModelApi::name))]
    api: Vec<String>,
    /// For azure: a dated API version, instead of the v1 API.
    #[arg(long, default_value = "")]
    api_version: String,
    /// The tier at which the account serves requests that name none. Without it, they are held at the `priority` rate.
    #[arg(long, value_name = "TIER", default_value = "")]
    default_service_tier: String,
    /// The output limit that a hard budget adds to a request without one. Default: none, if the budget pays for the model's maximum.
    #[arg(long, value_name = "TOKENS")]
    default_output_tokens: Option<u64>,
    /// Refuse requests with this field, such as reasoning.mode. May be repeated.
    #[arg(long, value_name = "FIELD")]
    refuse_field: Vec<String>,
    /// Replace a flag of anthropic-beta: FLAG=OTHER renames it, FLAG= removes it, FLAG=* passes it. May be repeated.
    #[arg(long, value_name = "FLAG=REPLACEMENT", value_parser = pair)]
    beta_flag: Vec<(String, String)>,
    /// How long it may take to begin a stream. Default: 60s, and only while another target can take the request.
    #[arg(long, value_parser = duration_or_seconds)]
    first_byte_timeout: Option<u64>,
    /// The maximum number of concurrent calls from each node. Default: 4096.
    #[arg(long)]
    concurrency: Option<u32>,
    /// Time limit of a whole call, including its stream. Default: 1h.
    #[arg(long, value_parser = duration_or_seconds)]
    call_timeout: Option<u64>,
    /// A free-text description.
    #[arg(long, default_value = "")]
    description: String,
    /// Replace the settings and key of an existing provider. Without --model, its models stay. What is disabled stays so,
    /// and so do its refused fields, beta flags, first byte timeout, default tier and default output limit unless they are given.
    #[arg(long)]
    replace: bool,
    #[command(flatten)]
    write: WriteArgs,
    #[command(flatten)]
    tls: UpstreamTlsArgs,
    #[command(flatten)]
    cloud: CloudArgs,
}

pub(super) fn from_variable(flag: &str, variable: &str) -> anyhow::Result<String> {
    let value = std::env::var(variable).ok();
    value.with_context(|| {
        format!("the variable in {flag} is not set: export it, and give its name without `$`")
    })
}

pub(super) fn to_reference(flag: &str, text: &str) -> anyhow::Result<String> {
    let reference = if text.starts_with("${") { text.to_owned() } else { format!("${{{text}}}") };
    ensure!(
        is_reference(&reference),
        "{flag} takes a reference such as vault:secret/acme/openai#key, not a key"
    );
    Ok(reference)
}

impl AddArgs {
    /// Errors never quote an argument, which may be a key that was pasted by mistake.
    fn key(&self) -> anyhow::Result<Option<String>> {
        if let Some(file) = &self.api_key_file {
            ensure!(file.exists(), "the file in --api-key-file does not exist");
            return Ok(Some(only1mcp_text::read(file)?.to_string()));
        }
        if let Some(variable) = &self.api_key_env {
            return from_variable("--api-key-env", variable).map(Some);
        }
        self.api_key_ref.as_ref().map(|text| to_reference("--api-key-ref", text)).transpose()
    }

    fn record(&self, models: Vec<m::DeclaredModel>) -> anyhow::Result<m::Upstream> {
        let mut upstream = m::Upstream {
            tenant: self.tenant.clone(),
            id: self.id.clone(),
            description: self.description.clone(),
            concurrency_max: self.concurrency.unwrap_or_default(),
            call_timeout_ms: self.call_timeout.unwrap_or_default(),
            tls: self.tls.message()?,
            ..new_provider(
                self.preset,
                self.url.as_deref(),
                self.key()?.as_deref(),
                &self.cloud.setup()?,
                models,
            )
            .map_err(with_flag)?
        };
        let settings = upstream.models.get_or_insert_default();
        (settings.apis, settings.api_version) = (self.api.clone(), self.api_version.clone());
        settings.default_service_tier.clone_from(&self.default_service_tier);
        settings.default_output_tokens = self.default_output_tokens.unwrap_or_default();
        settings.refused_fields.clone_from(&self.refuse_field);
        settings.beta_flags = self.beta_flag.iter().cloned().collect();
        settings.first_byte_timeout_ms = self.first_byte_timeout.unwrap_or_default();
        Ok(upstream)
    }
}

fn with_flag(error: SetupError) -> anyhow::Error {
    let remedy = match error {
        SetupError::MissingUrl(_) => "--url is empty",
        SetupError::MissingKey(ModelPreset::Vertex) => {
            return anyhow!("vertex needs credentials: give --service-account-file or --node-identity");
        }
        SetupError::MissingKey(preset) if preset.is_cloud() || preset == ModelPreset::Azure => {
            "give --api-key-file, --api-key-env or --api-key-ref, or an identity such as --node-identity"
        }
        SetupError::MissingRegion(_) => "give --region",
        SetupError::MissingProject => "give --project",
        SetupError::MissingDirectory => "give --entra-tenant or --token-url",
        SetupError::MissingKey(_) => "give --api-key-file, --api-key-env or --api-key-ref",
        SetupError::MissingDeployments => "name each with --model DEPLOYMENT,price=azure/MODEL",
        SetupError::EmptyKey | SetupError::MalformedKey | SetupError::MalformedServiceAccount => {
            return error.into();
        }
    };
    anyhow!("{error}: {remedy}")
}

pub(super) async fn run(session: &Session, args: AddArgs) -> anyhow::Result<()> {
    let (tenant, id, options) = (&args.tenant, &args.id, args.models.options());
    let before = Box::pin(session.model_provider(tenant, id)).await.ok();
    let stored = Box::pin(store(session, &args, options.declare.clone())).await?;
    crate::output::warn(stored.iter().flat_map(|result| &result.warnings));
    let write = || args.write.with_new_command_id().options();
    let mut synced = Box::pin(session.sync_model_provider(tenant, id, &options, write)).await.inspect_err(|_| {
        eprintln!("model provider {id} is stored, but its models are not updated: repeat that with `ctl model provider sync`");
    })?;
    synced.written = synced.written.or(stored);
    if before.as_ref().is_some_and(|shared| shared.upstream.tenant != synced.provider.upstream.tenant) {
        crate::output::warn(&[format!(
            "{id} is also the id of a shared provider, whose requests now go to this one"
        )]);
    } else if before.is_none() {
        let all = Box::pin(session.model_providers(tenant)).await.unwrap_or_default();
        let aliases = session.model_aliases(tenant).await.unwrap_or_default();
        let aliases: Vec<String> = aliases.into_iter().filter_map(|entry| Some(entry.alias?.id)).collect();
        crate::output::warn(&report::standby_note(&synced.provider, &all, &aliases));
    }
    finish(session, "is stored", &synced, &report::next_steps(&synced))
}

/// Budgets and clients depend on these, so replacing a key must not drop them.
fn keep_request_settings(new: &mut m::ModelProvider, old: &m::ModelProvider) {
    if new.default_service_tier.is_empty() {
        new.default_service_tier.clone_from(&old.default_service_tier);
    }
    if new.default_output_tokens == 0 {
        new.default_output_tokens = old.default_output_tokens;
    }
    if new.refused_fields.is_empty() {
        new.refused_fields.clone_from(&old.refused_fields);
    }
    if new.beta_flags.is_empty() {
        new.beta_flags.clone_from(&old.beta_flags);
    }
    if new.first_byte_timeout_ms == 0 {
        new.first_byte_timeout_ms = old.first_byte_timeout_ms;
    }
}

fn has_credentials(upstream: &m::Upstream) -> bool {
    !upstream.headers.is_empty()
        || upstream.oauth.is_some()
        || upstream.models.as_ref().is_some_and(|it| it.node_identity)
}

async fn store(
    session: &Session,
    args: &AddArgs,
    models: Vec<m::DeclaredModel>,
) -> anyhow::Result<Option<pb::WriteResult>> {
    let old = if args.replace {
        match session.model_provider(&args.tenant, &args.id).await {
            Err(status) if status.code() == tonic::Code::NotFound => None,
            found => Some(found?),
        }
    } else {
        None
    };
    let (upstream, revision) = if let Some(old) = old {
        let mut new = args.record(if models.is_empty() { old.declared().to_vec() } else { models })?;
        if let Some((new, old)) = new.models.as_mut().zip(old.upstream.models.as_ref()) {
            keep_request_settings(new, old);
        }
        ensure!(
            args.no_api_key || !has_credentials(&old.upstream) || has_credentials(&new),
            "--replace would remove the stored key: give --api-key-file, --api-key-env or --api-key-ref, or confirm with --no-api-key"
        );
        let m::Upstream { enabled, disabled_tools, environment, .. } = old.upstream;
        (m::Upstream { enabled, disabled_tools, environment, ..new }, old.revision)
    } else {
        (args.record(models)?, 0)
    };
    let options =
        args.write.options().map(|options| pb::WriteOptions { if_revision: Some(revision), ..options });
    let request = pb::PutUpstreamRequest { options, upstream: Some(upstream) };
    match session.send(request).await {
        Err(status) if !args.replace && error::code(&status) == "REVISION_MISMATCH" => {
            bail!("{} already exists; --replace replaces a provider's settings and key", args.id)
        }
        sent => Ok(sent?.result),
    }
}
