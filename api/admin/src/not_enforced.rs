//! Lists the settings of a tenant that are stored without their effect, each as `NAME=VALUE (REASON)`.

use std::fmt::Display;

use only1mcp_domain::State;
use only1mcp_domain::model::{
    Branding, CostTags, IsolationMode, Quota, ResourceQuotas, SealMode, Tenant, TenantStatus, TenantTier,
};
use only1mcp_domain::placement::TenantPlacement;

pub(crate) fn tenant(state: &State, tenant: &Tenant) -> Vec<String> {
    let mut out = Settings::default();
    out.placement(state, tenant);
    out.isolation(tenant);
    if tenant.key.is_none() {
        let reason = "not enforced yet: the tenant has no key of its own";
        out.text("data_region", &tenant.data_region, reason);
        out.text("encryption_key_id", &tenant.encryption_key_id, reason);
    }
    out.quotas(state, tenant);
    let logo_url = tenant.branding.as_ref().map_or("", |branding| &branding.logo_url);
    if Branding::image_in(logo_url).is_none() {
        let reason =
            "pages load nothing from other hosts; use a base64 data: URL of a PNG, JPEG, WebP or SVG image";
        out.text("branding.logo_url", logo_url, reason);
    }
    let reason = "for reference only; a schedule delivers statements to its sinks";
    out.text("billing_account.contact", &tenant.billing_account.contact, reason);
    out.0
}

#[derive(Default)]
struct Settings(Vec<String>);

impl Settings {
    fn add(&mut self, name: &str, value: impl Display, reason: &str) {
        self.0.push(format!("{name}={value} ({reason})"));
    }

    fn text(&mut self, name: &str, value: &str, reason: &str) {
        if !value.is_empty() {
            self.add(name, value, reason);
        }
    }

    fn quota(&mut self, name: &str, quota: Quota, reason: &str) {
        if let Quota::AtMost(max) = quota {
            self.add(name, max, reason);
        }
    }

    fn placement(&mut self, state: &State, tenant: &Tenant) {
        let (mode, missing, wanted) = match &tenant.isolation_mode {
            IsolationMode::Logical { .. } => return,
            IsolationMode::Hybrid { dedicated_nodes, .. } => {
                ("hybrid", "dedicated_nodes is empty", dedicated_nodes.as_slice())
            }
            IsolationMode::Physical { .. } => {
                ("physical", "dedicated_cluster is not an https:// URL", [].as_slice())
            }
        };
        match state.own_place(tenant) {
            None if tenant.status == TenantStatus::Closed => {
                self.add("isolation_mode", mode, "the tenant is closed")
            }
            None => self.add("isolation_mode", mode, &format!("not enforced yet: {missing}")),
            Some(TenantPlacement::Nodes(nodes)) if nodes.len() < wanted.len() => {
                let reason = format!(
                    "{} of them can serve the tenant; the others are not members, or outside its region",
                    nodes.len()
                );
                self.add("dedicated_nodes", joined(wanted), &reason);
            }
            Some(TenantPlacement::Nodes(_)) => {}
            Some(TenantPlacement::Cluster(_)) => self.forwarded(tenant),
        }
    }

    /// Lists the settings for calls that differ from their defaults, if another cluster serves those calls.
    fn forwarded(&mut self, tenant: &Tenant) {
        let reason = "the dedicated cluster authorizes calls; set it there too";
        self.text("ip_allowlist", &joined(&tenant.network_config.ip_allowlist), reason);
        self.text("allowed_origins", &joined(&tenant.network_config.allowed_origins), reason);
        self.text("cost_center", &tenant.cost_center, reason);
        for (name, is_set) in [
            ("constraints", !tenant.constraints.is_unrestricted()),
            ("quotas", tenant.quotas != ResourceQuotas::template(tenant.tier)),
            ("seal_mode", tenant.seal_mode != SealMode::Sealed),
            ("tool_seal_modes", !tenant.tool_seal_modes.is_empty()),
            ("shared_upstreams", tenant.shared_upstreams.is_some()),
            ("cost_tags", tenant.cost_tags != CostTags::default()),
        ] {
            if is_set {
                self.add(name, "set", reason);
            }
        }
    }

    fn isolation(&mut self, tenant: &Tenant) {
        match &tenant.isolation_mode {
            IsolationMode::Logical { namespace, database_schema } => {
                if namespace != tenant.id.as_str() {
                    self.text("namespace", namespace, "the tenant's id is its namespace");
                }
                let reason = "there is no external database; records are separated by the tenant's id";
                self.text("database_schema", database_schema, reason);
            }
            IsolationMode::Hybrid { shared_storage: true, .. } => {}
            IsolationMode::Hybrid { shared_storage: false, .. } => {
                let reason = "every node stores every tenant's state and audit trail; use physical isolation";
                self.add("shared_storage", false, reason);
            }
            IsolationMode::Physical { dedicated_database, dedicated_network, .. } => {
                let reason = "there is no external database; the dedicated cluster uses its own disks";
                self.text("dedicated_database", dedicated_database, reason);
                let reason = "no network is created or checked; deploy the dedicated cluster in it";
                self.text("dedicated_network", dedicated_network, reason);
            }
        }
    }

    fn quotas(&mut self, state: &State, Tenant { id, quotas, .. }: &Tenant) {
        if !state.counts_tokens(id) {
            let reason = "counts only tokens that a metering reports; set count_tokens to count all";
            self.quota("max_tokens_per_day", quotas.max_tokens_per_day, reason);
        }
        if id.is_system() {
            let tier = state.cluster.as_ref().and_then(|cluster| cluster.default_tier);
            let initial = ResourceQuotas::template(tier.unwrap_or(TenantTier::Enterprise));
            for (name, quota, initial) in [
                ("cpu_millicores", quotas.cpu_millicores, initial.cpu_millicores),
                ("memory_mib", quotas.memory_mib, initial.memory_mib),
                ("storage_mib", quotas.storage_mib, initial.storage_mib),
                ("max_backends", quotas.max_backends, initial.max_backends),
                ("max_users", quotas.max_users, initial.max_users),
            ] {
                if quota != initial {
                    self.quota(name, quota, "the operators' tenant is exempt");
                }
            }
        }
    }
}

fn joined(values: &[impl ToString]) -> String {
    values.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}
