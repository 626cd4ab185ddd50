//! `ctl upstream`.

use anyhow::{Context as _, bail};
use clap::{ArgGroup, Args, Subcommand};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use super::oauth::{self, OAuthArgs};
use super::registry::{self, Overrides, RegistryTarget};
use super::sandbox::{self, ResetArgs, SandboxArgs, SetSandboxArgs};
use super::tls::{self, UpstreamTlsArgs};
use super::tools;
use super::trial::try_upstream;
use crate::client::session::{Connection, Session};
use crate::client::write::{ClearArgs, ConditionalArgs, WriteArgs};
use crate::error;
use crate::parse::{duration_or_seconds, duration_text, pair, time_text};

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Registers an MCP server and tests it. Its tools appear as ID__tool.
    Create(Box<AddArgs>),
    /// Lists the tenant's own upstreams and the shared ones that it may use.
    List {
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Shows the health of each upstream and its replicas, as every node last observed it.
    Health {
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Shows one upstream, without its secrets. Only those who may change it see its full address and arguments.
    Show(UpstreamRef),
    /// Turns on or replaces the sandbox of an upstream with a command, and restarts its processes.
    ///
    /// Without options, the process may read the system's files, its own installation and what its arguments name, write
    /// its own home directory, and connect to port 443. No option opens the node's keys, data, configuration or control
    /// socket. An option replaces its earlier values, and the others stay. `--clear sandbox.read` removes one setting, and
    /// `--clear sandbox` all.
    Sandbox(Box<SetSandboxArgs>),
    /// Deletes the home directories of an upstream with a command, and restarts its processes.
    ///
    /// Use it when a launcher such as npx or uvx has left a broken installation, or with --node when a node is lost. All
    /// that it has stored in those directories is lost. A node that is down deletes them when it returns. For
    /// operators only.
    Reset(Box<ResetArgs>),
    /// Pinned tools: see what an upstream has changed, and approve it.
    #[command(subcommand)]
    Tools(tools::Command),
    /// Deletes an upstream.
    Delete {
        #[command(flatten)]
        which: UpstreamRef,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Offers a disabled upstream again.
    Enable {
        #[command(flatten)]
        which: UpstreamRef,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Refuses every call to an upstream.
    Disable {
        #[command(flatten)]
        which: UpstreamRef,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Offers a disabled tool again.
    ToolEnable {
        #[command(flatten)]
        which: UpstreamRef,
        /// The tool's name at the upstream, without the prefix ID__.
        tool: String,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Refuses every call to one tool.
    ToolDisable {
        #[command(flatten)]
        which: UpstreamRef,
        /// The tool's name at the upstream, without the prefix ID__.
        tool: String,
        #[command(flatten)]
        write: WriteArgs,
    },
}

#[derive(Args, Debug)]
pub(crate) struct UpstreamRef {
    /// The id of the upstream.
    pub(crate) id: String,
    /// The tenant; your own by default, `system` for shared upstreams.
    #[arg(long, default_value = "")]
    pub(crate) tenant: String,
}

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("transport").required(true))]
pub(crate) struct AddArgs {
    #[command(flatten)]
    which: UpstreamRef,
    /// Its MCP address; with --openapi, the base URL of the API.
    #[arg(long, group = "transport")]
    url: Option<String>,
    /// Another URL of the same upstream. Calls go to the least loaded of the healthy ones. May be repeated.
    #[arg(long, value_name = "URL", conflicts_with_all = ["command", "from"])]
    replica: Vec<String>,
    /// Register an HTTP API: the operations of this OpenAPI or Swagger 2 document become tools. For operators only.
    #[arg(long, value_name = "FILE|URL", requires = "url", conflicts_with = "stateful")]
    openapi: Option<String>,
    /// Command to start on the node that serves a session. For operators only.
    #[arg(long, group = "transport", conflicts_with_all = ["tls_ca", "tls_pin", "tls_cert"])]
    command: Option<String>,
    /// A server.json, or a registry's entry for one MCP server. Uses its remote address, or else its npm, pypi or oci
    /// package, which the nodes run with npx, uvx or docker. Supply required values with --header-env or --env-from.
    #[arg(long, value_name = "FILE|URL", group = "transport", conflicts_with = "openapi")]
    from: Option<String>,
    /// Argument of the command; with --from, in place of the document's. May be repeated.
    #[arg(long, conflicts_with = "url", allow_hyphen_values = true)]
    arg: Vec<String>,
    /// Environment variable for the command. Its value can be a secret reference. May be repeated.
    #[arg(long, value_name = "NAME=VALUE", value_parser = pair, conflicts_with = "url")]
    env: Vec<(String, String)>,
    /// Environment variable for the command, with its value from the current environment. May be repeated.
    #[arg(long, value_name = "NAME", conflicts_with = "url")]
    env_from: Vec<String>,
    /// Header for every request. Its value is a secret and is never shown, or has a reference such as
    /// `Bearer ${vault:secret/acme/github#token}`. May be repeated.
    #[arg(long, value_name = "NAME=VALUE", value_parser = pair)]
    header: Vec<(String, String)>,
    /// Header with its value from an environment variable of this command. May be repeated.
    #[arg(long, value_name = "NAME=VARIABLE", value_parser = pair)]
    header_env: Vec<(String, String)>,
    /// A request header of the caller that is passed on with its calls, such as X-Correlation-Id. May be repeated.
    #[arg(long, value_name = "NAME")]
    forward_header: Vec<String>,
    /// Send the caller's identity with each call, as a signed JWT in this header.
    #[arg(long, value_name = "NAME", num_args = 0..=1, default_missing_value = "X-Only1MCP-Identity")]
    identity_header: Option<String>,
    /// A free-text description.
    #[arg(long, default_value = "")]
    description: String,
    /// Use one upstream session per node for all callers. Only for upstreams that keep no state about their callers.
    #[arg(long)]
    shared_stateless: bool,
    /// Its sessions hold state, as a browser's do. When one is lost, the client gets an error instead of a new session.
    #[arg(long, conflicts_with = "shared_stateless")]
    stateful: bool,
    /// Start it on each node before a client needs it. For upstreams that are slow to start.
    #[arg(long)]
    warm: bool,
    /// Its environment, which conditions can match; production by default.
    #[arg(long, value_parser = ["development", "staging", "production"])]
    environment: Option<String>,
    /// The maximum number of concurrent calls from each node, per replica. Default: the stored number, or 4096.
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    concurrency: u32,
    /// Time limit of a whole call, up to 24h. Default: the stored limit, or 24h for a new upstream.
    #[arg(long, value_parser = duration_or_seconds)]
    call_timeout: Option<u64>,
    /// End a call after this time without progress or an open question to the client, such as 60s.
    #[arg(long, value_parser = duration_or_seconds)]
    silence_timeout: Option<u64>,
    /// Register the upstream without offering its tools yet.
    #[arg(long)]
    disabled: bool,
    /// Replace an existing upstream with this id. What is disabled stays so.
    #[arg(long)]
    replace: bool,
    /// Register the upstream without testing it.
    #[arg(long)]
    no_try: bool,
    #[command(flatten)]
    write: ConditionalArgs,
    #[command(flatten)]
    clear: ClearArgs,
    #[command(flatten)]
    oauth: OAuthArgs,
    #[command(flatten)]
    tls: UpstreamTlsArgs,
    #[command(flatten)]
    sandbox: SandboxArgs,
}

pub(crate) async fn run(connection: &Connection, session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) => add(session, args.completed(connection).await?).await,
        Command::Sandbox(args) => sandbox::set(session, *args).await,
        Command::Reset(args) => sandbox::reset(session, *args).await,
        Command::Tools(command) => tools::run(session, command).await,
        Command::List { tenant } => list(session, tenant).await,
        Command::Health { tenant } => super::health::list(session, tenant).await,
        Command::Show(which) => {
            let (consistency, tenant, upstream) = (session.consistency(), which.tenant, which.id);
            let request = pb::GetUpstreamRequest { consistency, tenant, upstream, ..Default::default() };
            let answer = session.call_once(request).await?;
            session.printer.record(&to_json(&answer.record.context("the node's answer is incomplete")?))
        }
        Command::Delete { which, write } => {
            let UpstreamRef { id, tenant } = which;
            let request =
                pb::DeleteUpstreamRequest { options: write.options(), tenant, upstream: id.clone() };
            let result = session.send(request).await?.result;
            session.report_write(&format!("upstream {id} is removed"), result, json!({"upstream": id}))
        }
        Command::Enable { which, write } => set_enabled(session, which, true, write).await,
        Command::Disable { which, write } => set_enabled(session, which, false, write).await,
        Command::ToolEnable { which, tool, write } => set_tool(session, which, tool, true, write).await,
        Command::ToolDisable { which, tool, write } => set_tool(session, which, tool, false, write).await,
    }
}

pub(crate) fn from_environment(variable: &str) -> anyhow::Result<String> {
    std::env::var(variable).with_context(|| format!("cannot read the environment variable {variable}"))
}

impl AddArgs {
    /// Turns `--from` into the flags that the document stands for.
    async fn completed(mut self, connection: &Connection) -> anyhow::Result<Self> {
        let Some(source) = &self.from else { return Ok(self) };
        let server = registry::read(connection, source).await?;
        let headers = self.header.iter().chain(&self.header_env).map(|(name, _)| name.as_str());
        let given = Overrides {
            headers: headers.chain(self.oauth.header()).collect(),
            variables: self
                .env
                .iter()
                .map(|(name, _)| name)
                .chain(&self.env_from)
                .map(String::as_str)
                .collect(),
            args: &self.arg,
        };
        match server.target(&given)? {
            RegistryTarget::Remote { url, headers } => {
                eprintln!("from the document: {url}");
                self.url = Some(url);
                self.header.extend(headers);
            }
            RegistryTarget::Program { command, args } => {
                // Those of the command line may be secrets.
                let own = args.strip_suffix(self.arg.as_slice()).unwrap_or_default();
                eprintln!("from the document: {command} {}", own.join(" ").escape_debug());
                (self.command, self.arg) = (Some(command.to_owned()), args);
            }
        }
        if self.description.is_empty() {
            self.description = server.description();
        }
        Ok(self)
    }

    fn transport(&self) -> anyhow::Result<m::Transport> {
        use m::transport::Kind;
        let kind = match (&self.url, &self.command) {
            (Some(url), _) => Kind::Http(m::HttpTransport { url: url.clone() }),
            (None, command) => {
                let entry = |name: &String, value: String| m::EnvironmentVariable {
                    name: name.clone(),
                    value: Some(value),
                };
                let mut env: Vec<_> =
                    self.env.iter().map(|(name, value)| entry(name, value.clone())).collect();
                for name in &self.env_from {
                    env.push(entry(name, from_environment(name)?));
                }
                Kind::Stdio(m::StdioTransport {
                    command: command.clone().unwrap_or_default(),
                    args: self.arg.clone(),
                    env,
                })
            }
        };
        Ok(m::Transport { kind: Some(kind) })
    }

    fn openapi(&self) -> anyhow::Result<String> {
        let Some(file) = self.openapi.as_ref().filter(|named| !named.contains("://")) else {
            return Ok(self.openapi.clone().unwrap_or_default());
        };
        let (text, max) =
            (only1mcp_text::read_large_file(file.as_ref())?, only1mcp_domain::limits::DOCUMENT_BYTES_MAX);
        let text =
            serde_json::from_str::<Value>(&text).map_or_else(|_| text.to_string(), |json| json.to_string());
        anyhow::ensure!(!text.is_empty(), "{file} is empty");
        anyhow::ensure!(
            text.len() <= max,
            "{file} has more than {max} bytes: give an address from which the nodes can read it"
        );
        Ok(text)
    }

    fn headers(&self) -> anyhow::Result<Vec<m::HeaderSecret>> {
        let header =
            |name: &String, value: String| m::HeaderSecret { name: name.clone(), value: Some(value) };
        let mut headers: Vec<_> =
            self.header.iter().map(|(name, value)| header(name, value.clone())).collect();
        for (name, variable) in &self.header_env {
            headers.push(header(name, from_environment(variable)?));
        }
        Ok(headers)
    }
}

async fn add(session: &Session, args: AddArgs) -> anyhow::Result<()> {
    let mode = if args.shared_stateless || (args.openapi.is_some() && !args.oauth.is_personal()) {
        m::SessionMode::SharedStateless
    } else {
        m::SessionMode::PerSession
    };
    let upstream = m::Upstream {
        tenant: args.which.tenant.clone(),
        id: args.which.id.clone(),
        description: args.description.clone(),
        transport: Some(args.transport()?),
        session_mode: mode.into(),
        headers: args.headers()?,
        enabled: !args.disabled,
        concurrency_max: args.concurrency,
        call_timeout_ms: args.call_timeout.unwrap_or_default(),
        silence_timeout_ms: args.silence_timeout.unwrap_or_default(),
        stateful: args.stateful,
        warm: args.warm,
        environment: args.environment.clone().unwrap_or_default(),
        oauth: args.oauth.message()?,
        openapi: args.openapi()?,
        tls: args.tls.message()?,
        replicas: args.replica.clone(),
        forward_headers: args.forward_header.clone(),
        identity_header: args.identity_header.clone().unwrap_or_default(),
        sandbox: args.sandbox.message_if_given(),
        ..Default::default()
    };
    // Revision 0 means that no upstream with this id may exist yet.
    let must_be_new = !args.replace && !args.write.has_condition();
    let options = if must_be_new { args.write.options_or(0) } else { args.write.options() };
    let keep = Vec::from_iter((!args.disabled).then(|| "enabled".to_owned()));
    let options = args.clear.added_to(options).map(|options| pb::WriteOptions { keep, ..options });
    let request = pb::PutUpstreamRequest { options, upstream: Some(upstream) };
    let UpstreamRef { id, tenant } = args.which;
    let result = match session.send(request).await {
        Err(status) if must_be_new && error::code(&status) == "REVISION_MISMATCH" => {
            bail!("upstream {id} already exists; --replace replaces it")
        }
        sent => sent?.result,
    };
    let what = format!("upstream {id} is registered");
    if args.no_try {
        return session.report_write(&what, result, json!({"upstream": id}));
    }
    if !session.printer.is_table() {
        let trial = try_upstream(session, &tenant, &id).await.record();
        return session.report_write(&what, result, json!({"upstream": id, "trial": trial}));
    }
    // Printed before the trial, which may take a minute and cannot change the record.
    let written = session.report_write(&what, result, json!({"upstream": id}));
    try_upstream(session, &tenant, &id).await.print()?;
    written
}

async fn set_enabled(
    session: &Session,
    which: UpstreamRef,
    enabled: bool,
    write: WriteArgs,
) -> anyhow::Result<()> {
    let UpstreamRef { id, tenant } = which;
    let options = write.options();
    let request = pb::SetUpstreamEnabledRequest { options, tenant, upstream: id.clone(), enabled };
    let result = session.send(request).await?.result;
    let state = if enabled { "enabled" } else { "disabled" };
    session.report_write(
        &format!("upstream {id} is {state}"),
        result,
        json!({"upstream": id, "enabled": enabled}),
    )
}

async fn set_tool(
    session: &Session,
    which: UpstreamRef,
    tool: String,
    enabled: bool,
    write: WriteArgs,
) -> anyhow::Result<()> {
    let UpstreamRef { id, tenant } = which;
    let (options, upstream) = (write.options(), id.clone());
    let request = pb::SetToolEnabledRequest { options, tenant, upstream, tool: tool.clone(), enabled };
    let result = session.send(request).await?.result;
    let state = if enabled { "enabled" } else { "disabled" };
    let record = json!({"upstream": id, "tool": tool, "enabled": enabled});
    session.report_write(&format!("tool {id}__{tool} is {state}"), result, record)
}

async fn list(session: &Session, tenant: String) -> anyhow::Result<()> {
    let request = pb::ListUpstreamsRequest { tenant, ..Default::default() };
    let records: Vec<_> = session.list_all(request).await?.iter().map(to_json).collect();
    let columns = [
        ("ID", "id"),
        ("OWNER", "tenant"),
        ("TARGET", "target"),
        ("SESSIONS", "session_mode"),
        ("ENABLED", "enabled"),
        ("DISABLED TOOLS", "disabled_tools"),
        ("HEALTH", "health_status"),
        ("TOOLS", "tools"),
        ("DETAIL", "health_detail"),
    ];
    session.printer.list(&columns, records)
}

fn to_json(record: &pb::UpstreamRecord) -> Value {
    use m::transport::Kind;
    let Some(upstream) = &record.upstream else { return Value::Null };
    let (target, environment) =
        match upstream.transport.as_ref().and_then(|transport| transport.kind.as_ref()) {
            None => (String::new(), Vec::new()),
            Some(Kind::Http(http)) => (http.url.clone(), Vec::new()),
            Some(Kind::Stdio(stdio)) => {
                let words: Vec<&str> = std::iter::once(stdio.command.as_str())
                    .chain(stdio.args.iter().map(String::as_str))
                    .collect();
                (words.join(" "), stdio.env.iter().map(|entry| entry.name.clone()).collect())
            }
        };
    let mode = match upstream.session_mode() {
        _ if upstream.models.is_some() => "none",
        m::SessionMode::Unspecified => "unspecified",
        m::SessionMode::PerSession => "per_session",
        m::SessionMode::SharedStateless => "shared_stateless",
    };
    let document = if upstream.openapi.starts_with("http") { &upstream.openapi } else { "stored" };
    let health = record.health.as_ref();
    json!({
        "tenant": upstream.tenant,
        "id": upstream.id,
        "description": upstream.description,
        "target": target,
        "replicas": upstream.replicas,
        "environment_names": environment,
        "header_names": upstream.headers.iter().map(|header| header.name.clone()).collect::<Vec<_>>(),
        "session_mode": mode,
        "enabled": upstream.enabled,
        "disabled_tools": upstream.disabled_tools,
        "concurrency_max": upstream.concurrency_max,
        "call_timeout": duration_text(upstream.call_timeout_ms),
        "silence_timeout": (upstream.silence_timeout_ms > 0).then(|| duration_text(upstream.silence_timeout_ms)),
        "stateful": upstream.stateful,
        "warm": upstream.warm,
        "environment": if upstream.environment.is_empty() { "production" } else { &upstream.environment },
        "oauth": upstream.oauth.as_deref().map(oauth::to_json),
        "openapi": (!upstream.openapi.is_empty()).then_some(document),
        "tls": upstream.tls.as_deref().map(tls::to_json),
        "model_preset": upstream.models.as_ref().map(|provider| &provider.preset),
        "forward_headers": upstream.forward_headers,
        "identity_header": Some(&upstream.identity_header).filter(|name| !name.is_empty()),
        "sandbox": sandbox::to_json(upstream, record),
        "health_status": health.map(|health| health.status.clone()),
        "health_detail": health.map(|health| health.detail.clone()),
        "health_since": health.and_then(|health| health.since_ms).map(time_text),
        "tools": health.and_then(|health| health.tools),
        "left_out": health.map(|health| health.left_out.clone()),
        "in_flight": health.map(|health| health.in_flight),
        "created_at": time_text(upstream.created_at_ms),
        "updated_at": time_text(upstream.updated_at_ms),
        "revision": record.revision,
    })
}
