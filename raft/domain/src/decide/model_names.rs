//! Resolves the model name of a request to declared models. This allows nothing: each target needs its own decision.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::decide::{CompiledPolicy, split_item};
use crate::ids::{RecordId, TenantId, UpstreamId};
use crate::lookup::of_tenant;
use crate::model::{DeclaredModel, ModelAlias, ModelApi, TargetRank, Upstream};
use crate::state::State;

/// A declared model with its provider.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ModelTarget {
    /// The stored record, whose secrets may be encrypted or references.
    pub upstream: Arc<Upstream>,
    pub model: DeclaredModel,
    /// `PROVIDER__NAME`
    pub item: String,
    pub rank: TargetRank,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum UnresolvedModel {
    Unknown,
    /// The name means these models, but none of their providers serves the API.
    OtherApi(Vec<ModelTarget>),
}

/// A name that requests can use: an alias, or `PROVIDER__NAME`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListedModel {
    pub name: String,
    pub targets: Vec<ModelTarget>,
}

impl ModelTarget {
    fn new(upstream: &Arc<Upstream>, model: &DeclaredModel) -> Self {
        let item = format!("{}__{}", upstream.id, model.name);
        Self {
            upstream: upstream.clone(),
            model: model.clone(),
            item,
            rank: TargetRank { priority: 1, weight: 1 },
        }
    }

    /// Finds a model by its name, or else by the provider's id for it.
    fn find(upstream: &Arc<Upstream>, name: &str) -> Option<Self> {
        let provider = upstream.model_provider()?;
        let by_id = || provider.models.iter().find(|model| model.provider_id() == name);
        Some(Self::new(upstream, provider.model(name).or_else(by_id)?))
    }

    /// Finds the newest dated form of a name. Anthropic accepts `claude-haiku-4-5` and `claude-opus-4-0`, but lists only
    /// `claude-haiku-4-5-20251001` and `claude-opus-4-20250514`.
    fn newest_snapshot(upstream: &Arc<Upstream>, name: &str) -> Option<Self> {
        let name = name.strip_suffix("-latest").or(name.strip_suffix("-0")).unwrap_or(name);
        let is_snapshot = |model: &&DeclaredModel| {
            let date = model.provider_id().strip_prefix(name).and_then(|rest| rest.strip_prefix("-20"));
            date.is_some_and(|date| date.len() == 6 && date.bytes().all(|byte| byte.is_ascii_digit()))
        };
        let snapshots = upstream.model_provider()?.models.iter().filter(is_snapshot);
        let mut newest = Self::new(upstream, snapshots.clone().max_by_key(|model| model.provider_id())?);
        newest.model.declared_at_ms = snapshots.map(|model| model.declared_at_ms).min()?;
        Some(newest)
    }

    fn serves(&self, api: ModelApi) -> bool {
        self.upstream.model_provider().is_some_and(|provider| provider.serves(api))
    }

    fn is_disabled(&self) -> bool {
        !self.upstream.enabled || self.upstream.disabled_tools.contains(&self.model.name)
    }
}

impl CompiledPolicy {
    /// Returns the models to try, by priority; at least one. `requested` is an alias, or else `PROVIDER__NAME` or
    /// `PROVIDER/NAME`, or else a name or id at any provider, or else such an id without its date, or else
    /// `MODEL@ALIAS`. Disabled models come last, so that a refusal can say why.
    pub fn resolve_model(
        &self,
        state: &State,
        tenant: &TenantId,
        api: ModelApi,
        requested: &str,
    ) -> Result<Vec<ModelTarget>, UnresolvedModel> {
        let named = self
            .by_alias(state, tenant, requested)
            .or_else(|| self.by_qualified_name(tenant, requested).map(|target| vec![target]))
            .or_else(|| Some(self.at_any_provider(tenant, api, requested)).filter(|found| !found.is_empty()))
            // Agents choose their features by the first part. It is not checked, so that an alias can change its targets.
            .or_else(|| self.by_alias(state, tenant, requested.split_once('@')?.1))
            .unwrap_or_default();
        if named.is_empty() {
            return Err(UnresolvedModel::Unknown);
        }
        let (mut targets, others): (Vec<_>, Vec<_>) =
            named.into_iter().partition(|target| target.serves(api));
        targets.sort_by_key(|target| (target.is_disabled(), target.rank.priority));
        if targets.is_empty() { Err(UnresolvedModel::OtherApi(others)) } else { Ok(targets) }
    }

    /// Returns the tenant's aliases that have a target, then its declared models, enabled or not.
    pub fn listed_models(&self, state: &State, tenant: &TenantId) -> Vec<ListedModel> {
        let (all, system) = (&state.plain.model_aliases, TenantId::system());
        let aliases: BTreeMap<_, _> =
            of_tenant(all, &system).chain(of_tenant(all, tenant)).map(|alias| (&alias.id, alias)).collect();
        let mut listed: Vec<_> = aliases
            .into_values()
            .map(|alias| ListedModel {
                name: alias.id.to_string(),
                targets: self.alias_targets(tenant, alias),
            })
            .filter(|alias| !alias.targets.is_empty())
            .collect();
        for upstream in self.model_providers(tenant) {
            for model in upstream.model_provider().into_iter().flat_map(|provider| &provider.models) {
                let target = ModelTarget::new(upstream, model);
                listed.push(ListedModel { name: target.item.clone(), targets: vec![target] });
            }
        }
        listed
    }

    /// A shared alias does not exist for a tenant that sees none of its targets.
    fn by_alias(&self, state: &State, tenant: &TenantId, name: &str) -> Option<Vec<ModelTarget>> {
        let id = RecordId::new(name).ok()?;
        let of = |owner: TenantId| {
            let alias = state.plain.model_aliases.get(&(owner, id.clone()))?;
            Some(self.alias_targets(tenant, &alias.value))
        };
        of(tenant.clone()).or_else(|| of(TenantId::system()).filter(|targets| !targets.is_empty()))
    }

    fn alias_targets(&self, tenant: &TenantId, alias: &ModelAlias) -> Vec<ModelTarget> {
        let ranks = TargetRank::of(&alias.targets, &alias.weights, &alias.priorities);
        let ranked = |(item, rank): (&String, _)| Some(ModelTarget { rank, ..self.by_item(tenant, item)? });
        alias.targets.iter().zip(ranks).filter_map(ranked).collect()
    }

    fn by_item(&self, tenant: &TenantId, item: &str) -> Option<ModelTarget> {
        let (id, name) = split_item(item)?;
        let upstream = self.upstream(tenant, &UpstreamId::new(id).ok()?)?;
        Some(ModelTarget::new(upstream, upstream.declared_model(name)?))
    }

    fn by_qualified_name(&self, tenant: &TenantId, name: &str) -> Option<ModelTarget> {
        self.by_item(tenant, name).or_else(|| {
            let (id, name) = name.split_once('/')?;
            let upstream = self.upstream(tenant, &UpstreamId::new(id).ok()?)?;
            ModelTarget::find(upstream, name).or_else(|| ModelTarget::newest_snapshot(upstream, name))
        })
    }

    /// The model that was declared first comes first, so that adding one moves no traffic.
    fn at_any_provider(&self, tenant: &TenantId, api: ModelApi, name: &str) -> Vec<ModelTarget> {
        let providers = || self.model_providers(tenant).into_iter();
        let declared_at = |target: &ModelTarget| target.model.declared_at_ms;
        let mut found: Vec<_> =
            providers().filter_map(|upstream| ModelTarget::find(upstream, name)).collect();
        let first = found.iter().filter(|target| target.serves(api)).map(declared_at).min();
        let snapshots = providers().filter_map(|upstream| ModelTarget::newest_snapshot(upstream, name));
        found.extend(snapshots.filter(|snapshot| first.is_none_or(|first| declared_at(snapshot) < first)));
        found.sort_by_key(declared_at);
        for (target, priority) in found.iter_mut().zip(1..) {
            target.rank.priority = priority;
        }
        found
    }
}
