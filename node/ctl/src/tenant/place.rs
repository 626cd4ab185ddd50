//! Checks the place where a new tenant's calls shall run, so that its isolation holds from the first call on.

use anyhow::{Context as _, bail, ensure};
use only1mcp_domain::limits::FEATURE_LEVEL_LISTED;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_proto::model::isolation_mode::Mode;

use super::isolation::mode;
use super::order::TenantSpec;
use super::progress::within;
use super::provision::origin;
use crate::client::session::{Connection, Level, Session};
use crate::output::Output;

pub(super) async fn status(session: &Session) -> anyhow::Result<pb::StatusResponse> {
    Ok(session.cluster().status(pb::StatusRequest {}).await?.into_inner())
}

/// Errors: the cluster would store the isolation and not enforce it.
pub(super) fn check_level(status: &pb::StatusResponse, tenant: &m::Tenant) -> anyhow::Result<()> {
    ensure!(
        status.feature_level >= FEATURE_LEVEL_LISTED || matches!(mode(tenant), None | Some(Mode::Logical(_))),
        "hybrid and physical isolation need feature level {FEATURE_LEVEL_LISTED}: finish the cluster's upgrade"
    );
    Ok(())
}

/// Returns the connection to the tenant's own cluster, if it has one.
pub(super) async fn check(session: &Session, order: &TenantSpec) -> anyhow::Result<Option<Session>> {
    if let Some(missing_flags) = order.missing_flags() {
        bail!("the tenant's isolation needs {missing_flags}, or the same in the answer of a hook");
    }
    let here = status(session).await?;
    match mode(&order.tenant) {
        Some(Mode::Hybrid(hybrid)) => {
            check_nodes(session, &here, &order.tenant, &hybrid.dedicated_nodes).await?
        }
        Some(Mode::Physical(physical)) => {
            origin(&physical.dedicated_cluster)
                .map_err(anyhow::Error::msg)
                .context("the dedicated cluster")?;
            let reached = async {
                let own = connect(session, order).await?;
                anyhow::Ok((status(&own).await?, own))
            };
            let (there, own) = reached.await.map_err(|why| within("the tenant's own cluster", &why))?;
            ensure!(
                there.cluster_id != here.cluster_id,
                "the dedicated endpoint is one of this cluster: name the tenant's own"
            );
            return Ok(Some(own));
        }
        Some(Mode::Logical(_)) | None => {}
    }
    Ok(None)
}

/// It has none of the credentials for this cluster.
async fn connect(session: &Session, order: &TenantSpec) -> anyhow::Result<Session> {
    let endpoint: Vec<String> =
        order.endpoint.iter().flat_map(|all| all.split(',')).map(str::to_owned).collect();
    ensure!(!endpoint.concat().trim().is_empty(), "its endpoint is empty");
    let is_plain = endpoint.iter().all(|one| one.starts_with("http://"));
    ensure!(is_plain || order.ca.is_some(), "--dedicated-ca is needed to know it by");
    let connection = Connection {
        endpoint,
        ca: order.ca.clone(),
        key: None,
        key_file: order.key_file.clone(),
        cert: None,
        cert_key: None,
        timeout: session.given_timeout_ms,
        consistency: Level::Linearizable,
        staleness_max: None,
        revision_min: None,
    };
    Session::open(&connection, Output::Json).await
}

/// Nodes are compared by name: one that comes back on an empty disk has another id, and stays its tenant's.
async fn check_nodes(
    session: &Session,
    status: &pb::StatusResponse,
    tenant: &m::Tenant,
    ids: &[u64],
) -> anyhow::Result<()> {
    let name_of = |id: &u64| status.members.iter().find(|member| member.id == *id).map(|member| &member.name);
    let members = || status.members.iter().filter(|member| member.role != "removed");
    let mut taken: Vec<(&String, String)> = Vec::new();
    for known in crate::records::list(session, "tenant", "system").await? {
        let Some(pb::record::Kind::Tenant(other)) = known.record.and_then(|record| record.kind) else {
            continue;
        };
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
            member.with_context(|| format!("node {id} is no member: `ctl cluster status` lists them"))?;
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

/// The address of a node, for want of a better one.
pub(super) fn node_address(status: &pb::StatusResponse) -> anyhow::Result<String> {
    let is_named = |address: &&String| !address.starts_with("0.0.0.0:") && !address.starts_with("[::]:");
    let members = status.members.iter().filter(|member| member.role != "removed");
    let address = members.map(|member| &member.http_address).find(is_named);
    let address = address.context("the cluster knows no address for people: give --address https://HOST")?;
    Ok(format!("{}://{address}", if address.starts_with("127.0.0.1:") { "http" } else { "https" }))
}
