//! Tenants.

use std::collections::BTreeMap;

use only1mcp_domain::model::{
    BillingAccount, Branding, CostTags, IsolationMode, NetworkConfig, Quota, ResourceQuotas, SealMode,
    Tenant, TenantStatus, TenantTier,
};

use crate::codec::error::DecodeError;
use crate::codec::fields::enumeration;
use crate::codec::messages::{codecs, messages};
use crate::codec::parts::{required, wire_enum};
use crate::model;

wire_enum!(TenantTier, model::TenantTier, "TenantTier", [Starter, Professional, Enterprise, Unlimited]);
wire_enum!(TenantStatus, model::TenantStatus, "TenantStatus", [Active, Suspended, Closed]);

impl From<&IsolationMode> for model::IsolationMode {
    fn from(isolation: &IsolationMode) -> Self {
        use model::isolation_mode::Mode;
        let mode = match isolation.clone() {
            IsolationMode::Logical { namespace, database_schema } => {
                Mode::Logical(model::LogicalIsolation { namespace, database_schema })
            }
            IsolationMode::Hybrid { dedicated_nodes, shared_storage } => {
                Mode::Hybrid(model::HybridIsolation { dedicated_nodes, shared_storage })
            }
            IsolationMode::Physical { dedicated_cluster, dedicated_database, dedicated_network } => {
                Mode::Physical(model::PhysicalIsolation {
                    dedicated_cluster,
                    dedicated_database,
                    dedicated_network,
                })
            }
        };
        Self { mode: Some(mode) }
    }
}

impl TryFrom<model::IsolationMode> for IsolationMode {
    type Error = DecodeError;

    fn try_from(wire: model::IsolationMode) -> Result<Self, DecodeError> {
        use model::isolation_mode::Mode;
        Ok(match required("IsolationMode.mode", wire.mode)? {
            Mode::Logical(mode) => {
                Self::Logical { namespace: mode.namespace, database_schema: mode.database_schema }
            }
            Mode::Hybrid(mode) => {
                Self::Hybrid { dedicated_nodes: mode.dedicated_nodes, shared_storage: mode.shared_storage }
            }
            Mode::Physical(mode) => Self::Physical {
                dedicated_cluster: mode.dedicated_cluster,
                dedicated_database: mode.dedicated_database,
                dedicated_network: mode.dedicated_network,
            },
        })
    }
}

codecs! {
    quota[] Quota => Option<u64>,
        |value| if let Quota::AtMost(bound) = value { Some(*bound) } else { None },
        |_, wire| Ok(wire.map_or(Quota::Unlimited, Quota::AtMost));
    seal_modes[] BTreeMap<String, SealMode> => BTreeMap<String, i32>,
        |value| value.iter().map(|(tool, mode)| (tool.clone(), enumeration::write(mode))).collect(),
        |what, wire| wire.into_iter().map(|(tool, mode)| Ok((tool, enumeration::read(what, mode)?))).collect();
}

messages! {
    ResourceQuotas <=> model::ResourceQuotas {
        max_concurrent_requests: quota, max_requests_per_minute: quota, cpu_millicores: quota, memory_mib: quota,
        storage_mib: quota, max_backends: quota, max_users: quota, max_tokens_per_day: quota, max_context_size: quota,
        bandwidth_mbps: quota, max_connections: quota,
    }
    NetworkConfig <=> model::NetworkConfig { ip_allowlist: parsed_list, allowed_origins }
    CostTags <=> model::CostTags { fixed, attributes, call_keys }
    Branding <=> model::Branding { display_name, logo_url }
    BillingAccount <=> model::BillingAccount { id, contact }
    Tenant <=> model::Tenant {
        billing_account: message, id: text, name, tier: enumeration, isolation_mode: message, quotas: message,
        network_config: message, data_region, encryption_key_id, custom_domain, branding: optional_message,
        cost_center, created_at as created_at_ms: number, updated_at as updated_at_ms: number, status: enumeration,
        seal_mode: enumeration, tool_seal_modes: seal_modes, shared_upstreams: optional_text_list,
        constraints: message, count_tokens, cost_tags: unless_default, reporting_zone, fiscal_year_start,
        key: optional_message,
    }
}
