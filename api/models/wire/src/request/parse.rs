//! Reads the top level of a request.

use bytes::Bytes;

use super::fields::{COUNT_MAX, Fields};
use super::input::Input;
use super::rewrite::{Slot, Slots};
use super::{ModelRequest, RequestError, refused};
use crate::json::{Cursor, Malformed};
use crate::{Endpoint, Tier};

const DEPTH_MAX: usize = 128;
const MODEL_BYTES_MAX: usize = 256;
const RESPONSE_ID_BYTES_MAX: usize = 2_048;
const CHOICES_MAX: u64 = 128;

const CONTENT: &[&str] = &["messages", "input", "system", "instructions", "context_management"];
const LIMITS: &[&str] = &["max_tokens", "max_completion_tokens", "max_output_tokens"];
const SETTINGS: &[&str] = &[
    "model",
    "stream",
    "stream_options",
    "n",
    "thinking",
    "tools",
    "tool_choice",
    "functions",
    "mcp_servers",
    "web_search_options",
    "max_tool_calls",
    "previous_response_id",
    "store",
    "container",
    "modalities",
    "cache_control",
    "prompt_cache_options",
    "compaction",
];
const KNOWN: &[&[&str]] = &[
    SETTINGS,
    CONTENT,
    LIMITS,
    &Tier::FIELDS,
    refused::OVERRIDES,
    refused::UNMETERED,
    refused::STORED,
    refused::MODES,
];

impl ModelRequest {
    /// Reads a request in one pass. Fields that no decision depends on are only checked to be JSON.
    pub fn parse(endpoint: Endpoint, body: Bytes) -> Result<Self, RequestError> {
        std::str::from_utf8(&body).map_err(|error| Malformed(error.valid_up_to()))?;
        let (mut cursor, mut input) = (Cursor::new(&body, DEPTH_MAX), Input::new(endpoint));
        let mut unknown_fields = Vec::new();
        let member = |cursor: &mut Cursor<'_>, name| match name {
            "tools" | "functions" => input.tools(cursor),
            "context_management" => input.context_settings(cursor),
            _ if endpoint.conversation_field() == Some(name) && cursor.peek() == Some(b'[') => {
                input.conversation(cursor, name == "input")
            }
            _ if CONTENT.contains(&name) => input.content(cursor, name == "input"),
            _ => Ok(cursor.skip()?),
        };
        let fields = Fields::read_all(&mut cursor, KNOWN, member, |key| {
            refused::note_unknown(&mut unknown_fields, key)
        })?;
        cursor.finish()?;
        let model =
            fields.text("model", MODEL_BYTES_MAX)?.ok_or_else(|| RequestError::expected("model", "set"))?;
        refused::check(&fields)?;
        input.items.request_container(&fields)?;
        input.cache_options(&fields)?;
        input.implied_tools(&fields)?;
        input.size.compacts |= fields.any_set(&["compaction"]).is_some();

        let stream = fields.flag("stream")?;
        if stream && !endpoint.generates() {
            return Err(RequestError::expected("stream", "false at this endpoint"));
        }
        let choices = fields.count("n", 1..=CHOICES_MAX)?.unwrap_or(1);
        if choices > 1 && endpoint != Endpoint::Chat {
            return Err(RequestError::overriding("n"));
        }
        let previous_response_id = fields.text("previous_response_id", RESPONSE_ID_BYTES_MAX)?;
        if previous_response_id.is_some() && !endpoint.has_stored_input() {
            return Err(RequestError::stored("previous_response_id"));
        }
        if matches!(endpoint, Endpoint::Chat | Endpoint::Embeddings)
            && input.items.ids.iter().any(|id| id.is_reference)
        {
            return Err(RequestError::stored("id"));
        }
        let (thinking_budget, thinking_slot) = thinking_budget(&fields)?.unzip();
        let tool_calls = input.tool_calls(&fields)?;
        let stores = match endpoint {
            Endpoint::Responses => fields.get("store").is_none_or(|store| store.raw() != b"false"),
            Endpoint::Messages => tool_calls.is_some(),
            Endpoint::Chat | Endpoint::Embeddings | Endpoint::CountTokens | Endpoint::InputTokens => false,
        };
        let searches = input.searches();
        let sent_limits = endpoint.limit_fields().iter().filter(|name| fields.get(name).is_some());
        let slots = Slots {
            model: fields.slot("model"),
            sent_limits: sent_limits.map(|name| fields.slot(name)).collect(),
            preferred_limit: endpoint.limit_fields().first().map(|name| fields.slot(name)),
            legacy_limit: (endpoint == Endpoint::Chat && fields.get("max_tokens").is_none())
                .then(|| fields.slot("max_tokens")),
            thinking_budget: thinking_slot,
            call_limits: input.call_limits,
            previous_response_id: fields.slot("previous_response_id"),
            item_ids: input.items.untagged,
            usage: if stream && endpoint == Endpoint::Chat { usage_option(&fields)? } else { None },
        };
        Ok(Self {
            endpoint,
            model,
            stream,
            wants_usage: slots.usage.is_none(),
            output_limit: output_limit(endpoint, &fields)?,
            choices,
            thinking_budget,
            tier: tier(&fields)?,
            cache_write: input.cache_write,
            provider_tools: input.provider_tools.into_iter().collect(),
            searches,
            container_gb: input.container_gb,
            tool_calls,
            previous_response_id,
            item_ids: input.items.ids,
            stores,
            unbounded_mode: refused::unbounded_mode(&fields)?,
            unknown_fields,
            body: body.clone(),
            turns: input.turns,
            counted: None,
            size: input.size,
            slots: Box::new(slots),
        })
    }
}

fn output_limit(endpoint: Endpoint, fields: &Fields<'_>) -> Result<Option<u64>, RequestError> {
    if !endpoint.generates() {
        return Ok(None);
    }
    let mut limit = None;
    // Anthropic takes 0 as a request to fill the prompt cache.
    let least = u64::from(endpoint != Endpoint::Messages);
    for name in LIMITS {
        let Some(count) = fields.count(name, least..=COUNT_MAX)? else { continue };
        if !endpoint.limit_fields().contains(name) {
            return Err(RequestError::overriding(name));
        }
        if limit.replace(count).is_some_and(|other| other != count) {
            let message = "`max_tokens` and `max_completion_tokens` differ. Send only one of them.";
            return Err(RequestError::Ambiguous(message.to_owned()));
        }
    }
    Ok(limit)
}

fn thinking_budget(fields: &Fields<'_>) -> Result<Option<(u64, Slot)>, RequestError> {
    // Some compatible servers take a flag here.
    if fields.flag("thinking").is_ok() {
        return Ok(None);
    }
    let Some(thinking) = fields.object("thinking", &["budget_tokens"])? else { return Ok(None) };
    Ok(thinking.count("budget_tokens", 0..=COUNT_MAX)?.map(|budget| (budget, thinking.slot("budget_tokens"))))
}

/// What to write so that a chat stream reports usage, unless it does already.
fn usage_option(fields: &Fields<'_>) -> Result<Option<(Slot, &'static str)>, RequestError> {
    Ok(match fields.object("stream_options", &["include_usage"])? {
        Some(options) => (!options.flag("include_usage")?).then(|| (options.slot("include_usage"), "true")),
        None => Some((fields.slot("stream_options"), r#"{"include_usage":true}"#)),
    })
}

fn tier(fields: &Fields<'_>) -> Result<Tier, RequestError> {
    let mut tier = Tier::default();
    for name in Tier::FIELDS {
        if fields.get(name).is_some_and(|value| !tier.set(name, value)) {
            return Err(RequestError::expected(name, "a short lowercase name"));
        }
    }
    Ok(tier)
}
