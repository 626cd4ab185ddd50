//! Exchanges the caller's credential for that of a run, runs a command with it, and ends the run.

use std::ffi::OsString;
use std::io::ErrorKind;
use std::path::Path;
use std::process::Command;

use anyhow::Context as _;
use clap::Args;
use rust_decimal::Decimal;
use serde_json::Value;

use super::agents::Task;
use super::child::{Signals, find_program};
use super::end::{self, LiveRun};
use super::{duration_text, environment, lifetime};
use crate::login::now_ms;
use crate::output::{Printer, printable};
use crate::{Caller, Options, text_of};

const EXAMPLES: &str = "\
The command gets the run's credential in ONLY1MCP_KEY and in the variables of Anthropic's and OpenAI's clients. It can
start runs of its own. The summary goes to standard error, and the exit status is the command's.

Examples:
  only1 run --budget 5USD --tools 'github__*' --models 'anthropic/*' --ttl 2h -- claude -p 'Fix the failing test'
  only1 run --url https://mcp.example.com/t/acme --budget 0.50USD -- python agent.py";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct TaskArgs {
    /// The most that the run and its nested runs may cost, such as 5USD. Your other budgets apply too.
    #[arg(long, value_name = "AMOUNT", value_parser = amount)]
    budget: Option<Decimal>,
    /// Only these of your tools, such as 'github__*', or none. Repeat it, or separate patterns with commas.
    #[arg(long, value_name = "PATTERN", value_delimiter = ',', value_parser = pattern)]
    tools: Vec<String>,
    /// Only these of your models, such as 'anthropic/*' or an alias. With none, model clients keep their own settings.
    #[arg(long, value_name = "PATTERN", value_delimiter = ',', value_parser = pattern)]
    models: Vec<String>,
    /// How long the run may last, up to 7d. Default: 24h. It ends with your login or key at the latest.
    #[arg(long, value_name = "DURATION", value_parser = |text: &str| lifetime(text, now_ms()))]
    ttl: Option<u64>,
    /// A name for lists; that of the command by default.
    #[arg(long)]
    name: Option<String>,
    /// End the run on standard input when that input ends.
    #[arg(long, hide = true, conflicts_with = "command")]
    pub watch: bool,
    /// The command and its arguments.
    #[arg(required = true, trailing_var_arg = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

fn amount(text: &str) -> Result<Decimal, String> {
    let upper = text.to_ascii_uppercase();
    let number = upper.trim().strip_suffix("USD").unwrap_or(text).trim();
    let amount = Decimal::from_str_exact(number).or_else(|_| Decimal::from_scientific(number));
    amount.map_err(|_| format!("{text:?} is not an amount; write it as 5USD"))
}

/// An empty pattern, as from an unset variable, must not mean everything.
fn pattern(text: &str) -> Result<String, &'static str> {
    let text = text.trim();
    let is_valid = !text.is_empty() && !text.contains(char::is_whitespace);
    is_valid.then(|| text.to_owned()).ok_or("expected a pattern without spaces, or none")
}

/// Returns the command's exit status. `own_command` has the arguments with which this program gets here.
pub fn run(
    options: &Options,
    printer: &Printer,
    args: &TaskArgs,
    own_command: &[&str],
) -> anyhow::Result<u8> {
    if args.watch {
        return LiveRun::watch().map(|()| 0);
    }
    let parent = Caller::find(options)?;
    let (program, arguments) = args.command.split_first().context("no command was given")?;
    let has_models = args.models != ["none"];
    let mut command = Command::new(find_program(program));
    command.args(arguments);
    Task { parent: &parent, has_models }.hold_agents(&mut command)?;
    let started = exchange(&parent, args).context("the run has not started")?;
    let mut signals = Signals::catch()?;
    let field = |name| text_of(&started, name).with_context(|| format!("the gateway returned no {name}"));
    let (id, credential) = (field("run")?, field("access_token")?);
    let live = LiveRun {
        credential: credential.to_owned(),
        addresses: end::addresses(parent.address(), &started),
        ca: parent.gateway.ca.clone(),
        directory: environment::enter_run(&mut command, &parent, id, credential),
    };
    let watcher = live.start_watcher(own_command);
    if has_models {
        environment::route_models(&mut command, &parent, credential);
    }
    if printer.is_table() {
        eprintln!("run {id} started; it expires in {}", describe_expiry(&started, args.ttl));
    }
    let status = command.spawn().and_then(|child| signals.wait_for(child)).unwrap_or_else(|error| {
        eprintln!("error: cannot run {}: {error}", printable(&program.to_string_lossy()));
        Some(if error.kind() == ErrorKind::NotFound { 127 } else { 126 })
    });
    let outcome = live.end(&parent.gateway);
    let _ = watcher.and_then(|mut watcher| watcher.kill().and_then(|()| watcher.wait()));
    match outcome {
        Ok(summary) if printer.is_table() => {
            let status = text_of(&summary, "status").unwrap_or("ended");
            eprintln!("run {id} {status}: {}", end::describe(id, &summary));
        }
        Ok(summary) => eprintln!("{summary}"),
        Err(error) => {
            eprintln!(
                "warning: run {id} is not ended: {error}; use `only1 runs stop {id}`, or let it expire"
            );
        }
    }
    Ok(status.and_then(|code| u8::try_from(code).ok()).unwrap_or(u8::MAX))
}

fn exchange(parent: &Caller, args: &TaskArgs) -> anyhow::Result<Value> {
    let tools = args.tools.iter().map(|pattern| format!("tools:{pattern}"));
    let scope: Vec<String> =
        tools.chain(args.models.iter().map(|pattern| format!("models:{pattern}"))).collect();
    let program = args.command.first().and_then(|program| Path::new(program).file_name());
    let name =
        args.name.clone().unwrap_or_else(|| program.unwrap_or_default().to_string_lossy().into_owned());
    let form = [
        ("grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"),
        ("subject_token_type", "urn:ietf:params:oauth:token-type:access_token"),
        ("subject_token", &parent.credential),
        ("scope", &scope.join(" ")),
        ("budget_usd", &args.budget.map(|amount| amount.to_string()).unwrap_or_default()),
        ("expires_in", &args.ttl.map(|ms| ms.div_ceil(1_000).to_string()).unwrap_or_default()),
        ("name", &name),
    ];
    let given: Vec<_> = form.into_iter().filter(|(_, value)| !value.is_empty()).collect();
    Ok(parent.gateway.post_form("token", &given)?)
}

fn describe_expiry(started: &Value, asked_ms: Option<u64>) -> String {
    let left_ms = started.get("expires_in").and_then(Value::as_u64).unwrap_or_default().saturating_mul(1_000);
    let is_cut = left_ms.saturating_add(60_000) < asked_ms.unwrap_or_default();
    let why = if is_cut { ", because your login, key or run ends then" } else { "" };
    format!("{}{why}", duration_text(left_ms.next_multiple_of(10_000).min(asked_ms.unwrap_or(u64::MAX))))
}
