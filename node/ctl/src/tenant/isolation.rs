//! The options that say where a tenant's calls run.

use anyhow::ensure;
use clap::{Args, ValueEnum};
use only1mcp_client::provisioning::{Isolation, mode};
use only1mcp_proto::model as m;
use only1mcp_proto::model::isolation_mode::Mode;

#[derive(ValueEnum, Clone, Copy, Debug)]
enum IsolationFlag {
    /// On nodes that tenants share.
    Logical,
    /// On dedicated nodes only.
    Hybrid,
    /// In a dedicated cluster, to which this one forwards requests.
    Physical,
}

impl From<IsolationFlag> for Isolation {
    fn from(flag: IsolationFlag) -> Self {
        match flag {
            IsolationFlag::Logical => Self::Logical,
            IsolationFlag::Hybrid => Self::Hybrid,
            IsolationFlag::Physical => Self::Physical,
        }
    }
}

#[derive(Args, Debug, Clone)]
pub(crate) struct IsolationArgs {
    /// Where the tenant's calls run.
    #[arg(long, value_enum)]
    isolation: Option<IsolationFlag>,
    /// A node of a hybrid tenant, as `ctl cluster status` numbers it. May be repeated; replaces the former ones.
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    dedicated_node: Vec<u64>,
    /// Where MCP clients reach the cluster of a physical tenant, as https://HOST:PORT.
    #[arg(long, value_name = "URL", conflicts_with = "dedicated_node")]
    dedicated_cluster: Option<String>,
}

impl IsolationArgs {
    /// Sets what was given. Nodes or a cluster alone say which isolation is meant.
    pub(crate) fn set(self, tenant: &mut m::Tenant) -> anyhow::Result<()> {
        let implied = (!self.dedicated_node.is_empty()).then_some(Isolation::Hybrid);
        let implied = implied.or(self.dedicated_cluster.as_ref().map(|_| Isolation::Physical));
        let Some(wanted) = self.isolation.map(Isolation::from).or(implied) else { return Ok(()) };
        ensure!(
            implied.is_none_or(|implied| implied == wanted),
            "--dedicated-node requires --isolation hybrid, and --dedicated-cluster requires --isolation physical"
        );
        let mut mode = match (wanted, mode(tenant)) {
            (Isolation::Logical, Some(same @ Mode::Logical(_)))
            | (Isolation::Hybrid, Some(same @ Mode::Hybrid(_)))
            | (Isolation::Physical, Some(same @ Mode::Physical(_))) => same.clone(),
            _ => wanted.without_place(&tenant.id),
        };
        match (&mut mode, self.dedicated_cluster) {
            (Mode::Hybrid(hybrid), _) if implied.is_some() => hybrid.dedicated_nodes = self.dedicated_node,
            (Mode::Physical(physical), Some(cluster)) => physical.dedicated_cluster = cluster,
            _ => {}
        }
        tenant.isolation_mode = Some(m::IsolationMode { mode: Some(mode) });
        Ok(())
    }
}

/// Says what the tenant's isolation still needs.
pub(crate) fn missing_flags(tenant: &m::Tenant) -> Option<&'static str> {
    match mode(tenant)? {
        Mode::Hybrid(hybrid) if hybrid.dedicated_nodes.is_empty() => {
            Some("hybrid isolation needs --dedicated-node ID (`ctl cluster status` lists the nodes)")
        }
        Mode::Physical(physical) if physical.dedicated_cluster.is_empty() => {
            Some("physical isolation needs --dedicated-cluster URL")
        }
        Mode::Logical(_) | Mode::Hybrid(_) | Mode::Physical(_) => None,
    }
}
