//! Where a tenant's calls run: on the shared nodes, on nodes of its own, or in a cluster of its own. INVARIANT: P7

use std::collections::{BTreeMap, BTreeSet};

use crate::ids::{NodeId, TenantId};
use crate::model::{IsolationMode, NodeRecord, NodeRole, Tenant, TenantStatus};
use crate::{State, limits};

/// The place of a tenant whose calls do not run on every node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TenantPlacement {
    /// Empty if none of its nodes is a member: then its calls run nowhere.
    Nodes(Vec<NodeId>),
    /// The URL of that cluster's HTTP port.
    Cluster(String),
}

impl TenantPlacement {
    pub fn includes(&self, node: NodeId) -> bool {
        matches!(self, Self::Nodes(nodes) if nodes.contains(&node))
    }
}

impl std::fmt::Display for TenantPlacement {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Nodes(nodes) if nodes.is_empty() => {
                write!(f, "a node of the tenant, of which none is a member")
            }
            Self::Nodes(nodes) => {
                write!(f, "node {}", nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(" or "))
            }
            Self::Cluster(url) => write!(f, "the cluster at {url}"),
        }
    }
}

impl State {
    /// Returns the newest node of that name. Earlier ones lost their disks.
    pub fn last_node_named(&self, name: &str) -> Option<&NodeRecord> {
        self.nodes.values().rev().map(|record| &record.value).find(|node| node.name == name)
    }

    /// Returns the tenant's dedicated placement; `None` if its record names nothing that can be enforced.
    pub fn own_place(&self, tenant: &Tenant) -> Option<TenantPlacement> {
        if self.feature_level() < limits::release_17::LISTED || tenant.status == TenantStatus::Closed {
            return None;
        }
        match &tenant.isolation_mode {
            IsolationMode::Logical { .. } => None,
            IsolationMode::Hybrid { dedicated_nodes, .. } => {
                let successor = |id: &u64| self.last_node_named(&self.nodes.get(&NodeId(*id))?.value.name);
                let nodes =
                    dedicated_nodes.iter().filter_map(successor).filter(|node| may_serve(node, tenant));
                (!dedicated_nodes.is_empty())
                    .then(|| TenantPlacement::Nodes(nodes.map(|node| node.id).collect()))
            }
            IsolationMode::Physical { dedicated_cluster, .. } => {
                let url = dedicated_cluster.trim_end_matches('/');
                let is_here =
                    url.strip_prefix("http://127.0.0.1:").is_some_and(|port| port.parse::<u16>().is_ok());
                (url.starts_with("https://") || is_here).then(|| TenantPlacement::Cluster(url.to_owned()))
            }
        }
    }

    /// Returns the places of all tenants that have one. The others keep off dedicated nodes, unless no other is left.
    pub fn places(&self) -> BTreeMap<TenantId, TenantPlacement> {
        let tenants = || self.tenants.values().map(|record| &record.value);
        let mut places: BTreeMap<_, _> =
            tenants().filter_map(|tenant| Some((tenant.id.clone(), self.own_place(tenant)?))).collect();
        let nodes_of = |place: &TenantPlacement| match place {
            TenantPlacement::Nodes(nodes) => nodes.clone(),
            TenantPlacement::Cluster(_) => Vec::new(),
        };
        let dedicated: BTreeSet<NodeId> = places.values().flat_map(nodes_of).collect();
        for tenant in tenants().filter(|_| !dedicated.is_empty()) {
            let nodes =
                self.nodes.values().map(|record| &record.value).filter(|node| may_serve(node, tenant));
            let shared: Vec<NodeId> =
                nodes.map(|node| node.id).filter(|id| !dedicated.contains(id)).collect();
            if !shared.is_empty() {
                places.entry(tenant.id.clone()).or_insert(TenantPlacement::Nodes(shared));
            }
        }
        places
    }
}

fn may_serve(node: &NodeRecord, tenant: &Tenant) -> bool {
    let stays_in_region = tenant.key.is_some() && !tenant.data_region.is_empty();
    node.role != NodeRole::Removed && (!stays_in_region || node.region == tenant.data_region)
}
