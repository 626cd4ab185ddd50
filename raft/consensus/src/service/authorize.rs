//! Checks who may send messages to the peer port: the node named in a message must be the one its certificate names,
//! and a member.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::ids::NodeId;
use only1mcp_proto::peer;
use tonic::{Request, Status};

use crate::network::{Directory, Lane, Links, Standing};
use crate::options::Seed;

/// The identity of a connected peer, proven by mutual TLS. The server of the peer port puts it into every request's
/// extensions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PeerIdentity {
    /// The name in its certificate.
    pub name: String,
    /// The node of that name, if the server of the port knows it already.
    pub node: Option<NodeId>,
}

/// The message, with `PERMISSION_DENIED`, to a node that was removed from the cluster.
pub const WAS_REMOVED: &str = "it was removed";
/// How long to wait for a member's answer about a node that is unknown here.
const VOUCH_WITHIN: Duration = Duration::from_millis(500);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Message {
    Raft,
    Other,
}

#[derive(Clone)]
pub struct Authorizer {
    node: NodeId,
    directory: Arc<Directory>,
    links: Arc<Links>,
}

impl Authorizer {
    pub fn new(node: NodeId, directory: Arc<Directory>, links: Arc<Links>) -> Self {
        Self { node, directory, links }
    }

    pub fn identity<T>(request: &Request<T>) -> Result<PeerIdentity, Status> {
        request
            .extensions()
            .get::<PeerIdentity>()
            .cloned()
            .ok_or_else(|| Status::unauthenticated("the connection proves no identity"))
    }

    /// Refuses a message that is addressed to another node.
    pub fn check_receiver(&self, to: u64) -> Result<(), Status> {
        if to == self.node.0 {
            Ok(())
        } else {
            Err(Status::failed_precondition(format!("this is node {}", self.node)))
        }
    }

    /// Returns the node `from` if `identity` is that node's and it is a member.
    pub async fn check_member(&self, identity: &PeerIdentity, from: u64) -> Result<NodeId, Status> {
        self.check(identity, NodeId(from), Message::Other).await
    }

    /// Works as `check_member`, for Raft's own messages. It also accepts a removed voter without which there is no
    /// quorum: it may be the only node that can lead, and so complete its removal.
    pub async fn check_raft_peer(&self, identity: &PeerIdentity, from: u64) -> Result<NodeId, Status> {
        self.check(identity, NodeId(from), Message::Raft).await
    }

    async fn check(&self, identity: &PeerIdentity, node: NodeId, message: Message) -> Result<NodeId, Status> {
        if identity.node.is_some_and(|proven| proven != node) {
            return Err(refused(identity, node, "its certificate is another node's"));
        }
        let standing = match self.directory.standing(node) {
            Standing::Unknown => self.vouch(node).await,
            known => known,
        };
        match standing {
            Standing::Known { name, .. } if name == identity.name => Ok(node),
            Standing::Known { .. } => Err(refused(identity, node, "that node has another name")),
            Standing::Removed => {
                let required = self.directory.required_voter(node);
                let checked = check_removed(required.as_deref(), &identity.name, message);
                checked.map(|()| node).map_err(|why| refused(identity, node, why))
            }
            Standing::Unknown => Err(refused(identity, node, "it is not registered")),
        }
    }

    /// Asks the known members about a node that is unknown here. A node that was away when another joined may first
    /// hear of it from that node itself, as leader. A member's answer about a registration it has applied is trusted.
    async fn vouch(&self, node: NodeId) -> Standing {
        for target in self.directory.members(self.node) {
            if target.node == Some(node) {
                continue;
            }
            let mut client = self.links.client(&target, Lane::Calls);
            let request = peer::VouchRequest { from: self.node.0, node: node.0 };
            let answer = tokio::time::timeout(VOUCH_WITHIN, client.vouch(request)).await;
            self.links.report(&target, Lane::Calls, answer.is_err());
            let Ok(Ok(answer)) = answer else { continue };
            if let Some(member) = answer.into_inner().member.filter(|member| member.id == node.0) {
                let seed = Seed { node, name: member.name, peer_address: member.peer_address };
                self.directory.add_vouched(seed);
                return self.directory.standing(node);
            }
        }
        Standing::Unknown
    }
}

/// Checks a message that `sender` sent as a removed node. `required` is that node's name while the quorum needs it.
fn check_removed(required: Option<&str>, sender: &str, message: Message) -> Result<(), &'static str> {
    match required {
        Some(name) if message == Message::Raft && name == sender => Ok(()),
        // Not `WAS_REMOVED`, on which the node would stop for good.
        Some(_) => Err("it is being removed"),
        None => Err(WAS_REMOVED),
    }
}

fn refused(identity: &PeerIdentity, node: NodeId, why: &'static str) -> Status {
    tracing::warn!(name = identity.name, %node, why, "a peer was refused");
    Status::permission_denied(why)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removed_voter_may_send_only_raft_messages_and_only_while_required() {
        assert_eq!(check_removed(Some("n2"), "n2", Message::Raft), Ok(()));
        assert_eq!(check_removed(Some("n2"), "n2", Message::Other), Err("it is being removed"));
        assert_eq!(check_removed(Some("n2"), "n3", Message::Raft), Err("it is being removed"));
        assert_eq!(check_removed(None, "n2", Message::Raft), Err(WAS_REMOVED));
    }
}
