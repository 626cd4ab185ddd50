//! Sample records for the tests of this crate.

use std::collections::BTreeMap;

use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::model::{
    BillingAccount, Constraints, IsolationMode, NetworkConfig, NodeRecord, NodeRole, ResourceQuotas,
    SealMode, Tenant, TenantStatus, TenantTier,
};
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;

const AT: TimestampMs = TimestampMs(1_000_000);

pub(crate) fn versioned<T>(value: T) -> Versioned<T> {
    Versioned { revision: 1, value }
}

/// Returns a tenant with the quotas of the lowest tier.
pub(crate) fn tenant(id: &TenantId) -> Tenant {
    Tenant {
        id: id.clone(),
        name: id.as_str().to_owned(),
        tier: TenantTier::Starter,
        isolation_mode: IsolationMode::Logical { namespace: String::new(), database_schema: String::new() },
        quotas: ResourceQuotas::template(TenantTier::Starter),
        network_config: NetworkConfig::default(),
        data_region: String::new(),
        encryption_key_id: String::new(),
        key: None,
        custom_domain: None,
        branding: None,
        billing_account: BillingAccount::default(),
        cost_center: String::new(),
        created_at: AT,
        updated_at: AT,
        status: TenantStatus::Active,
        seal_mode: SealMode::Sealed,
        tool_seal_modes: BTreeMap::new(),
        shared_upstreams: None,
        cost_tags: Default::default(),
        count_tokens: None,
        reporting_zone: None,
        fiscal_year_start: None,
        constraints: Constraints::default(),
    }
}

pub(crate) fn node(id: u64, role: NodeRole) -> NodeRecord {
    NodeRecord {
        id: NodeId(id),
        name: format!("n{id}"),
        peer_address: String::new(),
        admin_address: String::new(),
        http_address: String::new(),
        region: String::new(),
        zone: String::new(),
        version: String::new(),
        role,
        joined_at: AT,
        signing_key: None,
    }
}
