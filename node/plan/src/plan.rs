//! The cluster that a deployment describes: its zones with their voters, and its nodes with their names.

use only1mcp_domain::limits::NODES_MAX;
use serde::Serialize;

use crate::command::PlanArgs;
use crate::deployment::{Deployment, HealthCheck, Region, Role, is_label, need};
use crate::voters;

pub const HTTP_PORT: u16 = 7400;
pub const PEER_PORT: u16 = 7401;
pub const ADMIN_PORT: u16 = 7402;
/// Leaves room for what the chart appends to a region's name, and for the domain.
const GROUP_BYTES_MAX: usize = 40;

pub struct Plan<'a> {
    pub args: &'a PlanArgs,
    pub deployment: &'a Deployment,
    pub primary: &'a str,
    /// The primary first.
    pub regions: Vec<&'a str>,
    pub zones: Vec<Zone<'a>>,
    /// Voters first, since the first of the list forms the cluster.
    pub nodes: Vec<Node<'a>>,
}

#[derive(Clone)]
pub struct Zone<'a> {
    pub region: &'a str,
    pub name: &'a str,
    pub role: Role,
    pub nodes: usize,
    /// The number of its nodes that vote, counted from the first.
    pub voters: usize,
}

#[derive(Serialize)]
pub struct Node<'a> {
    pub name: String,
    pub host: String,
    pub region: &'a str,
    pub zone: &'a str,
    pub role: Role,
    pub voter: bool,
}

impl Zone<'_> {
    /// Its cluster-wide name, which prefixes its node names.
    pub fn group(&self) -> String {
        let Self { region, name, .. } = *self;
        if name.starts_with(region) { name.to_owned() } else { format!("{region}-{name}") }
    }
}

impl<'a> Plan<'a> {
    /// Errors: the invalid field, and how to fix it.
    pub fn new(args: &'a PlanArgs, deployment: &'a Deployment) -> Result<Self, String> {
        let mut regions: Vec<&Region> = deployment.topology.regions.iter().collect();
        regions.sort_by_key(|region| !region.primary);
        let primary = &regions.first().ok_or("topology.regions: name at least one")?.name;
        let zones = zones(&regions).map_err(|problem| format!("topology.regions: {problem}"))?;
        deployment.load_balancing.check()?;
        deployment.storage.iter().try_for_each(|storage| storage.check(regions.len()))?;
        let zones = voters::place(zones, primary);
        let mut nodes = Vec::new();
        for zone in &zones {
            for ordinal in 0..zone.nodes {
                let name = format!("{}-{ordinal}", zone.group());
                let (host, voter) = (format!("{name}.{}", args.domain), ordinal < zone.voters);
                nodes.push(Node { name, host, region: zone.region, zone: zone.name, role: zone.role, voter });
            }
        }
        nodes.sort_by_key(|node| !node.voter);
        let regions = regions.iter().map(|region| region.name.as_str()).collect();
        Ok(Self { args, deployment, primary, regions, zones, nodes })
    }

    pub fn voters(&self) -> usize {
        self.zones.iter().map(|zone| zone.voters).sum()
    }

    /// Remote learners count too: they must answer the leader's heartbeats and stay fresh.
    pub fn is_far(&self) -> bool {
        self.regions.len() > 1
    }

    pub fn timing(&self) -> &'static str {
        if self.is_far() { "regions" } else { "near" }
    }

    pub fn health_check(&self) -> HealthCheck {
        let external = self.deployment.load_balancing.external.as_ref();
        external.map(|external| external.health_check.clone()).unwrap_or_default()
    }
}

fn zones<'a>(regions: &[&'a Region]) -> Result<Vec<Zone<'a>>, String> {
    let primaries = regions.iter().filter(|region| region.primary).count();
    need(primaries == 1 || regions.len() == 1, "give exactly one of them `primary: true`")?;
    let all = regions.iter().flat_map(|region| region.availability_zones.iter().flatten());
    let count: usize = all.map(|(_, zone)| usize::from(zone.nodes)).sum();
    need(count <= NODES_MAX, &format!("{count} nodes, but a cluster has at most {NODES_MAX}: use fewer"))?;
    let mut zones: Vec<Zone<'a>> = Vec::new();
    for Region { name: region, availability_zones, .. } in regions {
        need(zones.iter().all(|zone| zone.region != region), &format!("{region:?} is named twice"))?;
        let before = zones.len();
        for (name, given) in availability_zones.iter().flatten() {
            let zone = Zone { region, name, role: given.role, nodes: given.nodes.into(), voters: 0 };
            let group = zone.group();
            let begins_well = region.starts_with(|c: char| c.is_ascii_lowercase());
            need(
                begins_well && is_label(region) && is_label(name) && group.len() <= GROUP_BYTES_MAX,
                &format!(
                    "{group:?} becomes part of host names: use up to {GROUP_BYTES_MAX} lowercase letters, digits and \
                     hyphens, starting with a letter"
                ),
            )?;
            need(zone.nodes > 0, &format!("zone {group} has no nodes: give it one, or leave it out"))?;
            need(zones.iter().all(|other| other.group() != group), &format!("zone {group} is named twice"))?;
            zones.push(zone);
        }
        need(zones.len() > before, &format!("{region:?} has no zones: give it one, or leave it out"))?;
    }
    need(zones.iter().any(|zone| zone.role == Role::Active), "give at least one zone `role: active`")?;
    Ok(zones)
}
