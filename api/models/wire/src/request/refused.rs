//! The fields that a request may not use, always or under a hard limit.

use super::fields::{Fields, folded};
use super::{ModelRequest, RequestError};
use crate::json::Value;

/// Extensions of compatible servers and routers that select another model, multiply the work, replace a limit or hide
/// the usage.
pub const OVERRIDES: &[&str] = &[
    "api_base",
    "base_url",
    "best_of",
    "chat_template",
    "context_window_fallbacks",
    "content_policy_fallbacks",
    "deployment_id",
    "extra_body",
    "fallbacks",
    "generation_config",
    "lora",
    "lora_path",
    "max_new_tokens",
    "max_tokens_to_sample",
    "models",
    "n_cmpl",
    "n_predict",
    "num_predict",
    "preset",
    "response_fields",
    "sampling_params",
    "use_beam_search",
];
/// Work that outlives the request, has no meter, or has no bound.
pub const UNMETERED: &[&str] = &[
    "audio",
    "background",
    "background_options",
    "enable_search",
    "plugins",
    "prediction",
    "search_parameters",
];
/// Objects in the provider's account, which all callers share.
pub const STORED: &[&str] = &["cached_content", "conversation", "data_sources", "prompt", "thread"];

/// The fields that [`unbounded_mode`] reads.
pub const MODES: &[&str] = &["multi_agent", "reasoning"];
/// Fields of OpenAI's and Anthropic's APIs that the gateway does not read, and that keep within a request's limits.
const BOUNDED: &str = "client_metadata diagnostics dimensions encoding_format frequency_penalty function_call include \
    logit_bias logprobs metadata output_config output_format parallel_tool_calls presence_penalty prompt_cache_key \
    prompt_cache_retention reasoning_effort response_format safety_identifier seed stop stop_sequences temperature text \
    top_k top_logprobs top_p truncation user verbosity";
const UNKNOWN_FIELDS_MAX: usize = 16;
const UNKNOWN_FIELD_BYTES_MAX: usize = 48;

/// Returns the field that lets the provider run the model any number of times.
pub fn unbounded_mode(fields: &Fields<'_>) -> Result<Option<&'static str>, RequestError> {
    let members = |name: &str, known: &[&'static str]| {
        if fields.get(name).is_some_and(Value::is_object) { fields.object(name, known) } else { Ok(None) }
    };
    let is_off = members("multi_agent", &["enabled"])?
        .is_some_and(|mode| mode.get("enabled").is_some_and(|on| on.raw() == b"false"));
    if fields.any_set(&["multi_agent"]).is_some() && !is_off {
        return Ok(Some("multi_agent"));
    }
    let mode = members("reasoning", &["mode"])?.and_then(|reasoning| reasoning.get("mode"));
    Ok(mode.filter(|mode| !mode.is("standard")).map(|_| "reasoning.mode"))
}

/// Notes a top-level key that the gateway does not read. Audit events cannot be erased, so only plain names are kept.
pub fn note_unknown(names: &mut Vec<String>, key: Value<'_>) {
    let name = key.as_str().unwrap_or_default();
    if names.len() > UNKNOWN_FIELDS_MAX || BOUNDED.split(' ').any(|known| known == name) {
        return;
    }
    let is_plain = (1..=UNKNOWN_FIELD_BYTES_MAX).contains(&name.len())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte));
    names.push(if is_plain && names.len() < UNKNOWN_FIELDS_MAX {
        name.into_owned()
    } else {
        "[other]".to_owned()
    });
}

impl ModelRequest {
    /// Whether it has a field other than null or false, in any spelling that a lax parser would accept. A dot separates the
    /// name of a nested field.
    pub fn uses_field(&self, path: &str) -> bool {
        has_member(Value::root(&self.body), path)
    }
}

fn has_member(object: Value<'_>, path: &str) -> bool {
    let (name, rest) = path.split_once('.').map_or((path, None), |(name, rest)| (name, Some(rest)));
    let name = folded(name);
    let mut named = object.members().filter(|(key, _)| key.as_str().is_some_and(|key| folded(&key) == name));
    named.any(|(_, value)| rest.map_or(!value.is_unset(), |rest| has_member(value, rest)))
}

pub fn check(fields: &Fields<'_>) -> Result<(), RequestError> {
    if fields.any_set(&["thread"]).is_some() {
        return Err(RequestError::Thread);
    }
    // A lax server reads `false` as a number, so only null counts as absent.
    if let Some(name) = OVERRIDES.iter().find(|name| fields.get(name).is_some()) {
        return Err(RequestError::overriding(name));
    }
    if let Some(name) = fields.any_set(UNMETERED) {
        return Err(RequestError::unmetered(&format!("`{name}`")));
    }
    if let Some(name) = fields.any_set(STORED) {
        return Err(RequestError::stored(name));
    }
    if let Some(modalities) = fields.get("modalities")
        && !(modalities.raw().starts_with(b"[") && modalities.items().all(|modality| modality.is("text")))
    {
        return Err(RequestError::unmetered("output other than text (`modalities`)"));
    }
    Ok(())
}
