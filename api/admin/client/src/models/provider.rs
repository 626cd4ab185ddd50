//! Reads the records of model providers.

use only1mcp_domain::model::ModelPreset;
use only1mcp_proto::{admin as pb, model as m};
use serde::Serialize;
use tonic::Status;

use crate::AdminClient;

/// A stored provider, as one tenant sees it.
#[derive(Clone, Default)]
pub struct Provider {
    /// Without secrets.
    pub upstream: m::Upstream,
    pub revision: u64,
    /// Whether the caller may change and test it.
    pub may_change: bool,
    /// One for each declared model.
    pub(super) prices: Vec<pb::ModelInfo>,
    /// Its health on each node, if that was requested.
    pub nodes: Vec<pb::NodeUpstreamHealth>,
}

/// A declared model with its price.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct ModelRow {
    /// `provider__name`, as in requests and permissions.
    pub model: String,
    /// The provider's own id.
    pub id: String,
    pub apis: Vec<String>,
    pub enabled: bool,
    /// The `PROVIDER/MODEL` that a price must name.
    pub priced_as: String,
    /// The id of that price.
    pub price: Option<String>,
    /// The currency of the rates; `None` without a price, or without the permission to see costs.
    pub currency: Option<String>,
    /// Units: per million tokens, before discounts.
    pub input_rate: Option<String>,
    pub output_rate: Option<String>,
    /// The price has variants or monthly tiers.
    pub rates_vary: bool,
    pub context_tokens_max: Option<u64>,
    pub output_tokens_max: Option<u64>,
    /// The worst on any node: `unused`, `healthy`, `rate_limited` or `failing`. `None` if unknown.
    pub health: Option<String>,
    pub health_detail: Option<String>,
}

pub(super) fn provider_id(model: &m::DeclaredModel) -> &str {
    or(&model.id, &model.name)
}

fn or<'a>(text: &'a str, default: &'a str) -> &'a str {
    if text.is_empty() { default } else { text }
}

impl Provider {
    pub fn preset(&self) -> ModelPreset {
        self.upstream.models.as_ref().and_then(|settings| settings.preset.parse().ok()).unwrap_or_default()
    }

    pub fn url(&self) -> Option<&str> {
        match self.upstream.transport.as_ref()?.kind.as_ref()? {
            m::transport::Kind::Http(http) => Some(&http.url),
            m::transport::Kind::Stdio(_) => None,
        }
    }

    pub fn apis(&self) -> Vec<String> {
        match &self.upstream.models {
            Some(settings) if !settings.apis.is_empty() => settings.apis.clone(),
            _ => self.preset().default_apis().iter().map(ToString::to_string).collect(),
        }
    }

    pub fn declared(&self) -> &[m::DeclaredModel] {
        self.upstream.models.as_ref().map(|settings| settings.models.as_slice()).unwrap_or_default()
    }

    pub fn rows(&self) -> Vec<ModelRow> {
        let (upstream, preset) = (&self.upstream, self.preset());
        let priced_as = |model: &m::DeclaredModel| {
            let name = or(&model.price_model, provider_id(model));
            format!(
                "{}/{name}",
                or(&model.price_provider, preset.price_provider(name).unwrap_or(&upstream.id))
            )
        };
        let health = |model: &m::DeclaredModel| super::model_health(&self.nodes, &model.name);
        let limit = |declared: u64, priced: u64| [declared, priced].into_iter().find(|tokens| *tokens > 0);
        let given = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        let row = |(model, info): (&m::DeclaredModel, &pb::ModelInfo)| ModelRow {
            model: format!("{}__{}", upstream.id, model.name),
            id: info.id.clone(),
            apis: self.apis(),
            enabled: upstream.enabled && !upstream.disabled_tools.contains(&model.name),
            priced_as: priced_as(model),
            health: health(model).map(|(status, _)| status),
            health_detail: health(model).and_then(|(_, detail)| given(&detail)),
            price: given(&info.price),
            currency: info.rates.as_ref().map(|rates| rates.currency.clone()),
            input_rate: info.rates.as_ref().and_then(|rates| given(&rates.input)),
            output_rate: info.rates.as_ref().and_then(|rates| given(&rates.output)),
            rates_vary: info.rates.as_ref().is_some_and(|rates| rates.varies),
            context_tokens_max: limit(model.context_tokens_max, info.context_tokens_max),
            output_tokens_max: limit(model.output_tokens_max, info.output_tokens_max),
        };
        self.declared().iter().zip(&self.prices).map(row).collect()
    }
}

impl AdminClient {
    /// Errors: there is no such upstream, or it is an MCP server.
    pub async fn model_provider(&self, tenant: &str, id: &str) -> Result<Provider, Status> {
        self.read_provider(tenant, id, false).await
    }

    /// Also asks every node for the health of its models.
    pub async fn model_provider_with_health(&self, tenant: &str, id: &str) -> Result<Provider, Status> {
        self.read_provider(tenant, id, true).await
    }

    async fn read_provider(&self, tenant: &str, id: &str, all_nodes: bool) -> Result<Provider, Status> {
        let request = pb::GetUpstreamRequest {
            consistency: self.consistency(),
            tenant: tenant.to_owned(),
            upstream: id.to_owned(),
            all_nodes,
            ..Default::default()
        };
        let answer = self.call_once(request).await?;
        let record = answer.record.unwrap_or_default();
        match record.upstream.filter(|upstream| upstream.models.is_some()) {
            Some(upstream) => Ok(Provider {
                upstream,
                revision: record.revision,
                may_change: record.may_change,
                prices: answer.models,
                nodes: record.nodes,
            }),
            None => Err(Status::invalid_argument(format!("{id} is an MCP server, not a model provider"))),
        }
    }

    /// Returns the tenant's own aliases and the shared ones that apply to it.
    pub async fn model_aliases(
        &self,
        tenant: &str,
    ) -> Result<Vec<pb::list_model_aliases_response::Entry>, Status> {
        let request =
            pb::ListModelAliasesRequest { consistency: self.consistency(), tenant: tenant.to_owned() };
        Ok(self.call_once(request).await?.entries)
    }

    /// Returns the tenant's own providers and the shared ones that it may use, with their health.
    pub async fn model_providers(&self, tenant: &str) -> Result<Vec<Provider>, Status> {
        let request = pb::ListUpstreamsRequest {
            tenant: tenant.to_owned(),
            model_providers_only: true,
            all_nodes: true,
            ..Default::default()
        };
        let mut providers = Vec::new();
        for record in self.list_all(request).await? {
            if let Some(m::Upstream { id, models: Some(_), .. }) = record.upstream {
                providers.push(Provider { nodes: record.nodes, ..self.model_provider(tenant, &id).await? });
            }
        }
        Ok(providers)
    }
}
