//! Items (tools, prompts, resources, models) by exposed name, and the upstreams behind them as one tenant sees them.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::decide::index::Index;
use crate::decide::uri::Resource;
use crate::decide::{CompiledPolicy, ItemClass, Reason};
use crate::ids::{RecordId, TenantId, UpstreamId};
use crate::model::{Environment, Tenant, Upstream, VirtualServer};
use crate::state::State;

/// Separates the upstream's id, which cannot contain it, from the item's own name.
const SEPARATOR: &str = "__";

/// Splits an exposed name into the upstream's id and the item's own name. `None` if `item` is not of the form
/// `upstream__name`.
pub fn split_item(item: &str) -> Option<(&str, &str)> {
    // Comparing bytes takes a quarter of the time of the general search.
    let at = item.as_bytes().windows(SEPARATOR.len()).position(|pair| pair == SEPARATOR.as_bytes())?;
    item.get(..at).zip(item.get(at + SEPARATOR.len()..))
}

#[derive(Clone, Debug)]
struct CompiledUpstream {
    record: Arc<Upstream>,
    /// Of the record, which a decision need not read.
    enabled: bool,
    is_model_provider: bool,
    environment: Environment,
    disabled_tools: Index<String, ()>,
}

impl CompiledUpstream {
    /// `name` is the item's own name.
    fn disables(&self, item: &str, name: &str) -> bool {
        let Upstream { id, disabled_tools, .. } = &*self.record;
        self.disabled_tools.contains(name)
            || Resource::of(item).is_some_and(|uri| {
                let mut names = disabled_tools.iter().filter(|name| !name.contains('*'));
                names.any(|name| uri.is_restricted_by(&format!("{id}{SEPARATOR}{name}")))
            })
    }
}

/// A tenant's own upstreams, and which of the shared ones it may see.
#[derive(Clone, Debug, Default)]
pub(super) struct Upstreams {
    own: Index<UpstreamId, CompiledUpstream>,
    /// The model providers among `own`, by id.
    providers: Vec<Arc<Upstream>>,
    /// `None`: all.
    shared: Option<Index<UpstreamId, ()>>,
}

impl Upstreams {
    pub(super) fn new<'s>(tenant: &Tenant, own: impl Iterator<Item = &'s Upstream>) -> Self {
        let compiled = |upstream: &Upstream| CompiledUpstream {
            record: Arc::new(upstream.clone()),
            enabled: upstream.enabled,
            is_model_provider: upstream.is_model_provider(),
            environment: upstream.environment,
            disabled_tools: Index::new(upstream.disabled_tools.iter().map(|tool| (tool.clone(), ()))),
        };
        let shared = tenant.shared_upstreams.as_ref();
        let own: Vec<CompiledUpstream> = own.map(compiled).collect();
        let records = own.iter().map(|upstream| &upstream.record);
        Self {
            providers: records.filter(|record| record.is_model_provider()).cloned().collect(),
            own: Index::new(own.into_iter().map(|upstream| (upstream.record.id.clone(), upstream))),
            shared: shared.map(|ids| Index::new(ids.iter().map(|id| (id.clone(), ())))),
        }
    }

    fn sees_shared(&self, id: &str) -> bool {
        self.shared.as_ref().is_none_or(|shared| shared.contains(id))
    }

    fn find<'u>(&'u self, shared: Option<&'u Self>, id: &str) -> Option<&'u CompiledUpstream> {
        let of_others = || shared.filter(|_| self.sees_shared(id)).and_then(|shared| shared.own.get(id));
        self.own.get(id).or_else(of_others)
    }

    /// Looks at the item's upstream. `shared` are the upstreams of `system`. The tenant's own upstream wins over a shared one
    /// with the same id.
    pub(super) fn offer(&self, shared: Option<&Self>, item: &str) -> ItemAvailability {
        let Some((id, name)) = split_item(item) else { return ItemAvailability::without_upstream(Ok(())) };
        let Some(upstream) = self.find(shared, id) else {
            return ItemAvailability::without_upstream(Err(Reason::UpstreamUnknown));
        };
        let class = if upstream.is_model_provider { ItemClass::at_provider(name) } else { ItemClass::Mcp };
        let usable = match upstream.enabled {
            false => Err(Reason::UpstreamDisabled),
            true if upstream.disables(item, name) => Err(Reason::ToolDisabled),
            true if class == ItemClass::Model && upstream.record.declared_model(name).is_none() => {
                Err(Reason::ModelUnknown)
            }
            true => Ok(()),
        };
        ItemAvailability { usable, class, environment: upstream.environment }
    }
}

/// What an item's upstream means for a decision.
#[derive(Clone, Copy, Debug)]
pub(super) struct ItemAvailability {
    /// The upstream exists and is enabled, and the item is not disabled.
    pub(super) usable: Result<(), Reason>,
    pub(super) class: ItemClass,
    pub(super) environment: Environment,
}

impl ItemAvailability {
    pub(super) fn without_upstream(usable: Result<(), Reason>) -> Self {
        Self { usable, class: ItemClass::Mcp, environment: Environment::Production }
    }
}

impl CompiledPolicy {
    /// Checks whether `item` can be called from `tenant` by anybody: its upstream exists and is enabled, and the item
    /// is not disabled. An item without an upstream's prefix passes.
    /// Errors: `TenantUnknown`, `UpstreamUnknown`, `UpstreamDisabled`, `ToolDisabled`, `ModelUnknown`.
    pub fn check_item(&self, tenant: &TenantId, item: &str) -> Result<(), Reason> {
        let upstreams = &self.tenant(tenant).ok_or(Reason::TenantUnknown)?.upstreams;
        upstreams.offer(self.shared_upstreams(), item).usable
    }

    /// Returns the upstream that `id` means in `tenant`, enabled or not: its own, or a shared one that it may see.
    pub fn upstream(&self, tenant: &TenantId, id: &UpstreamId) -> Option<&Arc<Upstream>> {
        let found = self.tenant(tenant)?.upstreams.find(self.shared_upstreams(), id.as_str())?;
        Some(&found.record)
    }

    /// Returns all upstreams that the tenant can use, enabled or not, by id.
    pub fn upstreams(&self, tenant: &TenantId) -> Vec<&Arc<Upstream>> {
        let Some(own) = self.tenant(tenant).map(|tenant| &tenant.upstreams) else { return Vec::new() };
        let shared = self.shared_upstreams().into_iter().flat_map(|shared| shared.own.iter());
        let visible = shared.filter(|(id, _)| own.sees_shared(id.as_str()));
        let by_id: BTreeMap<&UpstreamId, &Arc<Upstream>> =
            visible.chain(own.own.iter()).map(|(id, upstream)| (id, &upstream.record)).collect();
        by_id.into_values().collect()
    }

    /// Returns those of [`Self::upstreams`] that are not model providers.
    pub fn mcp_upstreams(&self, tenant: &TenantId) -> Vec<&Arc<Upstream>> {
        self.upstreams(tenant).into_iter().filter(|upstream| !upstream.is_model_provider()).collect()
    }

    /// Returns the model providers that the tenant can use, enabled or not: its own by id, then the shared ones.
    pub fn model_providers(&self, tenant: &TenantId) -> Vec<&Arc<Upstream>> {
        let Some(own) = self.tenant(tenant).map(|tenant| &tenant.upstreams) else { return Vec::new() };
        let shared = self.shared_upstreams().into_iter().flat_map(|shared| &shared.providers);
        let is_visible = |id: &str| own.sees_shared(id) && own.own.get(id).is_none();
        own.providers.iter().chain(shared.filter(|upstream| is_visible(upstream.id.as_str()))).collect()
    }

    pub(super) fn shared_upstreams(&self) -> Option<&Upstreams> {
        self.system().map(|system| &*system.upstreams)
    }
}

/// Returns the upstream that `id` means in `tenant`, enabled or not: its own, or a shared one that it may see.
pub fn upstream_in<'s>(state: &'s State, tenant: &TenantId, id: &UpstreamId) -> Option<&'s Upstream> {
    let of = |owner: &TenantId| state.upstreams.get(&(owner.clone(), id.clone())).map(|found| &found.value);
    let narrowed = &state.tenants.get(tenant)?.value.shared_upstreams;
    let visible = narrowed.as_ref().is_none_or(|ids| ids.contains(id));
    of(tenant).or_else(|| visible.then(|| of(&TenantId::system())).flatten())
}

impl State {
    /// Returns what is served at `/s/{name}/mcp`: a virtual server, or else a published upstream.
    pub fn virtual_server(&self, tenant: &TenantId, name: &str) -> Option<VirtualServer> {
        let key = (tenant.clone(), RecordId::new(name).ok()?);
        if let Some(found) = self.plain.virtual_servers.get(&key) {
            return Some(found.value.clone());
        }
        self.catalog(tenant)?.published.iter().find(|id| *id == name)?;
        let upstream = upstream_in(self, tenant, &UpstreamId::new(name).ok()?);
        let description = upstream.filter(|upstream| !upstream.is_model_provider())?.description.clone();
        Some(VirtualServer { description, ..VirtualServer::of_upstream(key.0, key.1) })
    }
}
