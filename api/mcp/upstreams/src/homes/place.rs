//! Chooses the node on which a process runs: the one with its data, or else the same one whichever node asks.

use std::cmp::Reverse;
use std::sync::Arc;

use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_sandbox::HomeError;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use super::remote;
use crate::connector::Connector;
use crate::error::UpstreamError;
use crate::install::install;
use crate::process::{HomeGuard, HomeRequest, Process};
use crate::state::UpstreamState;

/// Why a node has not started a process.
#[derive(Serialize, Deserialize)]
pub(super) enum NotStarted {
    /// Another node may.
    Unavailable,
    /// The directory was claimed on this node, and is not on its disk.
    Lost,
    Failed {
        why: String,
        stderr: Option<String>,
    },
}

impl HomeRequest {
    pub(crate) async fn start(
        &self,
        state: &Arc<UpstreamState>,
        connector: &Connector,
        closed: &CancellationToken,
    ) -> Result<Process, UpstreamError> {
        connector.wait_for_saves(&state.upstream, Some(&self.home), false).await;
        let mut tried = Vec::new();
        // Each round reads the state again, because the directory may have been claimed meanwhile.
        while let Some(node) = self.candidates(connector).into_iter().find(|node| !tried.contains(node)) {
            let started = if node == connector.cluster.node() {
                self.start_here(state, connector, closed).await
            } else {
                remote::start(node, self, &state.upstream, connector, closed).await
            };
            match started {
                Ok(process) => return Ok(process),
                Err(NotStarted::Unavailable) => tried.push(node),
                Err(NotStarted::Lost) => {
                    let node = connector.cluster.state().nodes.get(&node).map(|node| node.value.name.clone());
                    return Err(UpstreamError::HomeLost { node: node.unwrap_or_default() });
                }
                Err(NotStarted::Failed { why, stderr }) => {
                    return Err(UpstreamError::Program { why, stderr });
                }
            }
        }
        Err(match connector.cluster.state().homes.get(&self.home) {
            Some(location) => UpstreamError::HomeUnavailable { node: location.node.clone() },
            None => UpstreamError::Connect { why: "no node can start its process" },
        })
    }

    /// Returns the nodes that may run the process, best first.
    fn candidates(&self, connector: &Connector) -> Vec<NodeId> {
        let (state, own) = (connector.cluster.state(), connector.cluster.node());
        let mut nodes = [connector.nodes.others(), vec![own]].concat();
        if let Some(location) = state.homes.get(&self.home) {
            nodes.retain(|node| state.nodes.get(node).is_some_and(|node| node.value.name == location.node));
        }
        nodes.retain(|node| self.tenant.is_system() || connector.placement.runs_on(&self.tenant, *node));
        let near = connector.nodes.in_region_of(own);
        // Two windows of one person must meet on one node before either has stored anything.
        let lot = |node: &NodeId| Sha3::digest(format!("{:?} {node}", self.home).as_bytes());
        nodes.sort_by_cached_key(|node| Reverse((near.contains(node), lot(node))));
        nodes
    }

    pub(super) async fn start_here(
        &self,
        state: &Arc<UpstreamState>,
        connector: &Connector,
        closed: &CancellationToken,
    ) -> Result<Process, NotStarted> {
        let Connector { cluster, access, lifecycle, .. } = connector;
        let is_elsewhere = || {
            let state = cluster.state();
            let own = state.nodes.get(&cluster.node()).map(|node| &node.value.name);
            state
                .homes
                .get(&self.home)
                .map_or(lifecycle.is_draining(), |location| Some(&location.node) != own)
        };
        // An outdated state could lack the location, and the process would start with an empty directory.
        if !cluster.catch_up().await {
            return Err(NotStarted::Unavailable);
        }
        // What a process saves now decides whether another node may take over.
        let is_leaving = lifecycle.is_draining() && !self.has_data(&cluster.state());
        connector.wait_for_saves(&state.upstream, Some(&self.home), is_leaving).await;
        if is_elsewhere() {
            return Err(NotStarted::Unavailable);
        }
        state.upstream.ensure_resolved().map_err(|why| UpstreamError::NoSecret { why })?;
        Box::pin(install(state, connector)).await?;
        let home = access.open_home(&self.home, rand::random()).map_err(|error| match error {
            HomeError::Missing if is_elsewhere() => NotStarted::Unavailable,
            HomeError::Missing => NotStarted::Lost,
            HomeError::Unknown => {
                NotStarted::Failed { why: "it or its caller was deleted".to_owned(), stderr: None }
            }
        })?;
        Ok(Process::start(
            &state.upstream,
            connector,
            Some(HomeGuard { home, connector: connector.clone() }),
            closed,
        )?)
    }
}

impl From<UpstreamError> for NotStarted {
    fn from(error: UpstreamError) -> Self {
        match error {
            UpstreamError::Closed => Self::Unavailable,
            UpstreamError::Program { why, stderr } => Self::Failed { why, stderr },
            other => Self::Failed { why: format!("it {other}"), stderr: None },
        }
    }
}
