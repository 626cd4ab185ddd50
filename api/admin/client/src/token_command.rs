//! The settings with which a coding agent gets its credential from `ctl token`, so that no key is stored.

use only1mcp_domain::ids::RecordId;
use only1mcp_proto::admin::OwnModel;
use serde_json::json;

use crate::connect::{Endpoint, McpClient};
use crate::models::ModelClient;

const COMMAND: &str = "only1mcp ctl token";
/// Has a run's credential as a header value. Codex hides all variables from its header helper, but prefers this header.
pub const RUN_AUTHORIZATION: &str = "ONLY1MCP_RUN_AUTHORIZATION";

/// Says what the person does once. `url` is the tenant's MCP address.
pub fn advice(url: &str) -> String {
    format!("only1mcp must be on the PATH. Log in with: only1mcp ctl login {url}")
}

/// Returns where the MCP settings go, and their text; `None` if the client cannot run a command.
pub fn for_tools(client: McpClient, endpoint: &Endpoint<'_>) -> Option<(&'static str, String)> {
    let (name, url, helper) = (endpoint.name(), endpoint.url(), format!("{COMMAND} --headers"));
    match client {
        McpClient::ClaudeCode => {
            let server = json!({"type": "http", "url": url, "headersHelper": helper});
            Some(("Run this command.", format!("claude mcp add-json --scope user {name} '{server}'")))
        }
        McpClient::Codex => Some((
            "Add this to ~/.codex/config.toml.",
            format!(
                "[mcp_servers.{name}]\nurl = \"{url}\"\nhttp_headers_helper = \"{helper}\"\n\
                 env_http_headers = {{ Authorization = \"{RUN_AUTHORIZATION}\" }}\nrequired = true"
            ),
        )),
        McpClient::ClaudeDesktop | McpClient::Cursor | McpClient::Vscode | McpClient::Inspector => None,
    }
}

/// Like [`for_tools`], for models. `address` includes the tenant, because a token does not identify it.
pub fn for_models(
    client: ModelClient,
    address: &str,
    model: Option<&RecordId>,
    known: &[OwnModel],
) -> Option<(&'static str, String)> {
    match client {
        ModelClient::ClaudeCode => {
            let variables = client.variables(address, model, known).into_iter();
            let env: serde_json::Map<_, _> =
                variables.map(|(name, value)| (name.to_owned(), value.into())).collect();
            Some((
                "Merge this into ~/.claude/settings.json.",
                format!("{:#}", json!({"apiKeyHelper": COMMAND, "env": env})),
            ))
        }
        ModelClient::Codex => {
            let auth = "auth = { command = \"only1mcp\", args = [\"ctl\", \"token\"], timeout_ms = 30000 }";
            let block = client.block(address, model, known).replace("env_key = \"ONLY1MCP_KEY\"", auth);
            Some(("Add this to ~/.codex/config.toml, directly above its first table.", block))
        }
        ModelClient::OpenAiSdk | ModelClient::AnthropicSdk => None,
    }
}
