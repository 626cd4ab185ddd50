//! `ctl run`: exchanges the caller's credential for that of a run, runs a command with it, and ends the run.

use std::ffi::OsString;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::Context as _;
use clap::Args;
use only1mcp_client::runs::spend_text;
use only1mcp_domain::money::PicoUsd;
use serde_json::Value;
use tokio::process::Command;
use tokio::time::{Duration, sleep};

use super::child::{self, Signals};
use super::environment::{RunEnvironment, enclosing_credential};
use crate::client::gateway::{Gateway, issuer_of, text_of};
use crate::client::session::Connection;
use crate::output::{Output, Printer, printable};
use crate::{parse, variable};

const EXAMPLES: &str = "\
The command gets the run's credential in ONLY1MCP_KEY and in the variables of Anthropic's and OpenAI's clients. It can
start runs of its own. The summary goes to standard error, and the exit status is the command's.

Examples:
  only1mcp ctl run --budget 5USD --tools 'github__*' --models 'anthropic/*' --ttl 2h -- claude -p 'Fix the failing test'
  only1mcp ctl run --url https://mcp.example.com/t/acme/mcp --budget 0.50USD -- python agent.py";
/// Enough to outlast an election.
const END_ATTEMPTS: u32 = 5;

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct RunArgs {
    /// The most that the run and its nested runs may cost, such as 5USD. Your other budgets apply too.
    #[arg(long, value_name = "AMOUNT", value_parser = amount)]
    budget: Option<i128>,
    /// Only these of your tools, such as 'github__*', or none. Repeat it, or separate patterns with commas.
    #[arg(long, value_name = "PATTERN", value_delimiter = ',', value_parser = pattern)]
    tools: Vec<String>,
    /// Only these of your models, such as 'anthropic/*' or an alias. With none, model clients keep their own settings.
    #[arg(long, value_name = "PATTERN", value_delimiter = ',', value_parser = pattern)]
    models: Vec<String>,
    /// How long the run may last, up to 7d. Default: 24h. It ends with your login or key at the latest.
    #[arg(long, value_name = "DURATION", value_parser = parse::lifetime_ms)]
    ttl: Option<u64>,
    /// A name for lists; that of the command by default.
    #[arg(long)]
    name: Option<String>,
    /// Your tenant's MCP address, as https://HOST/t/TENANT/mcp. By default that of your login, or what the admin API reports.
    #[arg(long, env = variable("ONLY1MCP_URL"), value_parser = |url: &str| issuer_of(url).map_err(|why| why.to_string()))]
    url: Option<String>,
    /// The command and its arguments.
    #[arg(required = true, trailing_var_arg = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

fn amount(text: &str) -> Result<i128, String> {
    let upper = text.to_ascii_uppercase();
    parse::usd(upper.strip_suffix("USD").unwrap_or(text).trim())
        .map_err(|why| format!("{why}; write it as 5USD"))
}

/// An empty pattern, as from an unset variable, must not mean everything.
fn pattern(text: &str) -> Result<String, &'static str> {
    let text = text.trim();
    let is_valid = !text.is_empty() && !text.contains(char::is_whitespace);
    is_valid.then(|| text.to_owned()).ok_or("expected a pattern without spaces, or none")
}

/// Returns the command's exit status.
pub(crate) async fn run(connection: &Connection, output: Output, args: RunArgs) -> anyhow::Result<u8> {
    let (gateway, address, parent) = find_parent(connection, output, args.url.clone()).await?;
    let (program, arguments) = args.command.split_first().context("no command was given")?;
    let started = exchange(&gateway, &address, &parent, &args).await.context("the run has not started")?;
    let mut signals = Signals::catch()?;
    let field = |name| text_of(&started, name).with_context(|| format!("the gateway returned no {name}"));
    let (id, credential) = (field("run")?, field("access_token")?);
    let is_table = Printer::new(output).is_table();
    if is_table {
        let left_ms =
            started.get("expires_in").and_then(Value::as_u64).unwrap_or_default().saturating_mul(1_000);
        let is_cut = left_ms.saturating_add(60_000) < args.ttl.unwrap_or_default();
        let why = if is_cut { ", because your login, key or run ends then" } else { "" };
        eprintln!(
            "run {id} started; it expires in {}{why}",
            parse::duration_text(left_ms.next_multiple_of(10_000).min(args.ttl.unwrap_or(u64::MAX)))
        );
    }
    let mut command = Command::new(program);
    let has_models = args.models != ["none"];
    RunEnvironment { id, credential, parent_credential: &parent, address: &address, has_models }
        .apply(command.args(arguments), std::env::vars_os());
    let status = child::run(&mut command, &mut signals).await.unwrap_or_else(|error| {
        eprintln!("error: cannot run {}: {error}", printable(&program.to_string_lossy()));
        if error.kind() == ErrorKind::NotFound { 127 } else { 126 }
    });
    match end(&gateway, &address, credential).await {
        Ok(summary) if is_table => {
            eprintln!(
                "run {id} {}: {}",
                text_of(&summary, "status").unwrap_or("ended"),
                describe(id, &summary)
            );
        }
        Ok(summary) => eprintln!("{summary}"),
        Err(error) => eprintln!(
            "warning: run {id} is not ended ({error}): use `only1mcp ctl runs stop {id}`, or let it expire"
        ),
    }
    Ok(status)
}

/// Returns the gateway, the tenant's address there, and the credential that starts the run.
async fn find_parent(
    connection: &Connection,
    output: Output,
    url: Option<String>,
) -> anyhow::Result<(Gateway, String, String)> {
    let key = match connection.given_key()? {
        None => enclosing_credential()?,
        key => key,
    };
    if let Some(key) = key {
        let address = match url {
            Some(url) => url,
            None => Box::pin(crate::connect::tenant_address(connection, output))
                .await
                .context("the gateway's address is unknown: give --url https://HOST/t/TENANT/mcp")?,
        };
        return Ok((Gateway::new(connection)?, address, key));
    }
    let url = url.map(|url| url.parse()).transpose().map_err(anyhow::Error::msg)?;
    let caller = only1::Caller::find(&connection.client_options(url)?)?;
    Ok((Gateway::new(connection)?, caller.address().to_string(), caller.credential))
}

async fn exchange(gateway: &Gateway, address: &str, parent: &str, args: &RunArgs) -> anyhow::Result<Value> {
    let tools = args.tools.iter().map(|pattern| format!("tools:{pattern}"));
    let scope: Vec<String> =
        tools.chain(args.models.iter().map(|pattern| format!("models:{pattern}"))).collect();
    let program = args.command.first().and_then(|program| Path::new(program).file_name());
    let name =
        args.name.clone().unwrap_or_else(|| program.unwrap_or_default().to_string_lossy().into_owned());
    let form = [
        ("grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"),
        ("subject_token_type", "urn:ietf:params:oauth:token-type:access_token"),
        ("subject_token", parent),
        ("scope", &scope.join(" ")),
        ("budget_usd", &args.budget.map(parse::usd_text).unwrap_or_default()),
        ("expires_in", &args.ttl.map(|ms| ms.div_ceil(1_000).to_string()).unwrap_or_default()),
        ("name", &name),
    ];
    gateway.post(&format!("{address}/token"), &form).await
}

async fn end(gateway: &Gateway, address: &str, credential: &str) -> anyhow::Result<Value> {
    let (url, form) = (format!("{address}/revoke"), [("token", credential)]);
    for _ in 1..END_ATTEMPTS {
        match gateway.post(&url, &form).await {
            Ok(summary) => return Ok(summary),
            Err(_) => sleep(Duration::from_secs(1)).await,
        }
    }
    gateway.post(&url, &form).await
}

fn describe(id: &str, summary: &Value) -> String {
    let usd = |name| PicoUsd::parse(text_of(summary, name)?).ok();
    let Some(cost) = usd("cost_usd") else {
        return format!("it is no longer listed; see `only1mcp ctl cost report --where run={id}`");
    };
    let number = |name| summary.get(name).and_then(Value::as_u64).unwrap_or_default();
    let count = |name, noun| format!("{} {noun}{}", number(name), if number(name) == 1 { "" } else { "s" });
    let mut parts = vec![
        spend_text(cost, usd("budget_usd"), number("open_calls") + number("unpriced_calls") > 0),
        count("model_calls", "model call"),
        count("tool_calls", "tool call"),
    ];
    let notes =
        [("refusals", "refused"), ("open_calls", "not settled yet"), ("unpriced_calls", "without a price")];
    parts.extend(
        notes
            .iter()
            .filter(|(name, _)| number(name) > 0)
            .map(|(name, note)| format!("{} {note}", number(name))),
    );
    parts.join(", ")
}
