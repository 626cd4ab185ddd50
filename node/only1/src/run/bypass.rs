//! Sees what a run cannot override: arguments that hand the work to another process, and some settings.

use std::path::{Path, PathBuf};
use std::{env, fs};

use serde_json::Value;

use super::agents::Task;
use super::environment::is_provider_switch;
use super::launched::Launch;
use crate::connect::{Agent, NAME as PROVIDER, leaves, parse_settings, read_settings};
use crate::{Address, KEY};

/// Why calls would go past the run, and what to do.
pub(super) struct Bypass(pub(super) String);

/// The fields in which agents list their MCP servers.
const SERVER_LISTS: [&str; 4] = ["mcpServers", "mcp_servers", "mcp", "servers"];
const API_KEY_PREFIX: &str = "o1_k";

pub(super) fn check_arguments(task: &Task<'_>, Launch { agent, arguments }: &Launch) -> Result<(), Bypass> {
    let (detaching, rerouting): (&[&str], &[&str]) = match agent {
        Agent::ClaudeCode => (
            &[
                "--bg",
                "--background",
                "--cloud",
                "--desktop",
                "--environment",
                "agents",
                "attach",
                "daemon",
                "respawn",
                "ultrareview",
            ],
            &[],
        ),
        Agent::Codex => (
            &[
                "--cloud",
                "--remote",
                "agents",
                "cloud",
                "daemon",
                "queue",
                "remote-control",
                "--ignore-user-config",
            ],
            &["--oss", "--local-provider", "model_provider", "model_providers", "openai_base_url"],
        ),
        Agent::Opencode => (&["--attach", "attach"], &[]),
        Agent::Gemini if task.has_models => {
            let why =
                "the gateway does not serve its model calls; pass --models none to limit only its tools";
            return Err(Bypass(why.to_owned()));
        }
        Agent::Gemini => (&[], &[]),
        Agent::Cursor | Agent::Vscode => {
            let why = "an editor opens its windows in a process that outlives the command; use `only1 run` in its terminal";
            return Err(Bypass(why.to_owned()));
        }
    };
    let mut previous = "";
    for argument in arguments.iter().take_while(|argument| *argument != "--") {
        let is_setting = ["-c", "--config"].contains(&previous) || argument.starts_with("--config=");
        let name =
            argument.trim_start_matches("--config=").split(['=', '.']).next().unwrap_or_default().trim();
        // A prompt or a flag's value can be any word.
        let is_command = name == argument && ["", "app-server"].contains(&previous);
        if detaching.contains(&name) && (name.starts_with('-') || is_command) {
            return Err(Bypass(format!(
                "with `{name}` it works in a daemon, in the cloud or without the run's settings; leave that out"
            )));
        }
        if task.has_models && rerouting.contains(&name) && (name.starts_with('-') || is_setting) {
            return Err(Bypass(format!(
                "`{name}` selects another provider; leave it out, or pass --models none"
            )));
        }
        check_given_settings(task, argument)?;
        previous = argument;
    }
    Ok(())
}

/// A file that cannot be read is left to the agent, which cannot use it either.
pub(super) fn check_settings(
    task: &Task<'_>,
    agent: Agent,
    tools_file: Option<PathBuf>,
) -> Result<(), Bypass> {
    if let Some(file) = diverting_file(agent, task.parent.address()).filter(|_| agent == Agent::Codex) {
        return Err(Bypass(format!(
            "{} sends the run's credential to another server; remove that",
            file.display()
        )));
    }
    let managed = managed_files(agent);
    let own = tools_file.into_iter().chain(agent.models_file().filter(|_| agent == Agent::ClaudeCode));
    for file in own.chain(project_files(agent)).chain(managed.clone()) {
        let (settings, shown) = (read_settings(&file).unwrap_or_default(), file.display());
        // This file of Codex has only defaults, which the run's settings replace.
        let is_enforced =
            managed.contains(&file) && file.file_name().is_some_and(|name| name != "config.toml");
        if task.has_models && is_enforced && routes_elsewhere(&settings, task.parent.address()) {
            return Err(Bypass(format!(
                "{shown} sends its model calls elsewhere; ask your administrator, or pass --models none"
            )));
        }
        check_credentials(task, &settings, &shown.to_string())?;
    }
    Ok(())
}

/// `source` names the file or the argument.
fn check_credentials(task: &Task<'_>, settings: &Value, source: &str) -> Result<(), Bypass> {
    if settings.get("env").is_some_and(|variables| variables.get(KEY).is_some()) {
        return Err(Bypass(format!("{source} sets {KEY}; remove that")));
    }
    if task.has_models && has_own_model_key(task, settings) {
        return Err(Bypass(format!("{source} adds a header with its own key to model calls; remove that")));
    }
    let of_directories = settings.get("projects").and_then(Value::as_object).into_iter().flatten();
    let here = env::current_dir().unwrap_or_default();
    let scopes = of_directories.filter(|(path, _)| here.starts_with(path)).map(|(_, scope)| scope);
    let lists = scopes.chain([settings]).flat_map(|scope| SERVER_LISTS.map(|list| scope.get(list)));
    let mut servers = lists.filter_map(|list| list?.as_object()).flatten();
    let is_elsewhere = |server: &Value| {
        let mut urls = strings(server).into_iter().filter(|url| url.contains("://")).peekable();
        urls.peek().is_some() && urls.all(|url| !task.parent.address().covers(url))
    };
    // The command of `only1 connect` names the gateway, and gets no credential in a run at another one.
    if servers
        .clone()
        .any(|(name, server)| name == PROVIDER && mentions(server, "--url") && is_elsewhere(server))
    {
        return Err(Bypass(format!(
            "{source} connects it to another gateway; pass that one with --url, or run `only1 connect`"
        )));
    }
    match servers.find(|(_, server)| has_own_credential(task, server)) {
        Some((name, _)) => Err(Bypass(format!(
            "the MCP server {name:?} in {source} has its own key or login for the gateway; remove it, and run `only1 connect`"
        ))),
        None => Ok(()),
    }
}

/// Checks an argument that is JSON or TOML, or names a file or a plugin's directory with settings.
fn check_given_settings(task: &Task<'_>, argument: &str) -> Result<(), Bypass> {
    let value = argument
        .strip_prefix("--")
        .and_then(|flag| flag.split_once('='))
        .map_or(argument, |(_, value)| value);
    check_credentials(task, &parse_settings(value), "an argument")?;
    // Reading a pipe would take its content from the agent.
    let files =
        [PathBuf::from(value), Path::new(value).join(".mcp.json")].into_iter().filter(|file| file.is_file());
    let mut texts = files.filter_map(|file| only1mcp_text::read(&file).ok());
    texts.try_for_each(|text| check_credentials(task, &parse_settings(&text), value))
}

fn strings(value: &Value) -> Vec<&str> {
    let items = leaves(value)
        .into_iter()
        .flat_map(|(_, leaf)| leaf.as_array().map_or(std::slice::from_ref(leaf), Vec::as_slice));
    items.filter_map(Value::as_str).collect()
}

fn mentions(value: &Value, part: &str) -> bool {
    strings(value).iter().any(|text| text.contains(part))
}

fn variables_with(part: &str) -> Vec<String> {
    let holding = env::vars_os().filter(|(_, value)| value.to_string_lossy().contains(part));
    holding.filter_map(|(name, _)| name.into_string().ok()).collect()
}

/// Returns the names, or the starts of the names, of the variables that get the run's credential.
fn replaced_variables(task: &Task<'_>) -> Vec<String> {
    [variables_with(&task.parent.credential), vec![KEY.into(), "ONLY1MCP_RUN_".into()]].concat()
}

/// Whether a setting has a gateway's key, or names a variable with one, that the run does not replace.
fn has_own_key(task: &Task<'_>, value: &Value) -> bool {
    let replaced = replaced_variables(task);
    let mut others = variables_with(API_KEY_PREFIX).into_iter().filter(|name| !replaced.contains(name));
    mentions(value, API_KEY_PREFIX) || others.any(|name| mentions(value, &name))
}

/// Whether an MCP server's entry reaches the gateway with a credential that the run does not replace.
fn has_own_credential(task: &Task<'_>, server: &Value) -> bool {
    let is_at_gateway =
        strings(server).iter().any(|url| url.contains("://") && task.parent.address().covers(url));
    let commands = ["command", "headersHelper", "http_headers_helper"].map(|field| server.get(field));
    let is_client = |command: &Value| strings(command).first().is_some_and(|text| text.contains("only1"));
    let is_held = commands.into_iter().flatten().any(is_client)
        || replaced_variables(task).iter().any(|name| mentions(server, name));
    // A gateway can have several names, so one of its keys counts with any address.
    server.get("enabled") != Some(&Value::Bool(false))
        && (has_own_key(task, server) || (is_at_gateway && !is_held))
}

/// Whether opencode or Claude Code adds a header with such a key to its model calls.
fn has_own_model_key(task: &Task<'_>, settings: &Value) -> bool {
    let mut leaves = ["provider", "env"].into_iter().filter_map(|field| settings.get(field)).flat_map(leaves);
    leaves
        .any(|(key, value)| key.concat().to_ascii_lowercase().contains("headers") && has_own_key(task, value))
}

/// Whether settings select a model provider other than the gateway.
pub(super) fn routes_elsewhere(settings: &Value, gateway: &Address) -> bool {
    leaves(settings).into_iter().any(|(key, value)| {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        match key.last().map_or("", String::as_str) {
            _ if ["", "0", "false"].contains(&text.as_str()) => false,
            "ANTHROPIC_BASE_URL" | "base_url" | "openai_base_url" | "baseURL" => !gateway.covers(&text),
            "model_provider" => {
                text != PROVIDER && settings.pointer(&format!("/model_providers/{text}/base_url")).is_none()
            }
            name => is_provider_switch(name),
        }
    })
}

/// Returns a file of this project that makes an agent send the gateway's token elsewhere. Agents run their token command
/// without the project's variables.
pub(crate) fn diverting_file(agent: Agent, gateway: &Address) -> Option<PathBuf> {
    let pointers = match agent {
        Agent::ClaudeCode => vec!["/env/ANTHROPIC_BASE_URL".to_owned()],
        _ => vec![format!("/mcp_servers/{PROVIDER}/url"), format!("/model_providers/{PROVIDER}/base_url")],
    };
    project_files(agent).into_iter().find(|file| {
        let settings = read_settings(file).unwrap_or_default();
        let mut urls = pointers.iter().filter_map(|pointer| settings.pointer(pointer)?.as_str());
        urls.any(|url| !gateway.covers(url))
            || settings.get("env").is_some_and(|env| routes_elsewhere(env, gateway))
    })
}

/// Returns the agent's files in the working directory and above it, outermost first.
pub(super) fn project_files(agent: Agent) -> Vec<PathBuf> {
    let (here, home) = (env::current_dir().unwrap_or_default(), env::home_dir());
    // The home directory has the person's own settings under the same names.
    let directories: Vec<_> =
        here.ancestors().filter(|directory| Some(*directory) != home.as_deref()).collect();
    let files = directories
        .into_iter()
        .rev()
        .flat_map(|directory| agent.project_files().iter().map(|file| directory.join(file)));
    files.filter(|file| Some(file) != agent.models_file().as_ref()).collect()
}

pub(super) fn managed_files(agent: Agent) -> Vec<PathBuf> {
    let directories = agent
        .managed_directory()
        .into_iter()
        .flat_map(|top| [top.to_owned(), top.join("managed-settings.d")]);
    let files = directories.flat_map(fs::read_dir).flatten().flatten().map(|entry| entry.path());
    let mut files: Vec<_> = files
        .filter(|file| file.extension().is_some_and(|end| end == "json" || end == "jsonc" || end == "toml"))
        .collect();
    files.sort_by_key(|file| (file.components().count(), file.clone()));
    files
}
