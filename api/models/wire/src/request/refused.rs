//! The top-level fields that a request may not use.

use super::RequestError;
use super::fields::Fields;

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
