//! The settings that send a client's model calls through the gateway. They never hold a key.

use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::ModelApi;
use only1mcp_proto::admin::OwnModel;

use super::names::Chosen;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ModelClient {
    ClaudeCode,
    Codex,
    OpenAiSdk,
    AnthropicSdk,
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
        apis.iter().filter_map(|api| api.parse::<ModelApi>().ok()).any(|api| match self {
            Self::ClaudeCode | Self::AnthropicSdk => api == ModelApi::Messages,
            Self::Codex => api == ModelApi::Responses,
            Self::OpenAiSdk => api != ModelApi::Messages,
        })
    }

    pub fn parse(id: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|client| client.id() == id)
    }

    /// `address` is a result of [`crate::connect::origin`]. Anthropic's clients add `/v1` themselves.
    pub fn base_url(self, address: &str) -> String {
        match self {
            Self::ClaudeCode | Self::AnthropicSdk => address.to_owned(),
            Self::Codex | Self::OpenAiSdk => format!("{address}/v1"),
        }
    }

    /// Says where the settings go. `known`: the models that the user can call; empty if they are unknown.
    pub fn advice(self, model: Option<&RecordId>, known: &[OwnModel]) -> String {
        let place = match self {
            Self::ClaudeCode => "Run this in the shell that starts Claude Code.",
            Self::Codex => "Add this to ~/.codex/config.toml, directly above its first table.",
            Self::OpenAiSdk | Self::AnthropicSdk => "Run this in the shell that starts your application.",
        };
        let hidden = model.and_then(|model| Chosen { name: model.as_str(), known }.hidden_from(self));
        let warning = hidden.map(|own| {
            format!(" Clients choose features by the model's name, and may not recognize this one. If possible, use {own}.")
        });
        let warning = warning.unwrap_or_default();
        format!("{place} ONLY1MCP_KEY must hold the client's own API key, not an administrator's.{warning}")
    }

    /// Returns Claude Code's variables for the address and the models.
    pub(crate) fn variables(
        self,
        address: &str,
        model: Option<&RecordId>,
        known: &[OwnModel],
    ) -> Vec<(&'static str, String)> {
        let model = model.map(|model| Chosen { name: model.as_str(), known });
        let background = model.and_then(Chosen::background).filter(|name| RecordId::new(*name).is_ok());
        let chosen = [
            ("ANTHROPIC_MODEL", model),
            ("ANTHROPIC_DEFAULT_HAIKU_MODEL", background.map(|name| Chosen { name, known })),
        ];
        let chosen =
            chosen.into_iter().filter_map(|(name, model)| Some((name, model?.name_for(self).to_string())));
        [("ANTHROPIC_BASE_URL", self.base_url(address))].into_iter().chain(chosen).collect()
    }

    /// Returns shell commands or a part of a file. An id contains no character that closes a quoted string.
    pub fn block(self, address: &str, model: Option<&RecordId>, known: &[OwnModel]) -> String {
        let url = self.base_url(address);
        let variables = self.variables(address, model, known);
        let model = model.map(|model| Chosen { name: model.as_str(), known });
        let chosen = |before: &str, after: &str| {
            model.map(|model| format!("{before}{}{after}", model.name_for(self))).unwrap_or_default()
        };
        let in_code = chosen("\n# In requests: model=\"", "\"");
        let exports = |vendor: &str| {
            format!("export {vendor}_BASE_URL='{url}'\nexport {vendor}_API_KEY=\"$ONLY1MCP_KEY\"{in_code}")
        };
        match self {
            Self::ClaudeCode => {
                let mut lines: Vec<_> =
                    variables.iter().map(|(name, value)| format!("export {name}='{value}'")).collect();
                lines.insert(1, "export ANTHROPIC_AUTH_TOKEN=\"$ONLY1MCP_KEY\"".to_owned());
                lines.join("\n")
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
