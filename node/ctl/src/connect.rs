//! `ctl connect`: finds the gateway's address, and prints the configuration of a client.

use anyhow::{Context as _, ensure};
use clap::Args;
use clap::builder::{PossibleValue, PossibleValuesParser};
use only1::connect::{Endpoint, McpClient, Model, ModelClient, Setup, origin};
use only1::login::SavedLogin;
use only1::{Address, Caller};
use only1mcp_client::models::Provider;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{RecordId, TenantId, UpstreamId};
use only1mcp_files::{SecretPlaceholder, to_value};
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};
use tokio::time::timeout;
use tonic::{Code, Status};

use crate::client::session::{Connection, Session};
use crate::output::{Output, Printer};
use crate::{error, records};

const EXAMPLES: &str = "\
The configuration goes to standard output, and where to put it to standard error. It never holds a key.
`only1 connect` edits the files itself.

Examples:
  only1mcp ctl connect claude-code
  only1mcp ctl connect vscode --tenant acme --login
  only1mcp ctl connect codex --server support >> ~/.codex/config.toml
  only1mcp ctl connect cursor --address https://mcp.example.com
  only1mcp ctl connect claude-code --models
  only1mcp ctl connect claude-code --models --token
  only1mcp ctl connect codex --model openai__gpt-5
  only1mcp ctl connect openai-sdk";

fn client_parser() -> PossibleValuesParser {
    let value = |client: McpClient| {
        PossibleValue::new(client.id()).aliases((client == McpClient::Vscode).then_some("vs-code"))
    };
    let sdks = [ModelClient::OpenAiSdk, ModelClient::AnthropicSdk].map(|sdk| PossibleValue::new(sdk.id()));
    PossibleValuesParser::new(McpClient::ALL.map(value).into_iter().chain(sdks))
}

enum Client {
    Mcp(McpClient),
    Model(ModelClient),
}

impl Client {
    /// Returns what continues the client's settings, so that it sends the agent session.
    fn session_setting(&self) -> anyhow::Result<&'static str> {
        Ok(match self {
            Self::Mcp(McpClient::ClaudeCode) => " --header 'X-Only1MCP-Session: ${ONLY1MCP_SESSION:-}'",
            Self::Model(ModelClient::ClaudeCode) => {
                "\nexport ANTHROPIC_CUSTOM_HEADERS=\"X-Only1MCP-Session: $ONLY1MCP_SESSION\""
            }
            Self::Mcp(McpClient::Codex) | Self::Model(ModelClient::Codex) => {
                "\nenv_http_headers = { \"X-Only1MCP-Session\" = \"ONLY1MCP_SESSION\" }"
            }
            _ => anyhow::bail!(
                "--agent-session is for claude-code and codex; in other clients, set the header X-Only1MCP-Session"
            ),
        })
    }
}

#[derive(Args, Debug, Default)]
#[command(after_help = EXAMPLES)]
pub(super) struct ConnectArgs {
    /// The client to configure.
    #[arg(value_parser = client_parser())]
    client: String,
    /// Where clients reach the gateway, without a path; nothing is then checked against the cluster. By default the
    /// address of the tenant's catalog, of its identity provider, its custom domain, or a node.
    #[arg(long, value_name = "URL", value_parser = origin)]
    address: Option<String>,
    /// The tenant; your own by default. The client's key must belong to this tenant.
    #[arg(long, value_parser = |id: &str| TenantId::new(id).map(|_| id.to_owned()).map_err(|why| why.to_string()))]
    tenant: Option<String>,
    /// A virtual server, instead of all tools of the tenant.
    #[arg(long, value_parser = |id: &str| UpstreamId::new(id).map(|_| id.to_owned()).map_err(|why| why.to_string()))]
    server: Option<String>,
    /// The person logs in with a browser, and needs no API key.
    #[arg(long)]
    login: bool,
    /// The client runs `ctl token`, so one `ctl login` serves tools and models. For claude-code and codex.
    #[arg(long, conflicts_with = "agent_session")]
    token: bool,
    /// Print the settings for model calls instead of MCP. For claude-code and codex; implied for the SDKs.
    #[arg(long)]
    models: bool,
    /// The model or alias that the client uses. Implies --models.
    #[arg(long, value_name = "NAME", value_parser = |name: &str| RecordId::new(name))]
    model: Option<RecordId>,
    /// Send ONLY1MCP_SESSION as the agent session. Give it for both the MCP and the model settings of claude-code or
    /// codex, so that reports join their calls.
    #[arg(long)]
    agent_session: bool,
}

impl ConnectArgs {
    fn client(&self) -> anyhow::Result<Client> {
        let mcp = McpClient::parse(&self.client.replace("vs-code", "vscode"));
        if let Some(client) = mcp.filter(|_| !self.models && self.model.is_none()) {
            return Ok(Client::Mcp(client));
        }
        ensure!(
            (self.token || !self.login) && self.server.is_none(),
            "--login and --server apply only to MCP settings; for models without a key, give --token"
        );
        let client = ModelClient::parse(&self.client).map(Client::Model);
        client.context("model settings exist for claude-code, codex, openai-sdk and anthropic-sdk")
    }
}

pub(super) async fn run(
    connection: &Connection,
    output: Output,
    mut args: ConnectArgs,
) -> anyhow::Result<()> {
    let client = args.client()?;
    args.login |= args.token;
    let session_setting = args.agent_session.then(|| client.session_setting()).transpose()?;
    let (is_for_models, mut models) = (matches!(client, Client::Model(_)), Vec::new());
    if let Some(public) = public_address(connection, &args)? {
        (args.address, args.tenant) = (Some(public.origin().to_owned()), Some(public.tenant().to_owned()));
        if is_for_models {
            let options = connection.client_options(Some(public))?;
            let list =
                move || anyhow::Ok(Caller::find(&options)?.call("SelfService/ListOwnModels", &json!({}))?);
            match tokio::task::spawn_blocking(list).await? {
                Ok(response) => models = Model::all_of(&response),
                Err(error) => eprintln!("warning: your models are not mapped: {error}"),
            }
        }
    }
    if args.address.is_none() || (args.login && args.tenant.is_none()) {
        let session = Session::open(connection, output).await?;
        if args.tenant.is_none() {
            args.tenant = Some(session.call_once(pb::WhoAmIRequest::default()).await?.tenant);
        }
        if let Some(tenant) = args.tenant.as_deref().filter(|_| is_for_models) {
            models = readable(Box::pin(known_models(&session, tenant)).await)?.unwrap_or_default();
        }
        if args.address.is_none() {
            let known = known_address(connection, &session, &args).await?;
            args.address = Some(
                origin(&known)
                    .ok()
                    .with_context(|| format!("{known:?} is not a valid address: give --address"))?,
            );
        }
    }
    let endpoint = Endpoint {
        address: args.address.as_deref().unwrap_or_default(),
        login_tenant: args.tenant.as_deref().filter(|_| args.login),
        server: args.server.as_deref(),
    };
    let in_tenant = endpoint.login_tenant.map(|id| format!("/t/{id}")).unwrap_or_default();
    let (name, address) = (endpoint.name(), &format!("{}{in_tenant}", endpoint.address));
    let model = args.model.as_ref().map(RecordId::as_str);
    let (url, mut block, mut advice) = match client {
        Client::Mcp(client) => (endpoint.url(), client.block(&endpoint), client.advice(args.login)),
        Client::Model(client) => {
            (client.base_url(address), client.block(address, model, &models), client.advice(model, &models))
        }
    };
    if args.token {
        let setup = Setup {
            address: address.clone(),
            server: args.server.clone(),
            program: vec!["only1mcp".to_owned(), "ctl".to_owned()],
            model: model.map(str::to_owned),
            models,
            ..Setup::default()
        };
        let (place, text) = match client {
            Client::Mcp(client) => setup.tools_snippet(client),
            Client::Model(client) => setup.models_snippet(client),
        }?;
        block = text;
        advice = format!("{place} only1mcp must be on the PATH. Log in with: only1mcp ctl login {address}");
    }
    if let Some(setting) = session_setting {
        block.push_str(setting);
        advice.push_str(" Begin each run with: export ONLY1MCP_SESSION=$(uuidgen)");
    }
    let printer = Printer::new(output);
    if printer.is_table() {
        eprintln!("{advice}\n");
    }
    printer.done(&block, &json!({"name": name, "url": url, "advice": advice, "block": block}))
}

/// Returns the address that a pipeline or a developer has, since neither may reach the admin port.
fn public_address(connection: &Connection, args: &ConnectArgs) -> anyhow::Result<Option<Address>> {
    if args.address.is_some() {
        return Ok(None);
    }
    let given = only1::value_of(only1::URL).map(|url| url.parse::<Address>()).transpose();
    let given = given.map_err(|why| anyhow::anyhow!("{}: {why}", only1::URL))?;
    let uses_login = !connection.has_key() && (args.token || connection.endpoint.is_empty());
    let logins = if uses_login { SavedLogin::all()? } else { Vec::new() };
    let mut known = given.into_iter().chain(logins.into_iter().map(|saved| saved.issuer));
    Ok(known.find(|address| args.tenant.as_ref().is_none_or(|tenant| tenant == address.tenant())))
}

/// Returns the address of the caller's tenant, as `https://HOST/t/TENANT`.
pub(crate) async fn tenant_address(connection: &Connection, output: Output) -> anyhow::Result<String> {
    let session = Session::open(connection, output).await?;
    let tenant = session.call_once(pb::WhoAmIRequest::default()).await?.tenant;
    let args = ConnectArgs { tenant: Some(tenant.clone()), ..ConnectArgs::default() };
    Ok(format!("{}/t/{tenant}", known_address(connection, &session, &args).await?.trim_end_matches('/')))
}

/// `None` for what the caller may not read.
fn readable<T>(answer: Result<T, Status>) -> Result<Option<T>, Status> {
    match answer {
        Err(status) if error::code(&status).eq_ignore_ascii_case(Reason::TenantUnknown.code()) => Err(status),
        Err(status) if status.code() == Code::PermissionDenied => Ok(None),
        answer => answer.map(Some),
    }
}

async fn list(session: &Session, kind: &str, tenant: &str) -> Result<Option<Vec<Value>>, Status> {
    let value =
        |known: &pb::KnownRecord| Some(to_value(known.record.as_ref()?, SecretPlaceholder::Nothing)?.1);
    Ok(readable(records::list(session, kind, tenant).await)?
        .map(|all| all.iter().filter_map(value).collect()))
}

fn text<'r>(record: &'r Value, field: &str) -> Option<&'r str> {
    record.get(field)?.as_str().filter(|text| !text.is_empty())
}

/// Returns the caller's own models, or all of another tenant's.
async fn known_models(session: &Session, tenant: &str) -> Result<Vec<Model>, Status> {
    if session.call_once(pb::WhoAmIRequest::default()).await?.tenant == tenant {
        let own = session.call_once(pb::ListOwnModelsRequest::default()).await?;
        return Ok(Model::all_of(&only1mcp_connect::to_json("ListOwnModelsResponse", &own)?));
    }
    let (providers, aliases) = (session.model_providers(tenant).await?, session.model_aliases(tenant).await?);
    let rows = providers.iter().flat_map(Provider::rows).filter(|row| row.enabled);
    let declared = rows.map(|row| Model { name: row.model, apis: row.apis, ..Model::default() });
    let aliases = aliases.into_iter().filter_map(|entry| entry.alias).map(|alias| Model {
        name: alias.id,
        target: alias.targets.into_iter().next(),
        ..Model::default()
    });
    Ok(declared.chain(aliases).collect())
}

async fn known_address(
    connection: &Connection,
    session: &Session,
    args: &ConnectArgs,
) -> anyhow::Result<String> {
    let tenant = args.tenant.as_deref().unwrap_or_default();
    let caller = session.call_once(pb::WhoAmIRequest::default()).await?;
    let own = if caller.tenant == tenant { own_address(session, args.login).await } else { None };
    // A refused request is audited, so records are read only to check `--server`, or to explain a missing address.
    if let Some(address) = own.as_ref().filter(|_| args.server.is_none() || caller.permissions.is_empty()) {
        return Ok(address.clone());
    }
    let request = pb::GetTenantRequest { consistency: session.consistency(), tenant: tenant.to_owned() };
    let record = readable(session.call_once(request).await)?;
    let catalogs = list(session, "catalogue", tenant).await?;
    if let (Some(id), Some(catalogs)) = (&args.server, &catalogs)
        && let Some(servers) = list(session, "virtual_server", tenant).await?
    {
        let published = catalogs.iter().filter_map(|one| one.get("published")?.as_array()).flatten();
        let exists = servers.iter().filter_map(|one| one.get("id")).chain(published).any(|known| known == id);
        ensure!(
            exists,
            "{tenant} has no virtual server {id}: see `ctl get virtual_servers --tenant {tenant}`"
        );
    }
    let providers = list(session, "provider", tenant).await?;
    let in_browser =
        |one: &&Value| one.get("enabled") != Some(&false.into()) && text(one, "type") != Some("tokens");
    let of_provider = providers.iter().flatten().filter(in_browser).find_map(|one| text(one, "address"));
    ensure!(
        !args.login || providers.is_none() || of_provider.is_some(),
        "{tenant} has no identity provider: omit --login, or give --tenant or --address"
    );
    let of_catalog = catalogs.iter().flatten().find_map(|one| text(one, "address"));
    // A login works at its provider's address only.
    let of_records = of_provider.filter(|_| args.login).or(of_catalog).or(of_provider);
    if let Some(address) = own.as_deref().or(of_records) {
        return Ok(address.to_owned());
    }
    match record.and_then(|answer| answer.record?.tenant?.custom_domain) {
        Some(domain) => Ok(format!("https://{domain}")),
        None => node_address(connection, session).await,
    }
}

/// Returns the address that any member of the tenant may know.
async fn own_address(session: &Session, login: bool) -> Option<String> {
    let request = pb::GetOwnEndpointsRequest { consistency: session.consistency() };
    let known = session.call_once(request).await.ok()?;
    let address = if login { known.login_address } else { known.address };
    (!address.is_empty()).then_some(address)
}

async fn node_address(connection: &Connection, session: &Session) -> anyhow::Result<String> {
    let status = readable(session.call_once(pb::StatusRequest {}).await)?;
    let is_any = |address: &str, starts: &[&str]| starts.iter().any(|start| address.starts_with(start));
    let mut members = status.into_iter().flat_map(|status| status.members);
    let member =
        members.find(|one| one.role != "removed" && !is_any(&one.http_address, &["0.0.0.0:", "[::]:"]));
    let address = member
        .context("no public URL is configured, or you may not read it: pass --address https://HOST")?
        .http_address;
    eprintln!("warning: {address} is one node; --address names a load balancer");
    // Members do not record their scheme. Plain HTTP is never suggested beyond loopback.
    let secure = format!("https://{address}");
    let is_plain = is_any(&address, &["127.0.0.1:", "[::1]:", "localhost:"])
        && !matches!(timeout(session.timeout, connection.stream(&secure, true)).await, Ok(Ok(_)));
    Ok(if is_plain { format!("http://{address}") } else { secure })
}
