//! Asks a member to let a new node join. This happens before consensus starts, because the log assigns the joiner's id.

use std::sync::Arc;

use only1mcp_cluster::Background;
use only1mcp_proto::peer;
use tokio::time::{Instant, timeout_at};
use tonic::Status;

use crate::network::{Connector, Lane, Links, PeerTarget};
use crate::options::Timing;

/// Sends `request` to the member at `address`. Any member accepts it and has the leader register the node.
/// Errors: the member's refusal, or `DeadlineExceeded`. The join token may then have been used: ask again with a new
/// one.
pub async fn ask_to_join(
    connector: Arc<dyn Connector>,
    address: String,
    request: peer::JoinRequest,
    deadline: Instant,
) -> Result<peer::JoinResponse, Status> {
    let links = Links::new(connector, Timing::default(), &Background::default());
    let target = PeerTarget { node: None, name: String::new(), address };
    let mut client = links.client(&target, Lane::Calls);
    match timeout_at(deadline, client.join(request)).await {
        Ok(answer) => answer.map(tonic::Response::into_inner),
        Err(_) => Err(Status::deadline_exceeded("the member did not answer in time")),
    }
}
