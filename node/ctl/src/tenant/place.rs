//! Checks the place where a new tenant's calls shall run, so that its isolation holds from the first call on.

use anyhow::{Context as _, bail, ensure};
use only1mcp_client::provisioning::{check_nodes, mode, origin};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::isolation_mode::Mode;

use super::order::TenantSpec;
use super::progress::within;
use crate::client::session::{Connection, Level, Session};
use crate::output::Output;

pub(super) async fn status(session: &Session) -> anyhow::Result<pb::StatusResponse> {
    Ok(session.call_once(pb::StatusRequest {}).await?)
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
                "the dedicated endpoint belongs to this cluster: specify the tenant's own"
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
    ensure!(is_plain || order.ca.is_some(), "--dedicated-ca is needed to verify it");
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
