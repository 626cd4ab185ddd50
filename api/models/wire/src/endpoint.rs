//! The endpoints that take a model request.

/// The vendor whose conventions an endpoint follows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Dialect {
    OpenAi,
    Anthropic,
}

/// An endpoint that takes a model request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Endpoint {
    Chat,
    Responses,
    Embeddings,
    Messages,
    CountTokens,
    /// Counts the input of a request of the Responses API.
    InputTokens,
}

impl Endpoint {
    pub const ALL: [Self; 6] =
        [Self::Chat, Self::Responses, Self::Embeddings, Self::Messages, Self::CountTokens, Self::InputTokens];

    /// Finds the endpoint with exactly this path below `/v1`.
    pub fn from_path(path: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|endpoint| endpoint.path() == path)
    }

    /// The path below `/v1`.
    pub fn path(self) -> &'static str {
        match self {
            Self::Chat => "/chat/completions",
            Self::Responses => "/responses",
            Self::Embeddings => "/embeddings",
            Self::Messages => "/messages",
            Self::CountTokens => "/messages/count_tokens",
            Self::InputTokens => "/responses/input_tokens",
        }
    }

    pub fn dialect(self) -> Dialect {
        match self {
            Self::Chat | Self::Responses | Self::Embeddings | Self::InputTokens => Dialect::OpenAi,
            Self::Messages | Self::CountTokens => Dialect::Anthropic,
        }
    }

    /// Whether the endpoint produces output tokens.
    pub fn generates(self) -> bool {
        !self.limit_fields().is_empty()
    }

    /// Whether it only counts tokens, which is free.
    pub fn counts(self) -> bool {
        matches!(self, Self::CountTokens | Self::InputTokens)
    }

    /// Whether a request can refer to stored responses and their items.
    pub fn has_stored_input(self) -> bool {
        matches!(self, Self::Responses | Self::InputTokens)
    }

    /// The fields that limit output, the preferred one first.
    pub(crate) fn limit_fields(self) -> &'static [&'static str] {
        match self {
            Self::Chat => &["max_completion_tokens", "max_tokens"],
            Self::Responses => &["max_output_tokens"],
            Self::Messages => &["max_tokens"],
            Self::Embeddings | Self::CountTokens | Self::InputTokens => &[],
        }
    }

    /// The field with the messages from which it generates an answer.
    pub(crate) fn conversation_field(self) -> Option<&'static str> {
        self.generates().then_some(if self == Self::Responses { "input" } else { "messages" })
    }
}
