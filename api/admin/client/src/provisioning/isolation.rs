//! Where a tenant's calls run, and whether the cluster can provide that.

use anyhow::{Context as _, bail, ensure};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_proto::model::isolation_mode::Mode;

use crate::AdminClient;

#[derive(serde::Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "snake_case")]
pub enum Isolation {
    /// On nodes that tenants share.
    Logical,
    /// On its own nodes alone.
    Hybrid,
    /// In a dedicated cluster, to which this one forwards requests.
    Physical,
}

impl Isolation {
    /// Returns the mode, as yet without nodes or cluster.
    pub fn without_place(self, tenant: &str) -> Mode {
        match self {
            Self::Logical => {
                Mode::Logical(m::LogicalIsolation { namespace: tenant.to_owned(), ..Default::default() })
            }
            Self::Hybrid => Mode::Hybrid(m::HybridIsolation { shared_storage: true, ..Default::default() }),
            Self::Physical => Mode::Physical(m::PhysicalIsolation::default()),
        }
    }
}

pub fn mode(tenant: &m::Tenant) -> Option<&Mode> {
    tenant.isolation_mode.as_ref()?.mode.as_ref()
}

/// Checks that the nodes `ids` can be dedicated to the tenant.
/// Nodes are compared by name: one that comes back on an empty disk has another id, and stays its tenant's.
pub async fn check_nodes(
    admin: &AdminClient,
    status: &pb::StatusResponse,
    tenant: &m::Tenant,
    ids: &[u64],
) -> anyhow::Result<()> {
    let request = pb::ListTenantsRequest::default();
    let tenants = admin.list_all(request).await?;
    let name_of = |id: &u64| status.members.iter().find(|member| member.id == *id).map(|member| &member.name);
    let members = || status.members.iter().filter(|member| member.role != "removed");
    let mut taken: Vec<(&String, String)> = Vec::new();
    for other in tenants.into_iter().filter_map(|record| record.tenant) {
        if let Some(Mode::Hybrid(hybrid)) = mode(&other)
            && other.id != tenant.id
            && other.status() != m::TenantStatus::Closed
        {
            taken.extend(
                hybrid.dedicated_nodes.iter().filter_map(name_of).map(|name| (name, other.id.clone())),
            );
        }
    }
    let owner = |member: &pb::MemberStatus| {
        taken.iter().find(|(name, _)| **name == member.name).map(|(_, owner)| owner)
    };
    for id in ids {
        let member = members().find(|member| member.id == *id);
        let member =
            member.with_context(|| format!("node {id} is not a member: `ctl cluster status` lists them"))?;
        if let Some(owner) = owner(member) {
            bail!("node {id} is dedicated to {owner}: name another");
        }
        let region = &tenant.data_region;
        ensure!(
            region.is_empty() || member.region == *region,
            "node {id} is not in the tenant's region {region}"
        );
    }
    ensure!(
        members().any(|member| !ids.contains(&member.id) && owner(member).is_none()),
        "no node would be left for the other tenants: add one first"
    );
    Ok(())
}
