//! Errors, with messages that are actionable for an operator or a model.

/// Why a document yields no tools.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DocumentError {
    #[error("the OpenAPI document has more than {0}: remove the operations that are not needed")]
    TooLarge(&'static str),
    #[error("the OpenAPI document cannot be read ({0}): give it as valid JSON or YAML")]
    Unreadable(String),
    #[error("the document does not say `openapi: 3.0`, `3.1`, `3.2` or `swagger: 2.0`: give one that does")]
    Version,
}

/// Why no request can be built for a call.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    #[error("there is no such tool: list the tools again")]
    UnknownTool,
    #[error("give the arguments as a JSON object")]
    NotAnObject,
    #[error("the argument `{0}` is required: add it")]
    Missing(String),
    #[error("the tool has no argument `{0}`: use those of its input schema")]
    UnknownArgument(String),
    #[error("the argument `{name}` cannot be sent: {advice}")]
    Argument { name: String, advice: &'static str },
    #[error("the arguments lead to the path of another operation: call its tool, or give other values")]
    OtherPath,
    #[error("this operation is served at {0}: ask an operator to add the API with that URL too")]
    OtherServer(String),
    #[error("the arguments make the URL too long: shorten them")]
    TooLong,
    #[error("the upstream's URL cannot be used: set one that begins with http:// or https:// and a host")]
    BaseUrl,
}

/// Why one operation or value is refused.
pub(crate) type Reason = &'static str;
