//! Catalogs: how a tenant's tools are presented to clients, and which of its servers are public.

use crate::decide::upstream_in;
use crate::ids::{RecordId, TenantId, UpstreamId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{Upstream, VirtualServer};
use crate::state::State;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Catalogue {
    pub tenant: TenantId,
    pub id: RecordId,
    /// Where clients reach the gateway, without a path.
    pub address: String,
    /// Begins the names of published servers, as `com.example`.
    pub namespace: String,
    /// Ids of virtual servers and upstreams.
    pub published: Vec<String>,
    /// A client that would see more tools gets a search instead; 0 for no limit.
    pub tools_max: u32,
    /// The tools that are listed beside the search.
    pub most_used: u32,
    /// Whether the tools of the tenant's own upstreams are pinned. `None`: only those of `system`.
    pub pin_tools: Option<bool>,
    pub unpinned: Vec<String>,
    /// Clients of 2026-07-28 are told to use an earlier version.
    pub sessions_only: bool,
}

impl Catalogue {
    /// A catalogue that changes nothing.
    pub fn new(tenant: TenantId, id: RecordId) -> Self {
        let (address, namespace, published, unpinned) = Default::default();
        Self {
            tenant,
            id,
            address,
            namespace,
            published,
            tools_max: 0,
            most_used: 0,
            pin_tools: None,
            unpinned,
            sessions_only: false,
        }
    }
}

impl State {
    pub fn catalogue<'s>(&'s self, tenant: &'s TenantId) -> Option<&'s Catalogue> {
        of_tenant(&self.plain.catalogues, tenant).next()
    }

    /// Returns what is served at `/s/{name}/mcp`: a virtual server, or else a published upstream.
    pub fn virtual_server(&self, tenant: &TenantId, name: &str) -> Option<VirtualServer> {
        let key = (tenant.clone(), RecordId::new(name).ok()?);
        if let Some(found) = self.plain.virtual_servers.get(&key) {
            return Some(found.value.clone());
        }
        self.catalogue(tenant)?.published.iter().find(|id| *id == name)?;
        let description = upstream_in(self, tenant, &UpstreamId::new(name).ok()?)?.description.clone();
        Some(VirtualServer { description, ..VirtualServer::of_upstream(key.0, key.1) })
    }

    /// One that knows who asks may show each caller other tools, so it is pinned only on request.
    pub fn is_pinned(&self, upstream: &Upstream) -> bool {
        let catalogue = self.catalogue(&upstream.tenant);
        self.feature_level() >= limits::FEATURE_LEVEL_CATALOGUE
            && catalogue
                .and_then(|one| one.pin_tools)
                .unwrap_or(upstream.tenant.is_system() && !upstream.is_personal())
            && !catalogue.is_some_and(|one| one.unpinned.iter().any(|id| id == upstream.id.as_str()))
    }
}
