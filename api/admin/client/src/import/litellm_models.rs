//! `model_list` and `fallbacks` in the configuration of LiteLLM's proxy. Deployments with the same address and key
//! become one provider, and each `model_name` becomes an alias.

use only1mcp_domain::limits::{MODEL_TOKENS_MAX, MODELS_PER_PROVIDER_MAX, NAME_BYTES_MAX};
use only1mcp_domain::model::{DeclaredModel, ModelPreset, ModelProvider};
use serde_json::Value;

use super::fields::{Fields, is_blank};
use super::found::{ImportedConfig, NO_EQUAL, Server};
use super::litellm::value;
use super::models::Alias;
use super::text::{Dialect, Text};

pub(super) fn read(top: &mut Fields, found: &mut ImportedConfig) -> Result<(), String> {
    let mut entries = top.list("model_list")?;
    entries.sort_by_key(|(_, entry)| {
        entry.pointer("/litellm_params/order").and_then(Value::as_u64).unwrap_or(u64::MAX)
    });
    for (place, entry) in entries {
        if let Err(problem) = Fields::of(place.clone(), entry).and_then(|entry| deployment(entry, found)) {
            found.leave(place, format!("the model is skipped: {problem}"));
        }
    }
    if found.aliases.iter().any(|alias| alias.targets.len() > 1) {
        found.notes.push(
            "deployments with the same model_name are tried in order: give them `weights` to balance them"
                .to_owned(),
        );
    }
    Ok(())
}

fn deployment(mut entry: Fields, found: &mut ImportedConfig) -> Result<(), String> {
    let name = entry.text("model_name")?.ok_or("it has no model_name")?;
    let (mut params, mut info) = (entry.object("litellm_params")?, entry.object("model_info")?);
    let (preset, id) = preset_and_id(&mut params)?;
    if name.contains('*') || id.contains('*') {
        return Err(
            "it has a wildcard: `ctl model provider add` declares all models of a provider".to_owned()
        );
    }
    let mode = info.text("mode")?;
    if mode.as_ref().is_some_and(|mode| !["chat", "responses", "embedding"].contains(&mode.as_str())) {
        return Err("its mode is not chat, responses or embedding".to_owned());
    }
    let base_model = info.text("base_model")?.or(params.text("base_model")?).unwrap_or_default();
    let (price_provider, price_model) = base_model.split_once('/').unwrap_or(("", &base_model));
    let is_plain =
        |text: &str| text.len() <= NAME_BYTES_MAX && text.bytes().all(|byte| byte.is_ascii_graphic());
    if id.is_empty() || !is_plain(&id) || !is_plain(&base_model) {
        return Err("its model is empty, too long or contains invalid characters".to_owned());
    }
    let mut model = DeclaredModel {
        name: DeclaredModel::name_for(&id),
        id,
        price_provider: price_provider.to_owned(),
        price_model: price_model.to_owned(),
        context_tokens_max: info.number("max_input_tokens", MODEL_TOKENS_MAX).unwrap_or_default(),
        output_tokens_max: info.number("max_output_tokens", MODEL_TOKENS_MAX).unwrap_or_default(),
        declared_at_ms: 0,
    };
    let mut server = provider(preset, &entry.place, &mut params, found)?;
    if let Some(settings) = &mut server.models
        && settings.preset == ModelPreset::Compatible
        && (preset == ModelPreset::OpenAi || mode.as_deref() == Some("responses"))
    {
        settings.apis = ModelPreset::OpenAi.default_apis().to_vec();
        // LiteLLM charges OpenAI's prices at any address.
        let priced = if model.price_model.is_empty() { &model.id } else { &model.price_model };
        if preset == ModelPreset::OpenAi && model.price_provider.is_empty() && is_of_openai(priced) {
            model.price_provider = preset.name().to_owned();
        }
    }
    let is_dated = server.models.as_ref().is_some_and(|settings| !settings.api_version.is_empty());
    let is_v1 = server.url.as_ref().is_some_and(|url| url.shape().trim_end_matches('/').ends_with("/v1"));
    if is_dated && (is_v1 || model.id != model.name) {
        return Err("its api_version needs a plain deployment name, and an api_base without /v1".to_owned());
    }
    params.take("order");
    for (field, place, value) in [params.rest(), info.rest(), entry.rest()].into_iter().flatten() {
        match field.as_str() {
            "guardrails" | "max_budget" | "blocked" if !is_blank(&value) => {
                found.hold(&mut server, place, "restricts the model: write a rule or a budget for it");
            }
            "rpm" | "tpm" => found.leave(place, "is a rate limit: set it with `ctl budget set`"),
            "access_groups" | "team_id" => found.leave(place, "grants access: create a role with ModelUse"),
            _ if field.contains("cost") => found.leave(place, "is a price: set it with `ctl price set`"),
            _ => found.leave(place, NO_EQUAL),
        }
    }
    let target = declare(server, model, &mut found.servers);
    match found.aliases.iter_mut().find(|alias| alias.name == name) {
        Some(alias) => alias.targets.push(target),
        None => found.aliases.push(Alias { name, place: entry.at("model_name"), targets: vec![target] }),
    }
    Ok(())
}

fn is_of_openai(model: &str) -> bool {
    ["gpt-", "o1", "o3", "o4", "text-embedding-3", "text-embedding-ada"]
        .iter()
        .any(|start| model.starts_with(start))
}

fn preset_and_id(params: &mut Fields) -> Result<(ModelPreset, String), String> {
    let model = params.text("model")?.ok_or("it has no model")?;
    let custom = params.text("custom_llm_provider")?;
    let (kind, id) = match (custom.as_deref(), model.split_once('/')) {
        (_, Some(("os.environ", _))) => return Err("its model is a variable".to_owned()),
        (custom, Some((kind, id))) if custom.is_none_or(|custom| custom == kind) => (kind, id),
        (Some(kind), _) => (kind, model.as_str()),
        (None, _) if is_of_openai(&model) => ("openai", model.as_str()),
        (None, _) if model.starts_with("claude-") => ("anthropic", model.as_str()),
        (None, _) => return Err("its model names no provider".to_owned()),
    };
    let preset =
        match kind {
            "openai" => ModelPreset::OpenAi,
            "anthropic" => ModelPreset::Anthropic,
            "azure" => ModelPreset::Azure,
            "hosted_vllm" => ModelPreset::Vllm,
            "ollama" | "ollama_chat" => ModelPreset::Ollama,
            "openai_like" | "litellm_proxy" | "lm_studio" | "llamafile" => ModelPreset::Compatible,
            "bedrock" | "bedrock_mantle" | "vertex_ai" | "azure_ai" => {
                return Err(
                    "its cloud identity cannot be imported: add it with `ctl model provider add`".to_owned()
                );
            }
            _ => return Err(
                "its provider has no preset; if it serves OpenAI's API, add it with `--preset compatible`"
                    .to_owned(),
            ),
        };
    Ok((preset, id.strip_prefix("responses/").unwrap_or(id).to_owned()))
}

/// Returns a provider without models.
fn provider(
    preset: ModelPreset,
    place: &str,
    params: &mut Fields,
    found: &mut ImportedConfig,
) -> Result<Server, String> {
    // They may name another address than the vendor's.
    if params.peek("litellm_credential_name").is_some() {
        return Err("it has named credentials: put api_base and api_key into its litellm_params".to_owned());
    }
    let base = value(params, "api_base")?.or(value(params, "base_url")?);
    let is_elsewhere = base.as_ref().is_some_and(|url| {
        let url = format!("{}/", url.shape());
        !["", "us.", "eu."].iter().any(|region| url.starts_with(&format!("https://{region}api.openai.com/")))
    });
    let preset = if preset == ModelPreset::OpenAi && is_elsewhere { ModelPreset::Compatible } else { preset };
    let from_environment = |part: &str| {
        Text::read(&format!("os.environ/{}_API_{part}", preset.name().to_uppercase()), Dialect::Environ)
    };
    let url = match (base, preset) {
        (Some(url), _) => url,
        (None, ModelPreset::Azure) => from_environment("BASE"),
        (None, _) => Text::plain(preset.default_url().ok_or("it has no api_base")?),
    };
    if ["?", "/deployments/", "/v1/messages", "/chat/completions"]
        .iter()
        .any(|part| url.shape().contains(*part))
    {
        return Err("its api_base is not a base URL".to_owned());
    }
    let mut server = Server::new(preset.name(), place);
    server.url = Some(url);
    server.take_headers(params, "extra_headers", Dialect::Environ)?;
    if let Some(key) =
        value(params, "api_key")?.or_else(|| preset.needs_key().then(|| from_environment("KEY")))
    {
        let header = preset.key_header("");
        server.headers.push((header.name.clone(), Text::plain(&header.value).then(key)));
    }
    if params.peek("organization").is_some_and(Value::is_string) {
        server
            .headers
            .extend(value(params, "organization")?.map(|id| ("OpenAI-Organization".to_owned(), id)));
    }
    let mut settings = ModelProvider { preset, ..ModelProvider::default() };
    if preset == ModelPreset::Azure
        && let Some(version) = params.text("api_version")?
    {
        let date = version.strip_suffix("-preview").unwrap_or(&version);
        if date.len() == "2000-01-01".len() && date.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-')
        {
            settings.api_version = version;
        } else {
            found.leave(params.at("api_version"), "is not a date, so Azure's v1 API is used");
        }
    }
    server.models = Some(settings);
    Ok(server)
}

/// Adds a model to the provider that equals `new`, and returns the target of an alias.
fn declare(mut new: Server, model: DeclaredModel, servers: &mut Vec<Server>) -> (String, String) {
    let name = model.name.clone();
    let wanted = new.models.get_or_insert_default();
    for server in servers.iter_mut().filter(|server| server.url == new.url && server.headers == new.headers) {
        let Some(settings) = &mut server.models else { continue };
        let is_declared = settings.models.contains(&model);
        let fits = settings.model(&name).is_none() && settings.models.len() < MODELS_PER_PROVIDER_MAX;
        if settings.preset == wanted.preset
            && settings.apis == wanted.apis
            && settings.api_version == wanted.api_version
            && (is_declared || fits)
        {
            settings.models.extend((!is_declared).then_some(model));
            server.held_by.append(&mut new.held_by);
            return (server.place.clone(), name);
        }
    }
    wanted.models.push(model);
    let target = (new.place.clone(), name);
    servers.push(new);
    target
}

/// Appends fallbacks to the aliases. The first of `sections` that names a model's fallbacks counts.
pub(super) fn fallbacks(sections: [&mut Fields; 2], found: &mut ImportedConfig) -> Result<(), String> {
    let mut rules = Vec::new();
    for section in sections {
        for (place, rule) in section.list("fallbacks")? {
            match Fields::of(place.clone(), rule) {
                Ok(mut rule) => rules.extend(rule.rest()),
                Err(_) => found.leave(place, "is not a mapping from a model to its fallbacks"),
            }
        }
        let place = section.at("default_fallbacks");
        rules.extend(section.take("default_fallbacks").map(|names| ("*".to_owned(), place, names)));
    }
    let groups = found.aliases.clone();
    let group = |name: &str| groups.iter().find(|group| group.name == name);
    let mut resolved = Vec::new();
    for (name, place, names) in rules {
        let Some(names) = names.as_array().filter(|_| name == "*" || group(&name).is_some()) else {
            found.leave(place, "is not a list of fallbacks of an imported model");
            continue;
        };
        let mut targets = Vec::new();
        for (index, fallback) in names.iter().enumerate() {
            match fallback.as_str().and_then(group) {
                Some(fallback) => targets.extend(fallback.targets.iter().cloned()),
                None => found.leave(format!("{place}[{index}]"), "is not an imported model"),
            }
        }
        resolved.push((name, targets));
    }
    let rule =
        |name: &str| resolved.iter().find(|(known, _)| known == name).map(|(_, targets)| targets.clone());
    for alias in &mut found.aliases {
        alias.targets.extend(rule(&alias.name).or_else(|| rule("*")).unwrap_or_default());
    }
    Ok(())
}
