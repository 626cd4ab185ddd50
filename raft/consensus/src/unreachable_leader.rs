//! Moves leadership away from a leader that can send, but not be reached, as behind a wrong firewall rule. Its heartbeats
//! arrive, so Raft alone would keep it, while the followers can neither confirm their state nor forward anything.
//!
//! A follower says in its answers to appends that its calls fail. The leader resigns once a majority does, because only
//! then can they elect another without its vote.

use std::time::Duration;

use only1mcp_domain::ids::NodeId;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use crate::handle::WeakHandle;
use crate::status::Role;

const CHECK_PERIOD: Duration = Duration::from_millis(250);
/// A leader is unreachable after this many election timeouts in which it has answered no call.
const ELECTIONS: u32 = 3;

/// A follower's consecutive unanswered calls: to whom, the first one and the last one.
#[derive(Default)]
pub struct UnansweredCalls(Mutex<Option<(NodeId, Instant, Instant)>>);

impl UnansweredCalls {
    pub fn record(&self, leader: NodeId, is_answered: bool, election: Duration) {
        let (mut calls, now) = (self.0.lock(), Instant::now());
        let earlier = calls.filter(|(to, _, last)| *to == leader && now - *last < election * ELECTIONS);
        *calls = (!is_answered).then(|| (leader, earlier.map_or(now, |(_, first, _)| first), now));
    }

    pub fn is_unreachable(&self, leader: NodeId, election: Duration) -> bool {
        let patience = election * ELECTIONS;
        self.0.lock().is_some_and(|(to, first, last)| {
            to == leader && last - first >= patience && last.elapsed() < patience
        })
    }
}

/// Runs until Raft stops.
pub async fn run(weak: WeakHandle) {
    loop {
        sleep(CHECK_PERIOD).await;
        let Some(handle) = weak.upgrade().filter(|handle| handle.stopped_because().is_none()) else { return };
        #[cfg(feature = "mutants")]
        if only1mcp_domain::mutants::is(only1mcp_domain::mutants::Mutant::UnreachableLeaderStays) {
            continue;
        }
        let election = Duration::from_millis(handle.timing().election_ms_max);
        let reporting = handle.promises().unable_to_call(election);
        if reporting.is_empty() {
            continue;
        }
        let status = handle.status();
        let voters = || status.members.iter().filter(|member| member.voter);
        let is_majority =
            voters().filter(|voter| reporting.contains(&voter.node.0)).count() * 2 > voters().count();
        if status.role == Role::Leader && is_majority {
            tracing::error!(
                code = "PEER_PORT_UNREACHABLE",
                "most voters cannot connect to this node: check the firewall of its peer port"
            );
            handle.resign("the others cannot reach this node").await;
            sleep(election).await;
        }
    }
}
