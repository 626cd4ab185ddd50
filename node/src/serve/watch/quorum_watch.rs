//! Finds out why a node that is starting or stale has no quorum, by asking the other voters. Readiness shows the answer.

use std::error::Error;

use futures_util::future::join_all;
use only1mcp_cluster::Tasks;
use only1mcp_consensus::Handle;
use only1mcp_domain::ids::NodeId;
use only1mcp_proto::peer::{StatusRequest, StatusResponse};
use tokio::sync::watch;
use tokio::time::{Duration, sleep, timeout};

use crate::serve::http::readiness::Readiness;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// The finding is logged at every so many checks in a row. A normal start or election takes fewer.
const LOG_EVERY_CHECKS: u64 = 10;
const NOT_CONTACTED: &str = "check that the other members can connect to this node's peer address";

/// Another voter's status, or why there is none.
type Answer = (NodeId, Result<StatusResponse, String>);

pub fn start(handle: &Handle, readiness: &Readiness, tasks: &mut Tasks) {
    let (finding, latest) = watch::channel(None);
    readiness.add_cause(move || latest.borrow().clone());
    tasks.restarting("quorum_watch", (handle.clone(), readiness.clone(), finding), run);
}

async fn run((handle, readiness, finding): (Handle, Readiness, watch::Sender<Option<String>>)) {
    let mut checks = 0_u64;
    loop {
        sleep(CHECK_INTERVAL).await;
        // A stalled disk is the cause, and would look like a problem of the network.
        if !readiness.lacks_quorum() || handle.disk_stall().is_some() {
            finding.send_replace(None);
            checks = 0;
            continue;
        }
        finding.send_replace(Some(examine(&handle).await));
        checks += 1;
        if let Some(why) = readiness.why_not().filter(|_| checks.is_multiple_of(LOG_EVERY_CHECKS)) {
            tracing::warn!(why, "the node is not ready");
        }
    }
}

async fn examine(handle: &Handle) -> String {
    let members = handle.status().members;
    if members.is_empty() {
        return format!("no leader has sent it the cluster's state yet: {NOT_CONTACTED}");
    }
    let mut requests = Vec::new();
    for member in members.iter().filter(|member| member.voter && member.node != handle.node()) {
        requests.push(ask(handle, member.node));
    }
    let answers = join_all(requests).await;
    let own = handle.status();
    describe((own.node, own.leader), (own.applied, own.last_log), &answers)
}

async fn ask(handle: &Handle, node: NodeId) -> Answer {
    let Some(mut peer) = handle.peer(node) else { return (node, Err("has no known address".to_owned())) };
    let request = StatusRequest { from: handle.node().0, ..Default::default() };
    let answer = match timeout(REQUEST_TIMEOUT, peer.status(request)).await {
        Ok(Ok(status)) => Ok(status.into_inner()),
        Ok(Err(status)) => {
            Err(match std::iter::successors(status.source(), |&error| error.source()).last() {
                Some(cause) => format!("is unreachable ({cause})"),
                None => format!("refuses this node ({})", status.message()),
            })
        }
        Err(_) => Err("does not answer".to_owned()),
    };
    (node, answer)
}

fn describe(
    (own, followed): (NodeId, Option<NodeId>),
    (applied, last_log): (u64, u64),
    answers: &[Answer],
) -> String {
    let statuses = answers.iter().filter_map(|(_, answer)| answer.as_ref().ok());
    let leader = statuses.filter(|status| status.leader == status.node).max_by_key(|status| status.term);
    let summary = match leader {
        Some(leader) if followed != Some(NodeId(leader.node)) => {
            format!("node {} leads but has not contacted it: {NOT_CONTACTED}", leader.node)
        }
        Some(StatusResponse { node, last_log, .. }) => {
            format!("it has applied {applied} of the {last_log} entries of the leader, node {node}")
        }
        None if followed == Some(own) => format!("it leads, and has applied {applied} of {last_log} entries"),
        None => "it finds no leader".to_owned(),
    };
    let problems = answers.iter().filter_map(|(node, answer)| match answer {
        Err(why) => Some(format!("node {node} {why}")),
        Ok(status) if !status.fatal.is_empty() => Some(format!("node {node} has failed")),
        Ok(status) if status.votes_withheld => Some(format!("node {node} does not vote yet")),
        Ok(_) => None,
    });
    std::iter::once(summary).chain(problems).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_way_to_lack_a_quorum_has_its_own_text() {
        let text = |followed: Option<u64>, answer| {
            describe((NodeId(1), followed.map(NodeId)), (5, 7), &[(NodeId(2), answer)])
        };
        let voter = StatusResponse { node: 2, last_log: 9, ..Default::default() };
        let leader = StatusResponse { leader: 2, ..voter.clone() };
        assert!(text(None, Ok(leader.clone())).starts_with("node 2 leads but has not contacted it"));
        assert_eq!(text(Some(2), Ok(leader)), "it has applied 5 of the 9 entries of the leader, node 2");
        assert_eq!(
            text(Some(2), Err("does not answer".into())),
            "it finds no leader; node 2 does not answer"
        );
        let abstaining = StatusResponse { votes_withheld: true, ..voter.clone() };
        assert_eq!(text(None, Ok(abstaining)), "it finds no leader; node 2 does not vote yet");
        let failed = StatusResponse { fatal: "disk".into(), ..voter };
        assert_eq!(text(Some(1), Ok(failed)), "it leads, and has applied 5 of 7 entries; node 2 has failed");
    }
}
