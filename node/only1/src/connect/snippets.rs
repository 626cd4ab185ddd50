//! Settings for a person to paste, as `only1mcp ctl connect` and the console print them. They never hold a key.

use anyhow::Context as _;
use serde_json::{Value, json};

use super::document::render;
use super::models::{Choice, Model, ModelClient};
use super::{Agent, NAME, Setup};
use crate::Address;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum McpClient {
    ClaudeCode,
    ClaudeDesktop,
    Cursor,
    Vscode,
    Codex,
    Inspector,
}

/// Where a client connects.
#[derive(Clone, Copy, Debug)]
pub struct Endpoint<'a> {
    /// A result of [`origin`].
    pub address: &'a str,
    /// Set if the person logs in. A key identifies its tenant, whose URL would offer a login if the key is wrong.
    pub login_tenant: Option<&'a str>,
    /// A virtual server, instead of all tools.
    pub server: Option<&'a str>,
}

impl Endpoint<'_> {
    /// The server's name in the client.
    pub fn name(&self) -> &str {
        self.server.unwrap_or(NAME)
    }

    pub fn url(&self) -> String {
        let tenant = self.login_tenant.map(|id| format!("/t/{id}")).unwrap_or_default();
        let server = self.server.map(|id| format!("/s/{id}")).unwrap_or_default();
        format!("{}{tenant}{server}/mcp", self.address)
    }
}

/// Parses an address without a path. The result is pasted into shells, so it contains no character that
/// closes a quoted string.
pub fn origin(text: &str) -> Result<String, String> {
    let bare = text.strip_suffix('/').unwrap_or(text);
    let address = format!("{bare}/t/any").parse::<Address>().ok().filter(|_| bare.matches('/').count() == 2);
    address
        .map(|address| address.origin().to_owned())
        .ok_or_else(|| "expected an address without a path, such as https://mcp.example.com".to_owned())
}

impl McpClient {
    pub const ALL: [Self; 6] =
        [Self::ClaudeCode, Self::ClaudeDesktop, Self::Cursor, Self::Vscode, Self::Codex, Self::Inspector];

    /// The name on the command line and in URLs.
    pub fn id(self) -> &'static str {
        match self {
            Self::ClaudeCode => "claude-code",
            Self::ClaudeDesktop => "claude-desktop",
            Self::Cursor => "cursor",
            Self::Vscode => "vscode",
            Self::Codex => "codex",
            Self::Inspector => "inspector",
        }
    }

    pub fn title(self) -> &'static str {
        match self {
            Self::ClaudeCode => "Claude Code",
            Self::ClaudeDesktop => "Claude Desktop",
            Self::Cursor => "Cursor",
            Self::Vscode => "VS Code",
            Self::Codex => "Codex",
            Self::Inspector => "MCP Inspector",
        }
    }

    pub fn parse(id: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|client| client.id() == id)
    }

    /// Says where the configuration goes, and what to do next.
    pub fn advice(self, login: bool) -> String {
        let place = match self {
            Self::ClaudeCode | Self::Inspector => "Run this command.",
            Self::ClaudeDesktop => "Add this to claude_desktop_config.json; it needs Node.js.",
            Self::Cursor => "Add this to ~/.cursor/mcp.json.",
            Self::Vscode => "Add this to .vscode/mcp.json.",
            Self::Codex => "Add this to ~/.codex/config.toml.",
        };
        let then = match (self, login) {
            (Self::ClaudeCode, true) => "Then log in with /mcp in Claude Code.",
            (Self::Codex, true) => "Then run `codex mcp login` with the server's name.",
            (_, true) => "The client opens a browser for the login.",
            (Self::ClaudeDesktop, false) => "Replace YOUR-KEY with your API key.",
            (Self::Vscode, false) => "VS Code asks for your API key once.",
            (_, false) => "Start the client with its own API key in ONLY1MCP_KEY, not an administrator's.",
        };
        format!("{place} {then}")
    }

    /// Returns the command or the part of a file that configures the client.
    pub fn block(self, endpoint: &Endpoint<'_>) -> String {
        let (name, url, login) = (endpoint.name(), endpoint.url(), endpoint.login_tenant.is_some());
        let keyed = |text| if login { "" } else { text };
        let file = match (self, login) {
            (Self::ClaudeCode, _) => {
                // In single quotes, so that Claude Code stores the variable's name.
                let key = keyed(" --header 'Authorization: Bearer ${ONLY1MCP_KEY}'");
                return format!("claude mcp add --scope user --transport http {name} '{url}'{key}");
            }
            (Self::Inspector, _) => {
                let key = keyed(" --header \"X-API-Key: $ONLY1MCP_KEY\"");
                return format!(
                    "npx @modelcontextprotocol/inspector --cli '{url}' --transport http --method tools/list{key}"
                );
            }
            (Self::Codex, _) => {
                // Without `required`, the only turn of `codex exec` can begin before the tools are listed.
                let key = keyed("\nbearer_token_env_var = \"ONLY1MCP_KEY\"\nrequired = true");
                return format!("[mcp_servers.{name}]\nurl = \"{url}\"{key}");
            }
            (Self::ClaudeDesktop, true) => {
                json!({"mcpServers": {name: {"command": "npx", "args": ["-y", "mcp-remote", url]}}})
            }
            (Self::ClaudeDesktop, false) => json!({"mcpServers": {name: {
                "command": "npx",
                "args": ["-y", "mcp-remote", url, "--header", "X-API-Key:${ONLY1MCP_KEY}"],
                "env": {"ONLY1MCP_KEY": "YOUR-KEY"},
            }}}),
            (Self::Cursor, true) => json!({"mcpServers": {name: {"url": url}}}),
            (Self::Cursor, false) => {
                json!({"mcpServers": {name: {"url": url, "headers": {"Authorization": "Bearer ${env:ONLY1MCP_KEY}"}}}})
            }
            (Self::Vscode, true) => json!({"servers": {name: {"type": "http", "url": url}}}),
            (Self::Vscode, false) => json!({
                "inputs": [{"type": "promptString", "id": "only1mcp", "description": "API key", "password": true}],
                "servers": {name: {"type": "http", "url": url, "headers": {"Authorization": "Bearer ${input:only1mcp}"}}},
            }),
        };
        format!("{file:#}")
    }
}

impl ModelClient {
    pub const ALL: [Self; 4] = [Self::ClaudeCode, Self::Codex, Self::OpenAiSdk, Self::AnthropicSdk];

    /// The name on the command line and in URLs.
    pub fn id(self) -> &'static str {
        match self {
            Self::ClaudeCode => "claude-code",
            Self::Codex => "codex",
            Self::OpenAiSdk => "openai-sdk",
            Self::AnthropicSdk => "anthropic-sdk",
        }
    }

    pub fn title(self) -> &'static str {
        match self {
            Self::ClaudeCode => "Claude Code",
            Self::Codex => "Codex",
            Self::OpenAiSdk => "OpenAI SDK",
            Self::AnthropicSdk => "Anthropic SDK",
        }
    }

    /// Whether it can call a model that serves these APIs.
    pub fn can_use(self, apis: &[String]) -> bool {
        apis.iter().any(|api| match self {
            Self::ClaudeCode | Self::AnthropicSdk => api == "messages",
            Self::Codex => api == "responses",
            Self::OpenAiSdk => api != "messages",
        })
    }

    pub fn parse(id: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|client| client.id() == id)
    }

    /// `address` is a result of [`origin`]. Anthropic's clients add `/v1` themselves.
    pub fn base_url(self, address: &str) -> String {
        match self {
            Self::ClaudeCode | Self::AnthropicSdk => address.to_owned(),
            Self::Codex | Self::OpenAiSdk => format!("{address}/v1"),
        }
    }

    /// Says where the settings go. `known`: the models that the user can call; empty if they are unknown.
    pub fn advice(self, model: Option<&str>, known: &[Model]) -> String {
        let place = match self {
            Self::ClaudeCode => "Run this in the shell that starts Claude Code.",
            Self::Codex => "Add this to ~/.codex/config.toml, directly above its first table.",
            Self::OpenAiSdk | Self::AnthropicSdk => "Run this in the shell that starts your application.",
        };
        let (choice, is_sdk) = (self.choice(known), matches!(self, Self::OpenAiSdk | Self::AnthropicSdk));
        let hidden = model.filter(|_| is_sdk).and_then(|name| {
            let own = choice.find(name).map(Model::declared).or(name.split_once("__").map(|(_, own)| own));
            own.filter(|own| *own != choice.name_for(self, name))
        });
        let warning = hidden.map(|own| {
            format!(" Clients choose features by the model's name, and may not recognize this one. If possible, use {own}.")
        });
        let warning = warning.unwrap_or_default();
        format!("{place} ONLY1MCP_KEY must hold the client's own API key, not an administrator's.{warning}")
    }

    fn choice(self, known: &[Model]) -> Choice<'_> {
        Choice::new(known, |model| model.apis.is_empty() || self.can_use(&model.apis))
    }

    /// Returns the name to send. Codex, which has no families to map, gets the person's best model by default.
    fn name(self, model: Option<&str>, known: &[Model]) -> Option<String> {
        let choice = self.choice(known);
        let best = choice.best(|_| self == Self::Codex).map(|model| model.name.as_str());
        Some(choice.name_for(self, model.or(best)?))
    }

    /// Returns Claude Code's variables for the models.
    fn variables(self, model: Option<&str>, known: &[Model]) -> Vec<(&'static str, String)> {
        let (choice, name) = (self.choice(known), self.name(model, known));
        let families = match model.map_or_else(|| choice.best(|_| true), |name| choice.find(name)) {
            Some(main) => choice.claude_variables(main),
            None => {
                let other = name.clone().filter(|name| !name.contains("claude"));
                Vec::from_iter(other.map(|name| ("ANTHROPIC_DEFAULT_HAIKU_MODEL", name)))
            }
        };
        name.map(|name| ("ANTHROPIC_MODEL", name)).into_iter().chain(families).collect()
    }

    /// Returns shell commands or a part of a file. A model's name contains no character that closes a quoted string.
    pub fn block(self, address: &str, model: Option<&str>, known: &[Model]) -> String {
        let url = self.base_url(address);
        let chosen = |before: &str, after: &str| {
            self.name(model, known).map(|name| format!("{before}{name}{after}")).unwrap_or_default()
        };
        let in_code = chosen("\n# In requests: model=\"", "\"");
        let exports = |vendor: &str| {
            format!("export {vendor}_BASE_URL='{url}'\nexport {vendor}_API_KEY=\"$ONLY1MCP_KEY\"{in_code}")
        };
        match self {
            Self::ClaudeCode => {
                let models = self.variables(model, known).into_iter();
                let models: String =
                    models.map(|(name, value)| format!("\nexport {name}='{value}'")).collect();
                format!(
                    "export ANTHROPIC_BASE_URL='{url}'\nexport ANTHROPIC_AUTH_TOKEN=\"$ONLY1MCP_KEY\"{models}"
                )
            }
            Self::Codex => format!(
                "{}model_provider = \"only1mcp\"\n\
                 # Remove the next line if you have ProviderToolUse for web search.\n\
                 web_search = \"disabled\"\n\n[model_providers.only1mcp]\nname = \"Only1MCP\"\n\
                 base_url = \"{url}\"\nenv_key = \"ONLY1MCP_KEY\"\nwire_api = \"responses\"",
                chosen("model = \"", "\"\n")
            ),
            Self::OpenAiSdk => exports("OPENAI"),
            Self::AnthropicSdk => exports("ANTHROPIC"),
        }
    }
}

const NO_TOKEN_COMMAND: &str = "--token is for claude-code and codex; other clients have --login";

impl Setup {
    /// Returns where the MCP settings with a token command go, and their text.
    pub fn tools_snippet(&self, client: McpClient) -> anyhow::Result<(&'static str, String)> {
        if client == McpClient::Codex {
            return Ok(("Add this to ~/.codex/config.toml.", toml(&self.tools(Agent::Codex))?));
        }
        anyhow::ensure!(client == McpClient::ClaudeCode, NO_TOKEN_COMMAND);
        let file: Value = serde_json::from_str(&render(".json", &self.tools(Agent::ClaudeCode))?)?;
        let name = self.server.as_deref().unwrap_or(NAME);
        let server =
            file.pointer(&format!("/mcpServers/{name}")).context("the server is missing")?.to_string();
        Ok((
            "Run this command.",
            format!("claude mcp add-json --scope user {name} '{}'", server.replace('\'', r"'\''")),
        ))
    }

    /// Like [`Setup::tools_snippet`], for models.
    pub fn models_snippet(&self, client: ModelClient) -> anyhow::Result<(&'static str, String)> {
        let (model, known) = (self.model.as_deref(), &self.models);
        match client {
            ModelClient::ClaudeCode => {
                let settings = self.claude_access(client.variables(model, known));
                Ok(("Merge this into ~/.claude/settings.json.", format!("{settings:#}")))
            }
            ModelClient::Codex => {
                let settings = self.codex(client.name(model, known).as_deref());
                Ok(("Add this to ~/.codex/config.toml, directly above its first table.", toml(&settings)?))
            }
            ModelClient::OpenAiSdk | ModelClient::AnthropicSdk => anyhow::bail!(NO_TOKEN_COMMAND),
        }
    }
}

fn toml(settings: &Value) -> anyhow::Result<String> {
    Ok(render(".toml", settings)?.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_an_origin_that_is_safe_to_paste() {
        assert_eq!(origin("https://MCP.example:443/").unwrap(), "https://mcp.example");
        assert_eq!(origin("http://[::1]:7400").unwrap(), "http://[::1]:7400");
        for bad in ["a.example", "ftp://a", "https://a/mcp", "https://me:key@a", "https://a?b", "https://a'b"]
        {
            assert!(origin(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_login_names_the_tenant_and_no_key() {
        for client in McpClient::ALL {
            for (login_tenant, url) in
                [(Some("acme"), "https://a/t/acme/s/desk/mcp"), (None, "https://a/s/desk/mcp")]
            {
                let block =
                    client.block(&Endpoint { address: "https://a", login_tenant, server: Some("desk") });
                assert!(block.contains(url), "{block}");
                assert_eq!(block.to_lowercase().contains("key"), login_tenant.is_none(), "{block}");
            }
        }
    }
}
