//! Compares a provider's declared models with its own list, and updates them.

use std::time::Duration;

use only1mcp_domain::limits::MODELS_PER_PROVIDER_MAX;
use only1mcp_domain::model::{DeclaredModel, ModelPreset};
use only1mcp_proto::{admin as pb, model as m};
use serde::Serialize;
use tonic::{Request, Status};

use super::provider::{Provider, provider_id};
use crate::AdminClient;

/// Longer than the node waits for the provider, so that its reason arrives.
const TEST_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Debug, Default)]
pub struct SyncOptions {
    /// Models to declare, whether or not the provider lists them. Their non-empty fields replace the stored ones.
    pub declare: Vec<m::DeclaredModel>,
    /// Declare every listed model. Implied while there is none; later it would widen `ModelUse(provider__*)` unasked.
    pub all: bool,
    /// Remove the models that the provider no longer lists.
    pub prune: bool,
    /// Do not contact the provider.
    pub no_test: bool,
    /// For the models in `declare`, or else for all; 0: unchanged.
    pub context_tokens: u64,
    pub output_tokens: u64,
}

pub struct Synced {
    pub provider: Provider,
    pub test: Option<pb::TryUpstreamResponse>,
    /// The last write; `None` if nothing changed.
    pub written: Option<pb::WriteResult>,
}

/// How a provider's list differs from its record, by the provider's own ids.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Comparison {
    pub not_declared: Vec<String>,
    pub not_listed: Vec<String>,
}

impl Provider {
    /// Azure lists base models, while requests name deployments. An empty list may come from a server that is starting.
    fn listed<'t>(&self, test: Option<&'t pb::TryUpstreamResponse>) -> Option<&'t [pb::ModelInfo]> {
        let test = test.filter(|test| !test.models.is_empty() && self.preset() != ModelPreset::Azure)?;
        Some(&test.models)
    }

    pub fn compare(&self, test: Option<&pb::TryUpstreamResponse>) -> Comparison {
        let Some(listed) = self.listed(test) else { return Comparison::default() };
        let listed: Vec<&str> = listed.iter().map(|info| info.id.as_str()).collect();
        let declared: Vec<&str> = self.declared().iter().map(provider_id).collect();
        let missing = |ids: &[&str], from: &[&str]| -> Vec<String> {
            ids.iter().filter(|id| !from.contains(id)).map(|id| (*id).to_owned()).collect()
        };
        Comparison { not_declared: missing(&listed, &declared), not_listed: missing(&declared, &listed) }
    }

    fn with_declared(&self, wanted: &[m::DeclaredModel]) -> Vec<m::DeclaredModel> {
        let mut models = self.declared().to_vec();
        for wanted in wanted {
            match models.iter_mut().find(|model| model.name == wanted.name) {
                None => models.push(wanted.clone()),
                // The price and the limits were those of another model.
                Some(model) if !wanted.id.is_empty() && wanted.id != provider_id(model) => {
                    model.clone_from(wanted)
                }
                Some(model) if !wanted.price_model.is_empty() => {
                    model.price_provider.clone_from(&wanted.price_provider);
                    model.price_model.clone_from(&wanted.price_model);
                }
                Some(_) => {}
            }
        }
        models
    }

    fn synced(&self, test: Option<&pb::TryUpstreamResponse>, options: &SyncOptions) -> Vec<m::DeclaredModel> {
        let is_named = |model: &m::DeclaredModel| options.declare.iter().any(|one| one.name == model.name);
        let listed = self.listed(test);
        let mut models = Vec::new();
        for model in self.declared() {
            let reported = listed.into_iter().flatten().find(|info| info.id == provider_id(model));
            if !options.prune || listed.is_none() || reported.is_some() || is_named(model) {
                models.push(with_limits(model.clone(), reported.unwrap_or(&pb::ModelInfo::default())));
            }
        }
        if options.all || self.declared().is_empty() {
            declare_listed(&mut models, listed.unwrap_or_default());
        }
        for model in models.iter_mut().filter(|model| options.declare.is_empty() || is_named(model)) {
            model.context_tokens_max = or(options.context_tokens, model.context_tokens_max);
            model.output_tokens_max = or(options.output_tokens, model.output_tokens_max);
        }
        models
    }
}

fn or(tokens: u64, default: u64) -> u64 {
    if tokens == 0 { default } else { tokens }
}

fn with_limits(model: m::DeclaredModel, info: &pb::ModelInfo) -> m::DeclaredModel {
    m::DeclaredModel {
        context_tokens_max: or(model.context_tokens_max, info.context_tokens_max),
        output_tokens_max: or(model.output_tokens_max, info.output_tokens_max),
        ..model
    }
}

/// Adds as many models as fit, priced ones first. A model whose name is taken stays undeclared.
fn declare_listed(models: &mut Vec<m::DeclaredModel>, listed: &[pb::ModelInfo]) {
    let mut listed: Vec<&pb::ModelInfo> = listed.iter().collect();
    listed.sort_by_key(|&info| (info.price.is_empty(), &info.id));
    for info in listed {
        let name = DeclaredModel::name_for(&info.id);
        let is_new = !models.iter().any(|model| model.name == name || provider_id(model) == info.id);
        if is_new && models.len() < MODELS_PER_PROVIDER_MAX {
            let id = if name == info.id { String::new() } else { info.id.clone() };
            models.push(with_limits(m::DeclaredModel { name, id, ..Default::default() }, info));
        }
    }
}

impl AdminClient {
    /// Has a node request the provider's model list.
    pub async fn test_model_provider(
        &self,
        tenant: &str,
        id: &str,
    ) -> Result<pb::TryUpstreamResponse, Status> {
        let mut request = Request::new(pb::TryUpstreamRequest {
            tenant: tenant.to_owned(),
            upstream: id.to_owned(),
            definition: None,
        });
        request.set_timeout(TEST_TIMEOUT.max(self.timeout));
        self.call_once(request).await
    }

    /// Updates a provider's models in at most two conditional writes, and can be repeated after any failure. `write`
    /// returns options with a new command id.
    pub async fn sync_model_provider(
        &self,
        tenant: &str,
        id: &str,
        options: &SyncOptions,
        write: impl Fn() -> Option<pb::WriteOptions>,
    ) -> Result<Synced, Status> {
        // Each step must see the write before it.
        let client = self.clone().with_consistency(pb::Consistency::default());
        let mut provider = client.model_provider(tenant, id).await?;
        let models = provider.with_declared(&options.declare);
        let declared = Box::pin(client.store_models(tenant, &mut provider, models, write())).await?;
        let test = if options.no_test { None } else { Some(client.test_model_provider(tenant, id).await?) };
        let models = provider.synced(test.as_ref(), options);
        let written = Box::pin(client.store_models(tenant, &mut provider, models, write())).await?;
        let warnings = declared.iter().chain(&written).flat_map(|result| result.warnings.clone()).collect();
        let written = written.or(declared).map(|result| pb::WriteResult { warnings, ..result });
        Ok(Synced { provider, test, written })
    }

    /// Stores `models` if they differ, and reads the provider again.
    async fn store_models(
        &self,
        tenant: &str,
        provider: &mut Provider,
        models: Vec<m::DeclaredModel>,
        options: Option<pb::WriteOptions>,
    ) -> Result<Option<pb::WriteResult>, Status> {
        if models == provider.declared() {
            return Ok(None);
        }
        let mut upstream = provider.upstream.clone();
        upstream.models.get_or_insert_default().models = models;
        let options =
            pb::WriteOptions { if_revision: Some(provider.revision), ..options.unwrap_or_default() };
        let request = pb::PutUpstreamRequest { options: Some(options), upstream: Some(upstream) };
        let answer = self.call(request).await?;
        *provider = self.model_provider(tenant, &provider.upstream.id).await?;
        Ok(answer.result)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn info(id: &str, price: &str) -> pb::ModelInfo {
        pb::ModelInfo {
            id: id.into(),
            price: price.into(),
            context_tokens_max: 900,
            output_tokens_max: 90,
            ..Default::default()
        }
    }

    fn provider(preset: &str, names: &[&str]) -> Provider {
        let model = |name: &&str| m::DeclaredModel {
            name: (*name).into(),
            output_tokens_max: 7,
            ..Default::default()
        };
        let settings = m::ModelProvider {
            preset: preset.into(),
            models: names.iter().map(model).collect(),
            ..Default::default()
        };
        let upstream = m::Upstream { models: Some(Box::new(settings)), ..Default::default() };
        Provider {
            upstream,
            revision: 1,
            may_change: true,
            prices: names.iter().map(|name| info(name, "p")).collect(),
            nodes: Vec::new(),
        }
    }

    fn names(provider: &Provider, models: Vec<pb::ModelInfo>, all: bool, prune: bool) -> Vec<String> {
        let test = pb::TryUpstreamResponse { models, ..Default::default() };
        let synced = provider.synced(Some(&test), &SyncOptions { all, prune, ..Default::default() });
        synced.into_iter().map(|model| model.name).collect()
    }

    #[test]
    fn models_are_added_and_removed_only_on_request() {
        let listed = || vec![info("a", ""), info("c:1", ""), info("c/1", "")];
        let stored = provider("openai", &["a", "b"]);
        assert_eq!(names(&provider("openai", &[]), listed(), false, false), ["a", "c-1"]);
        assert_eq!(names(&stored, listed(), false, false), ["a", "b"]);
        assert_eq!(names(&stored, listed(), true, false), ["a", "b", "c-1"]);
        assert_eq!(names(&stored, listed(), false, true), ["a"]);
        assert_eq!(names(&stored, Vec::new(), true, true), ["a", "b"]);
        assert_eq!(names(&provider("azure", &["b"]), listed(), true, true), ["b"]);
    }

    #[test]
    fn priced_models_come_first_in_a_list_that_does_not_fit() {
        let listed = (0..MODELS_PER_PROVIDER_MAX).map(|n| info(&format!("m{n}"), "")).chain([info("z", "p")]);
        let names = names(&provider("openai", &[]), listed.collect(), false, false);
        assert_eq!((names.len(), names[0].as_str()), (MODELS_PER_PROVIDER_MAX, "z"));
    }

    #[test]
    fn stored_limits_stay_unless_new_ones_are_given() {
        let stored = provider("openai", &["a", "b"]);
        let options =
            SyncOptions { declare: stored.declared()[1..].to_vec(), output_tokens: 5, ..Default::default() };
        let test = pb::TryUpstreamResponse { models: vec![info("a", "")], ..Default::default() };
        let models = stored.synced(Some(&test), &options);
        let limits: Vec<_> =
            models.iter().map(|one| (one.context_tokens_max, one.output_tokens_max)).collect();
        assert_eq!(limits, [(900, 7), (0, 5)]);
    }
}
