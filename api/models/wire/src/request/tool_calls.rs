//! What bounds the loop in which a provider runs its own tools, and then the model again.

use super::fields::{COUNT_MAX, Fields};
use super::input::Input;
use super::rewrite::Slot;
use super::tools::{WEB_FETCH, WEB_SEARCH};
use super::{RequestError, Searches};
use crate::Endpoint;

/// Anthropic then stops with `pause_turn`. It is also assumed for the tools of a chat completion.
const ITERATIONS_MAX: u64 = 10;
/// The allowance for the results of one search.
const SEARCH_RESULT_TOKENS_MAX: u64 = 128_000;

/// The bounds of a request's tool loop. Iterations are those after the first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ToolCalls {
    /// The number of limits that a rewrite can set.
    pub limits: u64,
    /// The highest of them; `None` if one is not set.
    pub calls: Option<u64>,
    /// The iterations that those limits do not prevent.
    pub extra_iterations: u64,
    pub iterations_max: Option<u64>,
    /// `None` if one result can fill the context window.
    pub result_tokens_max: Option<u64>,
}

/// `max_tool_calls`, or a tool's `max_uses`.
#[derive(Clone)]
pub struct CallLimit {
    pub stated: Option<u64>,
    pub slot: Slot,
    pub limits_searches: bool,
}

impl CallLimit {
    pub fn read(
        fields: &Fields<'_>,
        name: &'static str,
        limits_searches: bool,
    ) -> Result<Self, RequestError> {
        Ok(Self { stated: fields.count(name, 1..=COUNT_MAX)?, slot: fields.slot(name), limits_searches })
    }
}

impl Input {
    /// Call it after all tools have been read.
    pub fn tool_calls(&mut self, request: &Fields<'_>) -> Result<Option<ToolCalls>, RequestError> {
        if self.provider_tools.is_empty() || !self.endpoint.generates() {
            return Ok(None);
        }
        if self.endpoint == Endpoint::Responses {
            self.call_limits.push(CallLimit::read(request, "max_tool_calls", true)?);
        }
        let has_only = |kinds: &[&str]| self.provider_tools.iter().all(|tool| kinds.contains(&tool.as_str()));
        let is_limited = !self.call_limits.is_empty();
        let extra_iterations = match self.endpoint {
            Endpoint::Responses => 0,
            // It searches once, before the model runs.
            Endpoint::Chat if has_only(&[WEB_SEARCH]) => 0,
            // A call beyond `max_uses` gets an error, which the model reads.
            _ if is_limited && has_only(&[WEB_SEARCH, WEB_FETCH]) && !self.filters_results => 1,
            _ => ITERATIONS_MAX,
        };
        Ok(Some(ToolCalls {
            limits: self.call_limits.len() as u64,
            calls: self.call_limits.iter().try_fold(0_u64, |most, limit| Some(most.max(limit.stated?))),
            extra_iterations,
            iterations_max: (self.endpoint != Endpoint::Responses).then_some(ITERATIONS_MAX),
            result_tokens_max: (is_limited && has_only(&[WEB_SEARCH])).then_some(SEARCH_RESULT_TOKENS_MAX),
        }))
    }

    /// Call it after [`Self::tool_calls`].
    pub fn searches(&self) -> Searches {
        if !self.provider_tools.contains(WEB_SEARCH) || !self.endpoint.generates() {
            return Searches::None;
        }
        let limit = self.call_limits.iter().find(|limit| limit.limits_searches);
        limit.map_or(Some(1), |limit| limit.stated).map_or(Searches::Unlimited, Searches::AtMost)
    }
}
