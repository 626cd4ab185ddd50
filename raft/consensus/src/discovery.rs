//! Finds members whose peer address has changed. Addresses are replicated, so they cannot be updated while the nodes
//! do not reach each other.
//!
//! A node that is out of contact announces its address to the members and to its configured contacts, and learns theirs.
//! Such an address is only a hint. It is used if the member does not answer at its known address, and proves its identity
//! at the new one. So neither a wrong hint nor a running copy of a node diverts traffic from a member that answers.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use futures_util::future::join_all;
use only1mcp_domain::ids::NodeId;
use only1mcp_proto::{log, peer};
use tokio::time::{Duration, sleep, timeout};
use tonic::{Code, Status};

use crate::handle::{Handle, WeakHandle};
use crate::network::PeerTarget;
use crate::status::Role;

const CHECK_PERIOD: Duration = Duration::from_secs(1);
/// The silence after which a node searches, in election timeouts. An ordinary failover is over by then.
const SILENT_ELECTIONS: u64 = 3;
/// Above the longest host name with a port.
const ADDRESS_BYTES_MAX: usize = 512;

/// Runs until the node stops.
pub async fn run(weak: WeakHandle, contacts: Vec<String>) {
    let mut reported = BTreeMap::<String, String>::new();
    loop {
        sleep(CHECK_PERIOD).await;
        let Some(handle) = weak.upgrade() else { return };
        let directory = handle.directory();
        directory.forget_superseded();
        let hints: BTreeSet<_> = std::mem::take(&mut directory.discovered().hints).into_iter().collect();
        let is_needed =
            handle.stopped_because().is_none() && (!hints.is_empty() || is_out_of_contact(&handle));
        let missing =
            if is_needed { Box::pin(search(&handle, &contacts, hints)).await } else { BTreeMap::new() };
        for (member, reason) in missing.iter().filter(|(member, _)| !reported.contains_key(*member)) {
            tracing::warn!(
                code = "PEER_UNREACHABLE",
                %reason,
                "cannot reach {member}; if it has moved, list its new address in cluster.peers or join.peers"
            );
        }
        reported = missing;
    }
}

fn is_out_of_contact(handle: &Handle) -> bool {
    let silence_ms = handle.timing().election_ms_max.saturating_mul(SILENT_ELECTIONS);
    let status = handle.status();
    if status.role == Role::Leader {
        let mut others = status.members.iter().filter(|member| member.node != status.node);
        return others.any(|member| member.last_heard_ms.is_none_or(|ms| ms > silence_ms));
    }
    handle.leader_contact().last().is_none_or(|at| at.elapsed() > Duration::from_millis(silence_ms))
}

/// Returns the members that were not found, each with the reason.
async fn search(
    handle: &Handle,
    contacts: &[String],
    mut hints: BTreeSet<(NodeId, String)>,
) -> BTreeMap<String, String> {
    let members = handle.directory().members(handle.node());
    let answers = join_all(members.iter().map(|member| announce(handle, member.clone()))).await;
    let (mut missing, mut asked) = (Vec::new(), BTreeSet::from([handle.member().peer_address]));
    for (member, answer) in members.into_iter().zip(answers) {
        match answer {
            Ok(addresses) => hints.extend(addresses),
            // The member is there, but does not accept this node.
            Err(status) if status.code() == Code::PermissionDenied => {}
            Err(status) => {
                missing.push((member, status));
                continue;
            }
        }
        asked.insert(member.address);
    }
    if missing.is_empty() {
        return BTreeMap::new();
    }
    let mut requests = Vec::new();
    for address in contacts.iter().filter(|address| !asked.contains(*address)) {
        requests
            .push(announce(handle, PeerTarget { node: None, name: String::new(), address: address.clone() }));
    }
    hints.extend(join_all(requests).await.into_iter().flatten().flatten());
    let mut unreachable = BTreeMap::new();
    for (member, status) in missing {
        if !relocate(handle, &member, &hints).await {
            let causes = std::iter::successors(std::error::Error::source(&status), |&error| error.source());
            let reason = causes.last().map_or_else(|| status.message().to_owned(), ToString::to_string);
            unreachable.insert(format!("{} at {}", member.name, member.address), reason);
        }
    }
    unreachable
}

/// Switches to the first hinted address at which `member` answers. Returns whether there is one.
async fn relocate(handle: &Handle, member: &PeerTarget, hints: &BTreeSet<(NodeId, String)>) -> bool {
    for (node, address) in hints {
        if member.node == Some(*node)
            && *address != member.address
            && announce(handle, PeerTarget { address: address.clone(), ..member.clone() }).await.is_ok()
        {
            tracing::info!(%node, old = member.address, new = address, "found a member at a new address");
            handle.directory().relocate(*node, address.clone());
            return true;
        }
    }
    false
}

/// Sends this node's address to `target`, and returns the addresses that it knows.
async fn announce(handle: &Handle, target: PeerTarget) -> Result<Vec<(NodeId, String)>, Status> {
    let request = peer::AnnounceRequest {
        from: handle.node().0,
        to: target.node.map_or(0, |node| node.0),
        peer_address: handle.member().peer_address,
        cluster_id: cluster_id(handle),
    };
    let mut client = handle.links().temporary_client(target);
    let within = Duration::from_millis(handle.timing().election_ms_max.saturating_mul(2));
    let answer = timeout(within, client.announce(request)).await;
    let members = answer.map_err(|_| Status::deadline_exceeded("no response"))??.into_inner().members;
    Ok(members.into_iter().map(|member| (NodeId(member.id), member.peer_address)).collect())
}

/// Answers the announcement of an authenticated member.
pub fn answer(handle: &Handle, request: peer::AnnounceRequest) -> Result<peer::AnnounceResponse, Status> {
    let own_id = cluster_id(handle);
    if !own_id.is_empty() && !request.cluster_id.is_empty() && own_id != request.cluster_id {
        return Err(Status::failed_precondition("this node belongs to another cluster"));
    }
    if request.peer_address.len() > ADDRESS_BYTES_MAX {
        return Err(Status::invalid_argument("the address is too long"));
    }
    let (directory, from, own) = (handle.directory(), NodeId(request.from), handle.member());
    if directory.target(from, None).is_some_and(|known| known.address != request.peer_address) {
        directory.discovered().hints.insert(from, request.peer_address);
    }
    let own = log::MemberNode { id: handle.node().0, name: own.name, peer_address: own.peer_address };
    let others = directory.members(handle.node()).into_iter().filter_map(|member| {
        Some(log::MemberNode { id: member.node?.0, name: member.name, peer_address: member.address })
    });
    Ok(peer::AnnounceResponse { members: others.chain([own]).collect() })
}

fn cluster_id(handle: &Handle) -> Bytes {
    handle.state().cluster.as_ref().map_or_else(Bytes::new, |cluster| Bytes::copy_from_slice(&cluster.id.0))
}
