//! What a request to a model may use, and the limits with which it is sent.

use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::model::Measure;
use only1mcp_domain::price::ServiceMode;
use only1mcp_domain::time::TimestampMs;

/// The bounds that a request states. Admission combines them with those of the model.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ModelDemand {
    /// An upper bound of the tokens in its body.
    pub input_tokens_max: u64,
    pub input_tokens_estimate: u64,
    /// Whether the provider adds input of unknown size before the first iteration, such as a document.
    pub provider_adds_input: bool,
    /// Units: tokens for each choice.
    pub output_limit: Option<u64>,
    /// The lowest output limit with which the request is valid.
    pub output_limit_min: u64,
    /// The number of answers; 0 for embeddings.
    pub choices: u64,
    /// `None` if the request allows any number.
    pub searches: Option<u64>,
    /// The memory of a container that it may start.
    pub container_gb: u64,
    pub cache_write: bool,
    pub cache_write_1h: bool,
    /// As requested.
    pub service: ServiceMode,
    /// The types of the tools that the provider would run.
    pub provider_tools: Vec<String>,
    /// Whether it runs no model, as when tokens are counted. It still counts as a request.
    pub is_free: bool,
    pub tool_loop: Option<ToolLoop>,
    /// Whether the provider may summarize the context before an iteration.
    pub compacts: bool,
    /// The field that turns on a mode whose usage has no bound.
    pub unbounded_mode: Option<&'static str>,
    /// The fields that the gateway does not know, which may explain an overrun.
    pub unknown_fields: Vec<String>,
}

/// How often the provider may run the model again, with the results of its own tools.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ToolLoop {
    /// The number of limits on tool calls that the request can state.
    pub limits: u64,
    /// The highest of them; `None` if one is not set.
    pub calls: Option<u64>,
    /// The iterations that those limits do not prevent.
    pub extra_iterations: u64,
    /// The provider's own limit.
    pub iterations_max: Option<u64>,
    /// What one call can add to the context; `None` if it can fill the window.
    pub result_tokens_max: Option<u64>,
}

/// The limits that the provider must receive for a hold to be sufficient. `None` leaves the request unchanged.
/// INVARIANT: P1
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct HeldLimits {
    /// Units: tokens for each choice.
    pub output: Option<u64>,
    /// Whether `output` is less than the request would get without a hard limit.
    pub is_lowered: bool,
    /// For each limit on the provider's tools, if that is less than the request allows.
    pub tool_calls: Option<u64>,
}

/// What was left of a limit when a request was admitted, apart from the holds of running calls.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Remainder {
    pub limit: LimitId,
    pub measure: Measure,
    pub left: i128,
    /// The end of its period.
    pub end: TimestampMs,
}
