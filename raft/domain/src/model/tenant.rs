//! A tenant: the boundary of isolation and billing.
//! Source: specification, "Tenant Isolation Model" and "Tenant Provisioning Pipeline".

use std::collections::BTreeMap;

use crate::ids::{TenantId, UpstreamId};
use crate::limits;
use crate::lookup::Lookup;
use crate::model::{
    CallConditions, Constraints, CostTags, KindGroup, KindInfo, ReplayImpact, SealMode, TenantKey,
};
use crate::records::{CountBound, Keyed, Record, constraints_bytes, networks_bytes, sum, texts};
use crate::state::State;
use crate::time::TimestampMs;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TenantTier {
    Starter,
    Professional,
    Enterprise,
    /// Has no quotas.
    Unlimited,
}

impl crate::State {
    /// Returns the tier of a tenant that names none.
    pub fn default_tier(&self) -> TenantTier {
        self.cluster.as_ref().and_then(|cluster| cluster.default_tier).unwrap_or(TenantTier::Starter)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TenantStatus {
    Active,
    /// Refuses every call of its principals; its records stay.
    Suspended,
    /// Like `Suspended`, and its id is never used again.
    Closed,
}

/// How a tenant is isolated. [`crate::placement`] says what follows from it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum IsolationMode {
    Logical { namespace: String, database_schema: String },
    Hybrid { dedicated_nodes: Vec<u64>, shared_storage: bool },
    Physical { dedicated_cluster: String, dedicated_database: String, dedicated_network: String },
}

/// A bound that may be absent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Quota {
    Unlimited,
    AtMost(u64),
}

/// A tenant's quotas. `max_requests_per_minute`, `max_concurrent_requests` and `max_connections` are limits of the
/// ledger. Users and backends are counted when they are created.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ResourceQuotas {
    pub max_concurrent_requests: Quota,
    pub max_requests_per_minute: Quota,
    /// Units: thousandths of a core.
    pub cpu_millicores: Quota,
    /// Units: MiB.
    pub memory_mib: Quota,
    /// Units: MiB.
    pub storage_mib: Quota,
    pub max_backends: Quota,
    pub max_users: Quota,
    pub max_tokens_per_day: Quota,
    pub max_context_size: Quota,
    pub bandwidth_mbps: Quota,
    pub max_connections: Quota,
}

impl ResourceQuotas {
    /// Returns the specification's template for `tier`. A quota that it does not name is unlimited.
    pub fn template(tier: TenantTier) -> Self {
        use Quota::{AtMost, Unlimited};
        let of = |requests, minute, cpu, memory, storage, backends, users, tokens| Self {
            max_concurrent_requests: AtMost(requests),
            max_requests_per_minute: AtMost(minute),
            cpu_millicores: AtMost(cpu),
            memory_mib: AtMost(memory),
            storage_mib: AtMost(storage),
            max_backends: backends,
            max_users: users,
            max_tokens_per_day: tokens,
            max_context_size: Unlimited,
            bandwidth_mbps: Unlimited,
            max_connections: Unlimited,
        };
        match tier {
            TenantTier::Starter => {
                of(10, 100, 500, 1 << 10, 10 << 10, AtMost(5), AtMost(10), AtMost(100_000))
            }
            TenantTier::Professional => {
                of(100, 1_000, 4_000, 8 << 10, 100 << 10, AtMost(50), AtMost(100), AtMost(1_000_000))
            }
            TenantTier::Enterprise => {
                of(1_000, 10_000, 32_000, 64 << 10, 1_000 << 10, Unlimited, Unlimited, Unlimited)
            }
            TenantTier::Unlimited => Self {
                max_concurrent_requests: Unlimited,
                max_requests_per_minute: Unlimited,
                cpu_millicores: Unlimited,
                memory_mib: Unlimited,
                storage_mib: Unlimited,
                ..Self::template(TenantTier::Enterprise)
            },
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NetworkConfig {
    /// Calls must come from one of these networks, whatever the role. Empty: anywhere.
    pub ip_allowlist: Vec<ipnet::IpNet>,
    /// The browser origins that the gateway accepts. Requests without an origin are always accepted.
    pub allowed_origins: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Branding {
    pub display_name: String,
    pub logo_url: String,
}

impl Branding {
    /// Returns the media type and base64 of a `data:` URL that pages can show as a logo.
    pub fn image_in(url: &str) -> Option<[&str; 2]> {
        const IMAGE_TYPES: [&str; 4] = ["image/png", "image/jpeg", "image/webp", "image/svg+xml"];
        let (media_type, data) = url.strip_prefix("data:")?.split_once(";base64,")?;
        IMAGE_TYPES.contains(&media_type).then_some([media_type, data])
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct BillingAccount {
    pub id: String,
    pub contact: String,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Tenant {
    pub id: TenantId,
    pub name: String,
    pub tier: TenantTier,
    pub isolation_mode: IsolationMode,
    pub quotas: ResourceQuotas,
    pub network_config: NetworkConfig,
    /// The region in which the tenant's data stays. Empty: anywhere. Nodes elsewhere accept none of its calls.
    pub data_region: String,
    /// The key-encryption key of that data, as the key provider of the region's nodes names it.
    pub encryption_key_id: String,
    /// The tenant's wrapped key, made by the node that proposes the tenant. Without it region and key id have no
    /// effect, as in tenants that had them before [`crate::limits::release_7::RESIDENCY`].
    pub key: Option<TenantKey>,
    /// The host name under which the gateway accepts requests for this tenant. It is unique in the cluster.
    pub custom_domain: Option<String>,
    pub branding: Option<Branding>,
    pub billing_account: BillingAccount,
    pub cost_center: String,
    pub created_at: TimestampMs,
    pub updated_at: TimestampMs,
    pub status: TenantStatus,
    /// When responses of this tenant's calls may leave a node (P2).
    pub seal_mode: SealMode,
    /// Tools with another seal mode, by exposed name (`upstream__tool`).
    pub tool_seal_modes: BTreeMap<String, SealMode>,
    /// Shared upstreams (owned by `system`) that this tenant may see; `None` means all of them.
    pub shared_upstreams: Option<Vec<UpstreamId>>,
    /// Constraints for every call in the tenant, in addition to those of roles and grants.
    pub constraints: Constraints,
    /// The sources of the tags on the tenant's cost records.
    pub cost_tags: CostTags,
    /// Whether [`crate::tokens`] are estimated. `None`, as in tenants from before release 35, means that they are not.
    pub count_tokens: Option<bool>,
    /// The time zone in which the days of reports begin. `None`: UTC.
    pub reporting_zone: Option<String>,
    /// The month in which the fiscal year begins, 1 to 12. `None`: January.
    pub fiscal_year_start: Option<u32>,
}

impl Keyed for Tenant {
    type Key = TenantId;

    fn key(&self) -> Self::Key {
        self.id.clone()
    }

    fn tenant(&self) -> &TenantId {
        &self.id
    }
}

impl Record for Tenant {
    const INFO: KindInfo = KindInfo::new("tenant", "tenant")
        .summary("The name, quotas, branding and network rules of a tenant.")
        .listed(KindGroup::Tenant, 10)
        .columns("tier status data_region")
        .main("id name tier cost_center")
        .impact(ReplayImpact::Scoped);
    const BOUND: CountBound = (|_| limits::TENANTS_MAX, "tenants");

    fn call_conditions(&self) -> Option<&CallConditions> {
        self.constraints.calls.as_deref()
    }

    fn size_bytes(&self) -> usize {
        let isolation = match &self.isolation_mode {
            IsolationMode::Logical { namespace, database_schema } => texts([namespace, database_schema]),
            IsolationMode::Hybrid { dedicated_nodes, .. } => dedicated_nodes.len().saturating_mul(10),
            IsolationMode::Physical { dedicated_cluster, dedicated_database, dedicated_network } => {
                texts([dedicated_cluster, dedicated_database, dedicated_network])
            }
        };
        let branding = self.branding.as_ref();
        sum([
            isolation,
            texts([
                self.id.as_str(),
                &self.name,
                &self.data_region,
                &self.encryption_key_id,
                &self.cost_center,
            ]),
            texts(self.custom_domain.iter()),
            self.key.as_ref().map_or(0, |key| texts([&key.by]).saturating_add(key.bytes.len())),
            branding.map_or(0, |branding| texts([&branding.display_name, &branding.logo_url])),
            texts([&self.billing_account.id, &self.billing_account.contact]),
            texts(&self.network_config.allowed_origins),
            networks_bytes(self.network_config.ip_allowlist.len()),
            texts(self.tool_seal_modes.keys()),
            self.shared_upstreams.as_ref().map_or(0, texts),
            constraints_bytes(&self.constraints),
            texts(self.cost_tags.fixed.iter().flat_map(|(key, value)| [key, value])),
            texts(&self.cost_tags.attributes),
            texts(&self.cost_tags.call_keys),
            self.reporting_zone.as_ref().map_or(0, |zone| texts([zone])),
        ])
    }

    fn count(state: &State, _tenant: &TenantId) -> usize {
        state.tenants.len()
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        if let Some(domain) = old.and_then(|old| old.custom_domain.as_ref()) {
            lookup.domains.remove(domain);
        }
        if let Some((domain, id)) = new.and_then(|new| Some((new.custom_domain.clone()?, new.id.clone()))) {
            lookup.domains.insert(domain, id);
        }
    }
}
