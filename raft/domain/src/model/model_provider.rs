//! Model providers: upstreams that serve model APIs instead of MCP.

use std::collections::BTreeMap;

use crate::limits;
use crate::model::{ModelApi, ModelEndpoint, ModelPreset, Upstream};
use crate::price::ServiceMode;
use crate::records::{sum, texts};

/// Starts the name of a tool that a provider runs itself, as in `openai__tool.web_search`.
pub const PROVIDER_TOOL_PREFIX: &str = "tool.";
/// The geography of calls to a regional endpoint.
pub const REGIONAL: &str = "regional";

/// What a provider has besides the base URL, headers and limits of its [`Upstream`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ModelProvider {
    pub preset: ModelPreset,
    /// Empty: those of the preset.
    pub apis: Vec<ModelApi>,
    /// A dated version of Azure OpenAI's API. Empty: its v1 API.
    pub api_version: String,
    /// The only models that can be called.
    pub models: Vec<DeclaredModel>,
    /// The tier at which the account serves a request that names none. Empty: the standard one.
    pub default_service_tier: String,
    /// The output limit that a hard limit adds to a request without one. 0: it depends on the budget.
    pub default_output_tokens: u64,
    /// Requests with one of these fields are refused. A dot separates the name of a nested field.
    pub refused_fields: Vec<String>,
    /// Requests are authenticated with the cloud identity of the node that sends them.
    pub node_identity: bool,
    /// The AWS region for signatures and prices.
    pub region: String,
    /// The IAM role that the node assumes; empty for none.
    pub role_arn: String,
    pub external_id: String,
    /// See [`super::BetaFlags`].
    pub beta_flags: BTreeMap<String, String>,
    /// 0: a default, which ends a call only if another target can take it.
    pub first_byte_timeout_ms: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DeclaredModel {
    /// Policy and the audit trail know the model as `PROVIDER__NAME`.
    pub name: String,
    /// What the provider calls it. Empty: `name`.
    pub id: String,
    /// For the defaults of this field and the next, see [`Upstream::priced_as`].
    pub price_provider: String,
    pub price_model: String,
    /// 0 if unknown.
    pub context_tokens_max: u64,
    /// 0 if unknown.
    pub output_tokens_max: u64,
    /// Of several models with one name, the oldest answers. 0 if it was declared before release 36.
    pub declared_at_ms: u64,
}

impl ModelProvider {
    pub fn served_apis(&self) -> &[ModelApi] {
        if self.apis.is_empty() { self.preset.default_apis() } else { &self.apis }
    }

    pub fn serves(&self, api: ModelApi) -> bool {
        self.served_apis().contains(&api)
    }

    /// Whether it needs release 36.
    pub fn has_extensions(&self) -> bool {
        let Self { preset, apis, api_version, models, .. } = self.clone();
        preset.is_cloud() || *self != Self { preset, apis, api_version, models, ..Self::default() }
    }

    pub fn model(&self, name: &str) -> Option<&DeclaredModel> {
        self.models.iter().find(|model| model.name == name)
    }

    /// The result always has the origin of `base`, so no setting here sends the key elsewhere.
    fn url(&self, base: &str, endpoint: ModelEndpoint, provider_id: &str) -> String {
        let (base, path, version) = (base.trim_end_matches('/'), endpoint.path(), &self.api_version);
        // `None` for a URL without a path.
        let last_segment = base.split('/').skip(3).last();
        let openai = if last_segment == Some("openai") { "" } else { "/openai" };
        match (self.preset, last_segment) {
            (ModelPreset::Vertex, _) => {
                let models = format!("{base}/publishers/anthropic/models");
                match endpoint {
                    ModelEndpoint::Messages => format!("{models}/{provider_id}:rawPredict"),
                    ModelEndpoint::StreamedMessages => format!("{models}/{provider_id}:streamRawPredict"),
                    ModelEndpoint::CountTokens => format!("{models}/count-tokens:rawPredict"),
                    _ => format!("{base}/publishers/openai/v1/{path}"),
                }
            }
            (preset, _) if preset.is_cloud() => {
                // The consoles show the URL of one API.
                let of_api =
                    ["/anthropic/v1/messages", "/anthropic/v1", "/anthropic", "/openai/v1", "/openai"];
                let root =
                    of_api.iter().find_map(|end| base.strip_suffix(end).filter(|_| last_segment.is_some()));
                let maker = if endpoint.is_anthropic() { "anthropic" } else { "openai" };
                format!("{}/{maker}/v1/{path}", root.unwrap_or(base))
            }
            (ModelPreset::Azure, _) if !version.is_empty() => match endpoint {
                ModelEndpoint::Chat | ModelEndpoint::Embeddings => {
                    format!("{base}{openai}/deployments/{provider_id}/{path}?api-version={version}")
                }
                _ => format!("{base}{openai}/{path}?api-version={version}"),
            },
            (_, Some("v1")) => format!("{base}/{path}"),
            (ModelPreset::Azure, _) => format!("{base}{openai}/v1/{path}"),
            (ModelPreset::Anthropic, _) | (_, None) => format!("{base}/v1/{path}"),
            (_, Some(_)) => format!("{base}/{path}"),
        }
    }

    /// The overhead that is counted for a model's texts also covers its numbers.
    pub fn size_bytes(&self) -> usize {
        let models = self.models.iter();
        let settings = [&self.default_service_tier, &self.region, &self.role_arn, &self.external_id];
        sum([
            texts([self.preset.name(), self.api_version.as_str()]),
            texts(self.refused_fields.iter().chain(settings.into_iter().filter(|text| !text.is_empty()))),
            texts(self.beta_flags.keys().chain(self.beta_flags.values())),
            texts(self.apis.iter().map(|api| api.name())),
            texts(
                models.flat_map(|model| [&model.name, &model.id, &model.price_provider, &model.price_model]),
            ),
        ])
    }
}

impl DeclaredModel {
    /// The value of `model` in requests to the provider.
    pub fn provider_id(&self) -> &str {
        non_empty(&self.id).unwrap_or(&self.name)
    }

    /// A valid name is never a URI, a dot segment, free text or the name of a provider's tool.
    pub fn is_valid_name(name: &str) -> bool {
        name.len() <= limits::NAME_BYTES_MAX
            && name.starts_with(|first: char| first.is_ascii_alphanumeric())
            && name.chars().all(is_name_character)
            && !name.starts_with(PROVIDER_TOOL_PREFIX)
    }

    /// Derives a valid name from a provider's id. Different ids can give the same name.
    pub fn name_for(id: &str) -> String {
        let id = id.trim_start_matches(|c: char| !c.is_ascii_alphanumeric());
        let characters = id.chars().map(|c| if is_name_character(c) { c } else { '-' });
        match characters.take(limits::NAME_BYTES_MAX).collect::<String>() {
            name if name.is_empty() => "model".to_owned(),
            name if name.starts_with(PROVIDER_TOOL_PREFIX) => name.replacen('.', "-", 1),
            name => name,
        }
    }
}

impl Upstream {
    pub fn is_model_provider(&self) -> bool {
        self.handling.models.is_some()
    }

    pub fn model_provider(&self) -> Option<&ModelProvider> {
        self.handling.models.as_deref()
    }

    pub fn declared_model(&self, name: &str) -> Option<&DeclaredModel> {
        self.model_provider()?.model(name)
    }

    /// Returns the provider and model of the price. They default to the preset's vendor, or else this upstream's id, and
    /// to the provider's id of the model.
    pub fn priced_as<'a>(&'a self, model: &'a DeclaredModel) -> (&'a str, &'a str) {
        let name = non_empty(&model.price_model).unwrap_or(model.provider_id());
        let vendor = self.model_provider().and_then(|provider| provider.preset.price_provider(name));
        (non_empty(&model.price_provider).or(vendor).unwrap_or(self.id.as_str()), name)
    }

    /// Returns the geography for prices, if the provider's address or region decides it.
    pub fn model_geography(&self) -> Option<&str> {
        let (provider, url) = (self.model_provider()?, self.urls().next()?);
        let host = url.split(['/', ':']).nth(3).unwrap_or_default();
        let name = match provider.preset {
            ModelPreset::Vertex if url.trim_end_matches('/').ends_with("/locations/global") => Some("global"),
            ModelPreset::Vertex => Some(REGIONAL),
            ModelPreset::Bedrock | ModelPreset::BedrockMantle => {
                let in_host = || host.split('.').skip_while(|label| !label.starts_with("bedrock-")).nth(1);
                non_empty(&provider.region).or_else(in_host).or(Some("global"))
            }
            _ if host == "api.openai.com" => Some("global"),
            _ => host.strip_suffix(".api.openai.com"),
        };
        // Cost records state it.
        name.map(|name| if ServiceMode::is_name(name) { name } else { "other" })
    }

    pub fn has_preset(&self, preset: ModelPreset) -> bool {
        self.model_provider().is_some_and(|provider| provider.preset == preset)
    }

    pub fn uses_node_identity(&self) -> bool {
        self.model_provider().is_some_and(|provider| provider.node_identity)
    }

    /// Takes over when the stored record's models were declared. The others get `now_ms`.
    pub fn keep_declaration_times(&mut self, stored: Option<&Self>, now_ms: u64) {
        for model in self.handling.models.iter_mut().flat_map(|provider| &mut provider.models) {
            let old = stored.and_then(|old| old.declared_model(&model.name));
            model.declared_at_ms = old.map_or(now_ms, |old| old.declared_at_ms);
        }
    }

    /// Returns the URL of an endpoint; `None` for an MCP server. Vertex AI and Azure's dated API use `provider_id`, which
    /// must be that of a declared model.
    pub fn model_url(&self, endpoint: ModelEndpoint, provider_id: &str) -> Option<String> {
        Some(self.model_provider()?.url(self.urls().next()?, endpoint, provider_id))
    }
}

fn is_name_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || "._-".contains(c)
}

fn non_empty(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}
