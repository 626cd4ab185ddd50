//! Removes a member, unless that would take the quorum away. Every removal but a disaster recovery passes this check.

use futures_util::future::join_all;
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::NodeRole;
use only1mcp_proto::peer::StatusRequest;
use tokio::time::{Duration, Instant, timeout};

use crate::handle::Handle;
use crate::{Committed, MembershipError};

const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

impl Handle {
    /// Proposes a `RemoveNode` entry, which bars the node's certificate, and then removes the node from consensus.
    pub async fn remove_member(
        &self,
        mut entry: Entry,
        deadline: Instant,
    ) -> Result<Committed, MembershipError> {
        let refused = |detail| MembershipError::Refused { detail };
        let Command::RemoveNode { node, voters, .. } = &mut entry.command else {
            return Err(refused("expected a command that removes a node".to_owned()));
        };
        let node = *node;
        *voters = self.check_removal(node).await.map_err(refused)?;
        let committed = self.propose(entry, deadline).await?;
        if committed.outcome.is_ok() {
            self.remove(node, deadline).await?;
        }
        Ok(committed)
    }

    /// Returns the number of voters, or 0 if `node` is none.
    /// Errors: too few of the other voters answer this node to form a majority without `node`.
    pub async fn check_removal(&self, node: NodeId) -> Result<u32, String> {
        #[cfg(feature = "mutants")]
        if only1mcp_domain::mutants::is(only1mcp_domain::mutants::Mutant::RemovalUnchecked) {
            return Ok(0);
        }
        let (state, members) = (self.state(), self.status().members);
        let records = || state.nodes.values().map(|record| &record.value);
        let (leaving, staying): (Vec<_>, Vec<_>) =
            records().filter(|one| one.role == NodeRole::Voter).partition(|one| one.id == node);
        let Some(leaving) = leaving.first() else { return Ok(0) };
        // Such a node is barred, but still counts in quorums.
        let votes = |id| members.iter().any(|member| member.voter && member.node == id);
        if let Some(other) = records().find(|one| one.role == NodeRole::Removed && votes(one.id)) {
            return Err(format!("node {} ({}) is still being removed: try again", other.id, other.name));
        }
        let answers = join_all(staying.iter().map(|one| self.answers(one.id))).await;
        let silent = staying.iter().zip(answers).filter(|(_, answers)| !answers);
        let silent: Vec<&str> = silent.map(|(one, _)| one.name.as_str()).collect();
        if !silent.is_empty() && silent.len() * 2 >= staying.len() {
            return Err(format!(
                "removing node {node} ({}) would stop the cluster, because the other voters have no majority without {}. \
                 Bring back or remove the nodes that do not answer first",
                leaving.name,
                silent.join(", ")
            ));
        }
        Ok(u32::try_from(staying.len() + 1).unwrap_or(0))
    }

    async fn answers(&self, node: NodeId) -> bool {
        if node == self.node() {
            return true;
        }
        let Some(mut peer) = self.peer(node) else { return false };
        let request = StatusRequest { from: self.node().0, with_digest: false };
        matches!(timeout(STATUS_TIMEOUT, peer.status(request)).await, Ok(Ok(_)))
    }
}
