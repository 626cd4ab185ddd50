//! The settings of each agent, as JSON merge patches (RFC 7386): null removes a setting that would contradict the others.

use serde_json::{Value, json};

use super::models::{Choice, Model, ModelClient, family_of};
use super::{Agent, NAME};
use crate::caller::{KEY, RUN, URL};
use crate::{text_of, value_of};

/// Has a run's credential as a header value. Codex hides all variables from its header helper, but prefers this header.
pub const RUN_AUTHORIZATION: &str = "ONLY1MCP_RUN_AUTHORIZATION";
/// With one of these, Claude Code calls a cloud instead of its base URL.
pub const CLAUDE_SWITCHES: [&str; 7] = [
    "CLAUDE_CODE_USE_ANTHROPIC_AWS",
    "CLAUDE_CODE_USE_ANTHROPIC_GOOGLE_CLOUD",
    "CLAUDE_CODE_USE_BEDROCK",
    "CLAUDE_CODE_USE_FOUNDRY",
    "CLAUDE_CODE_USE_GATEWAY_AUTH",
    "CLAUDE_CODE_USE_MANTLE",
    "CLAUDE_CODE_USE_VERTEX",
];
const HEADERS: &str = "ANTHROPIC_CUSTOM_HEADERS";
/// opencode has no setting for a token command.
pub(super) const OPENCODE_PLUGIN: &str = include_str!("opencode_plugin.mjs");

/// What the settings are made from.
#[derive(Clone, Default)]
pub struct Setup {
    /// `https://HOST/t/TENANT`.
    pub address: String,
    /// A virtual server, instead of all tools.
    pub server: Option<String>,
    /// The command that agents run, up to `token` or `mcp`.
    pub program: Vec<String>,
    /// What that command needs besides the address.
    pub flags: Vec<String>,
    pub is_for_windows: bool,
    /// The credential is in `ONLY1MCP_KEY`, and there is no login.
    pub has_key: bool,
    pub models: Vec<Model>,
    /// The model that the person asked for.
    pub model: Option<String>,
}

impl Setup {
    fn command(&self, name: &str, more: &[&str]) -> Vec<String> {
        let url = if name == "mcp" { self.tools_address() } else { self.address.clone() };
        let own = [&[name, "--url", &url], more].concat().into_iter().map(str::to_owned);
        self.program.iter().cloned().chain(own).chain(self.flags.iter().cloned()).collect()
    }

    fn tools_address(&self) -> String {
        self.server.iter().fold(self.address.clone(), |address, id| format!("{address}/s/{id}"))
    }

    /// Returns the token command for a shell. On Windows, the line suits both `cmd` and Git Bash.
    fn token_line(&self, more: &[&str]) -> String {
        let quote = |word: &String| match self.is_for_windows {
            true if word.contains(['/', '\\']) => format!("\"{}\"", word.replace('\\', "/")),
            true => word.clone(),
            false => shlex::try_quote(word).unwrap_or_default().into_owned(),
        };
        self.command("token", more).iter().map(quote).collect::<Vec<_>>().join(" ")
    }

    pub(super) fn tools(&self, agent: Agent) -> Value {
        let name = self.server.as_deref().unwrap_or(NAME);
        let (url, helper) = (format!("{}/mcp", self.tools_address()), self.token_line(&["--headers"]));
        let relay = self.command("mcp", &[]);
        let (command, args) = relay.split_first().unzip();
        match agent {
            Agent::ClaudeCode => json!({"mcpServers": {name: {
                "type": "http", "url": url, "headersHelper": helper,
                "headers": {"Authorization": null, "X-API-Key": null}, "command": null, "args": null,
            }}}),
            // Without `required`, the only turn of `codex exec` can begin before the tools are listed.
            Agent::Codex => json!({"mcp_servers": {name: {
                "url": url,
                "http_headers_helper": (!self.has_key).then_some(helper),
                "env_http_headers": {"Authorization": (!self.has_key).then_some(RUN_AUTHORIZATION)},
                "bearer_token_env_var": self.has_key.then_some(KEY),
                "required": true,
                "http_headers": {"Authorization": null}, "command": null, "args": null, "env": null,
            }}}),
            Agent::Opencode => json!({"mcp": {name: {
                "type": "local", "command": relay, "url": null, "headers": null, "oauth": null,
            }}}),
            // It withholds variables that look like secrets, unless they are named.
            Agent::Gemini => json!({"mcpServers": {name: {
                "command": command, "args": args,
                "env": Value::from_iter([KEY, RUN, URL].map(|name| (name, format!("${{{name}:-}}")))),
                "type": null, "url": null, "httpUrl": null, "headers": null,
            }}}),
            Agent::Cursor | Agent::Vscode => {
                let list = if agent == Agent::Cursor { "mcpServers" } else { "servers" };
                json!({list: {name: {"type": "stdio", "command": command, "args": args, "url": null, "headers": null}}})
            }
        }
    }

    /// `None` if the person has no model for the agent. The model in its `current` settings stays, if they may use it.
    pub(super) fn models(&self, agent: Agent, current: &Value) -> Option<Value> {
        let apis: &[&str] = match agent {
            Agent::ClaudeCode => &["messages"],
            Agent::Codex => &["responses"],
            Agent::Opencode => &["messages", "responses", "chat"],
            Agent::Gemini | Agent::Cursor | Agent::Vscode => &[],
        };
        let choice = Choice::new(&self.models, |model| apis.iter().any(|api| model.serves(api)));
        let own = text_of(current, "model").map(|name| match agent {
            Agent::Opencode => name.split_once('/').map_or(name, |(_, name)| name),
            _ => name.trim_end_matches("[1m]").trim_end_matches("plan"),
        });
        let named =
            self.model.as_deref().into_iter().chain(own).find_map(|name| Some((name, choice.find(name)?)));
        let main = named.map(|(_, model)| model).or_else(|| choice.best(|_| true))?;
        let name = named.map_or(main.name.as_str(), |(name, _)| name);
        Some(match agent {
            Agent::ClaudeCode => self.claude_code(&choice, main, named.map(|(name, _)| name), current),
            Agent::Codex => {
                let name = choice.name_for(
                    ModelClient::Codex,
                    if family_of(name) == Some(name) { &main.name } else { name },
                );
                let mut settings = self.codex(Some(&name));
                let window = main.context_tokens_max.filter(|_| !main.declared().starts_with("gpt-"));
                extend(&mut settings, window.map(|tokens| ("model_context_window", tokens.into())));
                settings
            }
            _ => self.opencode(&choice, main, current),
        })
    }

    /// An empty variable overrides the shell's, and counts as unset.
    pub(super) fn claude_access(&self, variables: Vec<(&str, String)>) -> Value {
        let others = ["ANTHROPIC_API_KEY", "ANTHROPIC_AUTH_TOKEN"].into_iter().chain(CLAUDE_SWITCHES);
        let base = [("ANTHROPIC_BASE_URL", self.address.clone())];
        let env = base.into_iter().chain(variables).chain(others.map(|name| (name, String::new())));
        json!({"apiKeyHelper": self.token_line(&["--sent-to", "ANTHROPIC_BASE_URL"]), "env": Value::from_iter(env)})
    }

    fn claude_code(&self, choice: &Choice<'_>, main: &Model, named: Option<&str>, current: &Value) -> Value {
        let mut variables = choice.claude_variables(main);
        for variable in ["ANTHROPIC_MODEL", "ANTHROPIC_SMALL_FAST_MODEL", "CLAUDE_CODE_SUBAGENT_MODEL"] {
            let own = current.get("env").and_then(|env| text_of(env, variable)).map(str::to_owned);
            let is_replaced = variable == "ANTHROPIC_MODEL" && self.model.is_some();
            let is_usable =
                |name: &str| name == "inherit" || choice.find(name.trim_end_matches("[1m]")).is_some();
            if own.or_else(|| value_of(variable)).is_some_and(|name| is_replaced || !is_usable(&name)) {
                variables.push((variable, String::new()));
            }
        }
        let headers = current.get("env").and_then(|env| text_of(env, HEADERS)).map(str::to_owned);
        let headers = headers.or_else(|| value_of(HEADERS)).map(|text| text.to_lowercase());
        // They would replace the token, or hand the gateway another proxy's key.
        if headers
            .is_some_and(|text| text.is_empty() || text.contains("authorization") || text.contains("-key"))
        {
            variables.push((HEADERS, String::new()));
        }
        let mut settings = self.claude_access(variables);
        // It has a cloud's own ids for models.
        extend(&mut settings, [("modelOverrides", Value::Null)]);
        let (own, family) = (text_of(current, "model"), family_of(main.declared()));
        let model = match named {
            Some(name) if main.target.is_some() && Some(name) != family || name.contains("__") => {
                Some(choice.name_for(ModelClient::ClaudeCode, name))
            }
            Some(name) => Some(own.filter(|_| self.model.as_deref() != named).unwrap_or(name).to_owned()),
            // Its own default is Opus, with Opus's context size whichever model stands in for it.
            None if own.is_none() && family == Some("opus") => None,
            None => Some(
                family.map_or_else(|| choice.name_for(ModelClient::ClaudeCode, &main.name), str::to_owned),
            ),
        };
        extend(&mut settings, model.map(|model| ("model", model.into())));
        // With these rows, `--model ALIAS` has the features of the alias's model.
        let aliases =
            choice.for_agents().filter(|one| one.target.is_some() && one.declared().contains("claude"));
        let aliases =
            aliases.filter(|one| one.name != one.declared() && family_of(&one.name) != Some(&one.name));
        let rows: Vec<_> =
            aliases.map(|one| json!({"model": one.name, "behavesAs": one.declared()})).collect();
        if !rows.is_empty() {
            let own = current.pointer("/modelPicker/options").and_then(Value::as_array).into_iter().flatten();
            let own = own.filter(|own| rows.iter().all(|row| row.get("model") != own.get("model")));
            let options: Vec<_> = own.chain(&rows).collect();
            extend(&mut settings, [("modelPicker", json!({"options": options}))]);
        }
        settings
    }

    /// Web search is on by default, and needs a permission that few have.
    pub(super) fn codex(&self, model: Option<&str>) -> Value {
        let token = self.command("token", &[]);
        let (command, args) = token.split_first().unzip();
        json!({
            "model": model, "model_provider": NAME, "profile": null, "web_search": "disabled",
            "model_providers": {NAME: {
                "name": "Only1MCP", "base_url": format!("{}/v1", self.address), "wire_api": "responses",
                "auth": {"command": command, "args": args, "timeout_ms": 30_000},
                "env_key": null, "experimental_bearer_token": null, "requires_openai_auth": null,
            }},
        })
    }

    fn opencode(&self, choice: &Choice<'_>, main: &Model, current: &Value) -> Value {
        let describe = |model: &Model| {
            let (name, version) = (model.declared(), model.version());
            let (is_claude, is_gpt) = (name.contains("claude"), name.starts_with("gpt-"));
            let package = if model.serves("messages") && (is_claude || !model.serves("chat")) {
                "@ai-sdk/anthropic"
            } else if model.serves("responses") && (is_gpt || !model.serves("chat")) {
                "@ai-sdk/openai"
            } else {
                "@ai-sdk/openai-compatible"
            };
            let id = choice.name_for(ModelClient::ClaudeCode, &model.name);
            let mut entry = json!({"id": id, "provider": {"npm": package}});
            // opencode has no catalog for a provider of one's own.
            if is_claude && version >= vec![4] || is_gpt && version >= vec![5] {
                let modalities = json!({"input": ["text", "image", "pdf"], "output": ["text"]});
                extend(
                    &mut entry,
                    [("reasoning", true.into()), ("attachment", true.into()), ("modalities", modalities)],
                );
            }
            let limit = model.context_tokens_max.zip(model.output_tokens_max);
            extend(
                &mut entry,
                limit.map(|(context, output)| ("limit", json!({"context": context, "output": output}))),
            );
            (model.name.clone(), entry)
        };
        let small = ["haiku", "-mini"].iter().find_map(|family| choice.beside(main, family)).unwrap_or(main);
        let mut settings = json!({
            "model": format!("{NAME}/{}", main.name), "small_model": format!("{NAME}/{}", small.name),
            "provider": {NAME: {
                "name": "Only1MCP",
                "options": {
                    "baseURL": format!("{}/v1", self.address),
                    "apiKey": "from-token-command",
                    "tokenCommand": self.command("token", &[]),
                },
                "models": choice.for_agents().map(describe).collect::<Value>(),
            }},
        });
        // Each of its agents, modes and commands can have a model of its own.
        for list in ["agent", "mode", "command"] {
            let entries = current.get(list).and_then(Value::as_object).into_iter().flatten();
            let mapped = entries.filter_map(|(name, entry)| {
                let model = choice.find(text_of(entry, "model")?.split_once('/')?.1).unwrap_or(main);
                Some((name.clone(), json!({"model": format!("{NAME}/{}", model.name)})))
            });
            let mapped: serde_json::Map<_, _> = mapped.collect();
            extend(&mut settings, (!mapped.is_empty()).then(|| (list, mapped.into())));
        }
        settings
    }
}

pub(super) fn extend<N: Into<String>>(settings: &mut Value, more: impl IntoIterator<Item = (N, Value)>) {
    if let Some(fields) = settings.as_object_mut() {
        fields.extend(more.into_iter().map(|(name, value)| (name.into(), value)));
    }
}
