//! Imported model providers and aliases, and their records.

use std::collections::BTreeMap;

use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::{MODEL_ALIAS_TARGETS_MAX, MODEL_ALIASES_PER_TENANT_MAX};
use only1mcp_domain::model::ModelProvider;
use serde_json::{Value, json};

use super::found::ImportedConfig;
use super::upstream::filled;
use super::variables::escaped;

#[derive(Clone)]
pub(super) struct Alias {
    pub(super) name: String,
    pub(super) place: String,
    /// The place of a provider, and the name of one of its models.
    pub(super) targets: Vec<(String, String)>,
}

/// Returns the `models` field of an upstream.
pub(super) fn settings(provider: &ModelProvider) -> Value {
    let known = |tokens: u64| Some(tokens).filter(|tokens| *tokens > 0);
    let models = provider.models.iter().map(|model| {
        filled(json!({
            "name": model.name,
            "id": (model.id != model.name).then(|| escaped(&model.id)),
            "price_provider": escaped(&model.price_provider),
            "price_model": escaped(&model.price_model),
            "context_tokens_max": known(model.context_tokens_max),
            "output_tokens_max": known(model.output_tokens_max),
        }))
    });
    let models: Vec<Value> = models.collect();
    filled(json!({
        "preset": provider.preset.name(),
        "apis": provider.apis.iter().map(|api| api.name()).collect::<Vec<_>>(),
        "api_version": provider.api_version,
        "models": models,
    }))
}

/// `by_place` has the ids of the imported upstreams.
pub(super) fn aliases(found: &mut ImportedConfig, by_place: &BTreeMap<&str, &String>) -> Vec<Value> {
    let mut records = Vec::new();
    for Alias { name, place, targets } in std::mem::take(&mut found.aliases) {
        let mut items = Vec::new();
        for (provider, model) in &targets {
            let item = by_place.get(provider.as_str()).map(|id| format!("{id}__{model}"));
            items.extend(item.filter(|item| !items.contains(item)));
        }
        if RecordId::new(&name).is_err() || name.contains("__") {
            found.leave(place, "is not a valid alias: clients must send PROVIDER__MODEL");
        } else if items.is_empty() || records.len() == MODEL_ALIASES_PER_TENANT_MAX {
            found.leave(place, "has no imported provider, or a tenant cannot have more aliases");
        } else {
            if items.len() > MODEL_ALIAS_TARGETS_MAX {
                found.leave(place, format!("keeps only its first {MODEL_ALIAS_TARGETS_MAX} targets"));
                items.truncate(MODEL_ALIAS_TARGETS_MAX);
            }
            records.push(json!({"id": name, "targets": items}));
        }
    }
    records
}
