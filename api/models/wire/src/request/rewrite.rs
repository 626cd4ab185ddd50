//! Writes the gateway's decisions into a request.

use std::ops::Range;

use bytes::Bytes;

use super::ModelRequest;
use super::tool_calls::CallLimit;
use crate::Dialect;
use crate::json::{Value, quoted};
use crate::splice::{Edit, splice};

/// The values that the provider gets. `None` keeps what the caller sent.
#[derive(Clone, Copy, Debug, Default)]
pub struct Rewrite<'a> {
    pub model: &'a str,
    pub output_limit: Option<u64>,
    /// Lowers each limit on the calls of the provider's tools.
    pub tool_call_limit: Option<u64>,
    pub previous_response_id: Option<&'a str>,
    /// Always writes a chat limit as `max_tokens`, because some servers ignore `max_completion_tokens`.
    pub legacy_max_tokens: bool,
    /// For Vertex AI, the version of Anthropic's API. It takes that in the body, and a message's model in the URL.
    pub vertex_version: Option<&'a str>,
}

/// Where a field's value is written.
#[derive(Clone)]
pub enum Slot {
    Replace(Range<usize>),
    Append { name: &'static str, at: usize, is_first: bool },
}

impl Slot {
    fn set(&self, json: impl std::fmt::Display) -> Edit {
        match self {
            Self::Replace(range) => (range.clone(), json.to_string()),
            Self::Append { name, at, is_first } => {
                (*at..*at, format!("{}\"{name}\":{json}", if *is_first { "" } else { "," }))
            }
        }
    }
}

/// The slots of one request.
#[derive(Clone)]
pub struct Slots {
    pub model: Slot,
    pub sent_limits: Vec<Slot>,
    pub preferred_limit: Option<Slot>,
    /// `max_tokens` of a chat request that did not set it.
    pub legacy_limit: Option<Slot>,
    pub thinking_budget: Option<Slot>,
    pub call_limits: Vec<CallLimit>,
    pub previous_response_id: Slot,
    pub item_ids: Vec<Edit>,
    pub usage: Option<(Slot, &'static str)>,
}

impl ModelRequest {
    /// Returns the pieces of the provider's body, which share the caller's bytes. A chat stream always asks for usage.
    pub fn rewrite(&self, rewrite: &Rewrite<'_>) -> Vec<Bytes> {
        let slots = &self.slots;
        let model = quoted(rewrite.model);
        let version = rewrite.vertex_version.filter(|_| self.endpoint.dialect() == Dialect::Anthropic);
        let mut edits = vec![
            version.map_or_else(|| slots.model.set(&model), |version| self.vertex_edit(&model, version)),
        ];
        if let Some(limit) = rewrite.output_limit.or(self.output_limit) {
            let legacy = slots.legacy_limit.as_ref().filter(|_| rewrite.legacy_max_tokens);
            let added = legacy.or(slots.preferred_limit.as_ref().filter(|_| slots.sent_limits.is_empty()));
            edits.extend(slots.sent_limits.iter().chain(added).map(|slot| slot.set(limit)));
            // Anthropic refuses a thinking budget that is not below the limit.
            if Some(limit) != self.output_limit && self.thinking_budget.is_some_and(|budget| budget >= limit)
            {
                edits.extend(slots.thinking_budget.iter().map(|slot| slot.set(limit.saturating_sub(1))));
            }
        }
        if let Some(most) = rewrite.tool_call_limit {
            let higher =
                slots.call_limits.iter().filter(|limit| limit.stated.is_none_or(|calls| calls > most));
            edits.extend(higher.map(|limit| limit.slot.set(most)));
        }
        edits.extend(rewrite.previous_response_id.map(|id| slots.previous_response_id.set(quoted(id))));
        edits.extend(slots.item_ids.iter().cloned());
        edits.extend(slots.usage.iter().map(|(slot, json)| slot.set(json)));
        splice(&self.body, edits)
    }

    /// Replaces the member `model`.
    fn vertex_edit(&self, model: &str, version: &str) -> Edit {
        let members: Vec<_> = Value::root(&self.body).members().collect();
        let has_version = members.iter().any(|(key, _)| key.is("anthropic_version"));
        let version = (!has_version).then(|| format!(r#""anthropic_version":{}"#, quoted(version)));
        let model = self.endpoint.counts().then(|| format!(r#""model":{model}"#));
        let text = Vec::from_iter(model.into_iter().chain(version)).join(",");
        let position = members.iter().position(|(key, _)| key.is("model")).unwrap_or_default();
        let start = |at: usize| members.get(at).map(|(key, _)| key.span().start);
        let end = |at: usize| members.get(at).map(|(_, value)| value.span().end);
        // Without a replacement, one of the commas beside it goes too.
        let (start, end) = match position.checked_sub(1) {
            _ if !text.is_empty() => (start(position), end(position)),
            Some(before) => (end(before), end(position)),
            None => (start(position), start(position + 1)),
        };
        (start.unwrap_or_default()..end.unwrap_or_default(), text)
    }
}
