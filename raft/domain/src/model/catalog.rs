//! Catalogs: how a tenant's tools are presented to clients, and which of its servers are public.

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{KindGroup, KindInfo, ReplayImpact, Upstream};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Catalog {
    pub tenant: TenantId,
    pub id: RecordId,
    /// Where clients reach the gateway, without a path.
    pub address: String,
    /// The name prefix of published servers, such as `com.example`.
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
    /// Clients of 2026-07-28 are directed to an earlier protocol version.
    pub sessions_only: bool,
}

impl Catalog {
    /// A catalog with default settings.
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
    pub fn catalog<'s>(&'s self, tenant: &'s TenantId) -> Option<&'s Catalog> {
        of_tenant(&self.plain.catalogs, tenant).next()
    }

    /// An upstream that identifies callers may list different tools for each, so it is pinned only on request.
    pub fn is_pinned(&self, upstream: &Upstream) -> bool {
        let catalog = self.catalog(&upstream.tenant);
        self.feature_level() >= limits::release_17::CATALOG
            && !upstream.is_model_provider()
            && catalog
                .and_then(|one| one.pin_tools)
                .unwrap_or(upstream.tenant.is_system() && !upstream.is_personal())
            && !catalog.is_some_and(|one| one.unpinned.iter().any(|id| id == upstream.id.as_str()))
    }
}

impl Record for Catalog {
    const INFO: KindInfo = KindInfo::new("catalogue", "catalog")
        .summary("Shortens long tool lists for clients, and sets whether changed tools need approval.")
        .listed(KindGroup::Upstreams, 30)
        .columns("address published tools_max pin_tools")
        .main("address namespace tools_max most_used pin_tools published")
        .impact(ReplayImpact::Everything);
    const BOUND: CountBound = (|_| 1, "catalogues in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.address, &self.namespace]),
            texts(&self.published),
            texts(&self.unpinned),
        ])
    }
}
