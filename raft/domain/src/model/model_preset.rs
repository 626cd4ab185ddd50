//! The model APIs, and the conventions of the servers that offer them.

use std::fmt;
use std::str::FromStr;

use crate::model::HeaderSecret;

/// A request format. The gateway never translates between them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ModelApi {
    Chat,
    Responses,
    Embeddings,
    /// Anthropic's messages, with token counting.
    Messages,
}

/// An operation of a provider.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ModelEndpoint {
    Chat,
    Responses,
    Embeddings,
    Messages,
    /// Only Vertex AI has a separate path for it.
    StreamedMessages,
    CountTokens,
    Models,
}

/// The type of a provider's server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum ModelPreset {
    OpenAi,
    Anthropic,
    Azure,
    /// Microsoft Foundry.
    Foundry,
    /// Amazon Bedrock's endpoint `bedrock-runtime`.
    Bedrock,
    /// Its endpoint `bedrock-mantle`, which has other model ids, prices and IAM actions.
    BedrockMantle,
    Vertex,
    Vllm,
    Ollama,
    LlamaCpp,
    #[default]
    Compatible,
}

/// The names are stored.
macro_rules! named {
    ($type:ident { $($variant:ident = $name:literal),* }) => {
        impl $type {
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$variant),*];

            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }
        }

        impl fmt::Display for $type {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.name())
            }
        }

        impl FromStr for $type {
            type Err = String;

            fn from_str(text: &str) -> Result<Self, String> {
                let found = Self::ALL.into_iter().find(|one| one.name() == text);
                found.ok_or_else(|| format!("expected one of {}", [$($name),*].join(", ")))
            }
        }
    };
}

named!(ModelApi { Chat = "chat", Responses = "responses", Embeddings = "embeddings", Messages = "messages" });
named!(ModelPreset {
    OpenAi = "openai",
    Anthropic = "anthropic",
    Azure = "azure",
    Foundry = "foundry",
    Bedrock = "bedrock",
    BedrockMantle = "bedrock-mantle",
    Vertex = "vertex",
    Vllm = "vllm",
    Ollama = "ollama",
    LlamaCpp = "llama.cpp",
    Compatible = "compatible"
});

impl From<ModelApi> for ModelEndpoint {
    fn from(api: ModelApi) -> Self {
        match api {
            ModelApi::Chat => Self::Chat,
            ModelApi::Responses => Self::Responses,
            ModelApi::Embeddings => Self::Embeddings,
            ModelApi::Messages => Self::Messages,
        }
    }
}

impl ModelEndpoint {
    pub fn is_anthropic(self) -> bool {
        matches!(self, Self::Messages | Self::StreamedMessages | Self::CountTokens)
    }

    pub(super) fn path(self) -> &'static str {
        match self {
            Self::Chat => "chat/completions",
            Self::Responses => "responses",
            Self::Embeddings => "embeddings",
            Self::Messages | Self::StreamedMessages => "messages",
            Self::CountTokens => "messages/count_tokens",
            Self::Models => "models",
        }
    }
}

impl ModelPreset {
    pub fn default_url(self) -> Option<&'static str> {
        match self {
            Self::OpenAi => Some("https://api.openai.com/v1"),
            Self::Anthropic => Some("https://api.anthropic.com"),
            Self::Vllm => Some("http://127.0.0.1:8000/v1"),
            Self::Ollama => Some("http://127.0.0.1:11434/v1"),
            Self::LlamaCpp => Some("http://127.0.0.1:8080/v1"),
            Self::Azure
            | Self::Foundry
            | Self::Bedrock
            | Self::BedrockMantle
            | Self::Vertex
            | Self::Compatible => None,
        }
    }

    pub fn default_apis(self) -> &'static [ModelApi] {
        match self {
            Self::OpenAi | Self::Azure => &[ModelApi::Chat, ModelApi::Responses, ModelApi::Embeddings],
            Self::Anthropic => &[ModelApi::Messages],
            Self::Bedrock | Self::BedrockMantle => &[ModelApi::Chat, ModelApi::Responses, ModelApi::Messages],
            Self::Vertex => &[ModelApi::Responses, ModelApi::Messages],
            Self::Foundry | Self::Vllm | Self::Ollama | Self::LlamaCpp => &ModelApi::ALL,
            Self::Compatible => &[ModelApi::Chat, ModelApi::Embeddings],
        }
    }

    /// Returns the header that carries `key`, which may be a secret reference.
    pub fn key_header(self, key: &str) -> HeaderSecret {
        let (name, scheme) = match self {
            Self::Anthropic => ("x-api-key", ""),
            Self::Azure | Self::Foundry => ("api-key", ""),
            _ => ("Authorization", "Bearer "),
        };
        HeaderSecret { name: name.to_owned(), value: format!("{scheme}{key}") }
    }

    /// Whether the service refuses requests without a key.
    pub fn needs_key(self) -> bool {
        !self.is_self_hosted() && self != Self::Compatible
    }

    /// Whether it is a cloud platform for models of several makers. These have no usable model list.
    pub fn is_cloud(self) -> bool {
        matches!(self, Self::Foundry | Self::Bedrock | Self::BedrockMantle | Self::Vertex)
    }

    /// The name of the service in AWS signatures, which is the preset's.
    pub fn aws_service(self) -> Option<&'static str> {
        matches!(self, Self::Bedrock | Self::BedrockMantle).then(|| self.name())
    }

    /// The OAuth scope of the service's tokens.
    pub fn token_scope(self) -> Option<&'static str> {
        match self {
            Self::Azure => Some("https://cognitiveservices.azure.com/.default"),
            Self::Foundry => Some("https://ai.azure.com/.default"),
            Self::Vertex => Some("https://www.googleapis.com/auth/cloud-platform"),
            _ => None,
        }
    }

    /// Whether the server streams all that it generates, and stops when the connection closes.
    pub fn is_self_hosted(self) -> bool {
        matches!(self, Self::Vllm | Self::Ollama | Self::LlamaCpp)
    }

    /// Returns the provider under which price maps list a model of a hosted service.
    pub fn price_provider(self, model: &str) -> Option<&'static str> {
        let is_of_openai = || {
            ["gpt-", "text-embedding-"].iter().any(|start| model.starts_with(start))
                && !model.starts_with("gpt-oss")
        };
        match self {
            Self::OpenAi | Self::Anthropic | Self::Azure | Self::Bedrock => Some(self.name()),
            Self::Foundry => Some(if is_of_openai() { "azure" } else { "azure_ai" }),
            Self::BedrockMantle => Some("bedrock_mantle"),
            Self::Vertex => Some("vertex_ai"),
            Self::Vllm | Self::Ollama | Self::LlamaCpp | Self::Compatible => None,
        }
    }
}
