//! The configuration of an MCP client. It says where the client finds its key, and never holds one.

use serde_json::json;
use url::Url;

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
        self.server.unwrap_or("only1mcp")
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
    let url = Url::parse(text).ok().filter(|url| ["http", "https"].contains(&url.scheme()));
    let bare = url.and_then(|url| {
        Some(url.origin().ascii_serialization()).filter(|bare| url.as_str() == format!("{bare}/"))
    });
    bare.filter(|bare| bare.chars().all(|one| one.is_ascii_alphanumeric() || ":/._-[]".contains(one)))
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
