//! The desired result: the tenant as template, flags and hooks describe it, and the records that come with it.

use std::path::PathBuf;

use anyhow::{Context as _, bail, ensure};
use only1mcp_client::provisioning::{Isolation, administrator_records, mode, monitoring_records, origin};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_proto::model::isolation_mode::Mode;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::plan::{ADMIN, MONITORING, Plan};
use super::provision::Options;

pub(super) struct TenantSpec {
    pub(super) tenant: m::Tenant,
    /// Where people reach the gateway.
    pub(super) address: Option<String>,
    /// The admin address of a physical tenant's cluster, its authority, and the file with an operator's key there.
    pub(super) endpoint: Option<String>,
    pub(super) ca: Option<PathBuf>,
    pub(super) key_file: Option<PathBuf>,
    /// Values that hooks pass to later hooks.
    pub(super) facts: Map<String, Value>,
}

/// The output that a hook may print.
#[derive(Deserialize, Default)]
#[serde(default, deny_unknown_fields)]
struct HookOutput {
    dedicated_nodes: Vec<u64>,
    dedicated_cluster: String,
    dedicated_endpoint: Option<String>,
    dedicated_ca: Option<PathBuf>,
    dedicated_key_file: Option<PathBuf>,
    networks: Vec<String>,
    custom_domain: Option<String>,
    address: Option<String>,
    data_region: String,
    encryption_key: String,
    facts: Map<String, Value>,
}

/// Sets what nobody has said yet.
fn fill<T: Default + PartialEq>(field: &mut T, value: T) {
    if *field == T::default() {
        *field = value;
    }
}

impl TenantSpec {
    pub(super) fn new(tenant: m::Tenant, options: &Options) -> anyhow::Result<Self> {
        let order = Self {
            tenant,
            address: options.address.clone(),
            endpoint: options.dedicated_endpoint.clone(),
            ca: options.dedicated_ca.clone(),
            key_file: options.dedicated_key_file.clone(),
            facts: Map::new(),
        };
        ensure!(
            order.is_physical() || order.endpoint.is_none(),
            "--dedicated-endpoint requires physical isolation (PROVISIONING_REFUSED)"
        );
        Ok(order)
    }

    pub(super) fn is_physical(&self) -> bool {
        matches!(mode(&self.tenant), Some(Mode::Physical(_)))
    }

    /// The flags that the tenant's isolation still needs.
    pub(super) fn missing_flags(&self) -> Option<&'static str> {
        let has_access = self.endpoint.is_some() && self.key_file.is_some();
        match mode(&self.tenant)? {
            Mode::Hybrid(hybrid) if hybrid.dedicated_nodes.is_empty() => Some("--dedicated-node"),
            Mode::Physical(physical) if physical.dedicated_cluster.is_empty() || !has_access => {
                Some("--dedicated-cluster, --dedicated-endpoint and --dedicated-key-file")
            }
            Mode::Logical(_) | Mode::Hybrid(_) | Mode::Physical(_) => None,
        }
    }

    /// Takes what a hook printed. Flags and earlier answers win.
    pub(super) fn take(&mut self, printed: &[u8]) -> anyhow::Result<()> {
        if printed.trim_ascii().is_empty() {
            return Ok(());
        }
        ensure!(
            printed.trim_ascii().starts_with(b"{"),
            "it is not a JSON object; other output belongs on standard error"
        );
        let answer: HookOutput = serde_json::from_slice(printed)?;
        let (has_nodes, has_cluster) =
            (!answer.dedicated_nodes.is_empty(), !answer.dedicated_cluster.is_empty());
        let tenant = &mut self.tenant;
        match tenant.isolation_mode.as_mut().and_then(|isolation| isolation.mode.as_mut()) {
            Some(Mode::Hybrid(hybrid)) if !has_cluster => {
                fill(&mut hybrid.dedicated_nodes, answer.dedicated_nodes)
            }
            Some(Mode::Physical(physical)) if !has_nodes => {
                fill(&mut physical.dedicated_cluster, answer.dedicated_cluster)
            }
            _ if !has_nodes && !has_cluster => {}
            _ => bail!("dedicated_nodes is for hybrid isolation, and dedicated_cluster for physical"),
        }
        fill(&mut tenant.network_config.get_or_insert_default().ip_allowlist, answer.networks);
        fill(&mut tenant.custom_domain, answer.custom_domain);
        fill(&mut tenant.data_region, answer.data_region);
        fill(&mut tenant.encryption_key_id, answer.encryption_key);
        fill(
            &mut self.address,
            answer.address.as_deref().map(origin).transpose().map_err(anyhow::Error::msg)?,
        );
        fill(&mut self.endpoint, answer.dedicated_endpoint);
        fill(&mut self.ca, answer.dedicated_ca);
        fill(&mut self.key_file, answer.dedicated_key_file);
        self.facts.extend(answer.facts);
        Ok(())
    }

    /// The address that was said, or that of the tenant's own domain.
    pub(super) fn known_address(&self) -> Option<String> {
        let of_domain = || self.tenant.custom_domain.as_ref().map(|domain| format!("https://{domain}"));
        self.address.clone().or_else(of_domain)
    }

    /// The tenant in the connected cluster. A tenant that only forwards holds no data, and so no key.
    pub(super) fn tenant_here(&self) -> m::Tenant {
        if self.is_physical() { without_region(&self.tenant) } else { self.tenant.clone() }
    }

    /// The tenant in its own cluster.
    pub(super) fn tenant_there(&self) -> m::Tenant {
        let mode = Some(Isolation::Logical.without_place(&self.tenant.id));
        m::Tenant { isolation_mode: Some(m::IsolationMode { mode }), ..self.tenant.clone() }
    }

    /// The records that belong where the tenant's calls run.
    pub(super) fn contents(
        &self,
        plan: &Plan,
        options: &Options,
        address: &str,
    ) -> anyhow::Result<Vec<pb::Record>> {
        let mut records = Vec::new();
        if plan.has(ADMIN) {
            let email = options.admin_email.as_deref().unwrap_or_default();
            let admin = administrator_records(&self.tenant.id, &options.admin, email, address);
            records.extend(admin.context("--admin or --admin-email")?);
        }
        if plan.has(MONITORING) {
            records.extend(monitoring_records(&self.tenant.id)?);
        }
        Ok(records)
    }
}

pub(super) fn without_region(tenant: &m::Tenant) -> m::Tenant {
    m::Tenant { data_region: String::new(), encryption_key_id: String::new(), ..tenant.clone() }
}
