//! Replaces the cluster's node: a new one joins by snapshot, fetches the trail and takes over, and the old one leaves.

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use only1mcp_consensus::Seed;
use only1mcp_domain::command::{Command, RegisterNode};
use only1mcp_domain::ids::Digest;
use only1mcp_domain::model::{JoinToken, NodeRole};
use only1mcp_domain::outcome::Outcome;
use only1mcp_domain::secret;
use only1mcp_domain::time::HOUR_MS;
use only1mcp_node::accelerated::{Node, deadline};
use only1mcp_node::config::NodeConfig;
use only1mcp_node::host::HostEntropy;
use only1mcp_node::serve;

use crate::cluster::Cluster;
use crate::site::Site;

impl Cluster {
    /// Errors: any step is refused, or the new node's state differs from the old one's.
    pub async fn replace_node(&mut self, site: &Site) -> Result<()> {
        let old_id = self.node.handle.node();
        let new = Box::pin(self.join(site.add_node(u16::try_from(old_id.0 + 1)?)?)).await?;
        let (new_id, service) = (new.handle.node(), new.serve().await?);
        self.node.handle.promote(new_id, deadline()).await?;
        new.propose_own(Command::SetNodeRole { node: new_id, role: NodeRole::Voter }).await?;

        let old = std::mem::replace(&mut self.node, new);
        let old_service = std::mem::replace(&mut self.service, service);
        old_service.stop(deadline()).await.map_err(|why| anyhow!(why))?;
        old.propose_own(Command::CloseJournal { node: old_id }).await?;
        compare_states(&old, &self.node).await?;
        old.handle.transfer_leader(new_id, deadline()).await?;
        self.send(&self.operator, Command::RemoveNode { node: old_id, lose_journal: false, voters: 0 })
            .await??;
        self.node.handle.remove(old_id, deadline()).await?;

        let directory = old.config.data_dir.clone();
        old.stop().await?;
        std::fs::remove_dir_all(&directory).with_context(|| format!("cannot remove {}", directory.display()))
    }

    /// Returns a new learner that has the whole state and trail.
    async fn join(&self, config: NodeConfig) -> Result<Node> {
        let token = JoinToken {
            id: secret::token_id(HostEntropy.bytes()),
            mac: Digest(HostEntropy.bytes()),
            created_at: self.now(),
            expires_at: self.now().plus_ms(HOUR_MS),
        };
        let registration = RegisterNode { token: Some(token.id.clone()), ..serve::registration(&config) };
        self.send(&self.operator, Command::CreateJoinToken(token)).await??;
        let outcome = self.node.propose_own(Command::RegisterNode(registration)).await?;
        let Outcome::NodeRegistered { node: id } = outcome else {
            bail!("the registration gave {outcome:?}")
        };

        let leader = &self.node.handle;
        let seed = Seed {
            node: leader.node(),
            name: leader.name().to_owned(),
            peer_address: self.node.config.peer_address(),
        };
        let new = Box::pin(Node::start(config, id, vec![seed], self.environment.clone())).await?;
        leader.add_learner(id, deadline()).await?;
        let index = leader.read_index(deadline()).await?;
        new.handle.wait_applied(index, deadline()).await?;
        new.wait_for_trail().await?;
        Ok(new)
    }
}

async fn compare_states(old: &Node, new: &Node) -> Result<()> {
    let until = deadline();
    loop {
        let expected = old.handle.state();
        let found = new.handle.wait_applied(expected.last_applied, until).await?;
        if found.last_applied == expected.last_applied {
            let digest = |state: &only1mcp_domain::State| state.digest(only1mcp_proto::codec::encode_row);
            ensure!(digest(&found) == digest(&expected), "the new node's state differs from the old node's");
            return Ok(());
        }
        old.handle.wait_applied(found.last_applied, until).await?;
    }
}
