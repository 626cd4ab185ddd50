//! Reads what the members know only about themselves, from the metrics that `doctor` reads too.

use only1mcp_client::doctor::{Metrics, milliseconds};
use only1mcp_controls::{Directory, NodeFacts, Nodes};
use only1mcp_domain::State;
use only1mcp_domain::ids::NodeId;
use only1mcp_proto::admin::MemberMetrics;
use tokio::time::{Duration, Instant};

use crate::core::Core;

const READ_TIMEOUT: Duration = Duration::from_secs(2);

const DATA_KEY_AGE: &str = "data_key_age_seconds";
const LAST_BACKUP: &str = "backup_timestamp_seconds";
const CHECKPOINT_AGE: &str = "audit_checkpoint_age_seconds";
const SCRUB_FAULTS: &str = "scrub_faults_total";
const SEGMENTS_LACKING: &str = "audit_segments_lacking";
const LEADER: &str = "raft_leader";
const DIRECTORY_FAILED: &str = "folder_failed";
const DIRECTORY_PENDING: &str = "folder_pending";
const DIRECTORY_DIFFERENCES: &str = "folder_tenant_differences";

pub(super) async fn read(core: &Core) -> Nodes {
    let names = [
        DATA_KEY_AGE,
        LAST_BACKUP,
        CHECKPOINT_AGE,
        SCRUB_FAULTS,
        SEGMENTS_LACKING,
        LEADER,
        DIRECTORY_FAILED,
        DIRECTORY_PENDING,
        DIRECTORY_DIFFERENCES,
    ];
    let names = names.map(str::to_owned);
    let members = core.ports.cluster.metrics(&names, Instant::now() + READ_TIMEOUT).await;
    parse(&core.ports.cluster.view().state, members)
}

fn parse(state: &State, members: Vec<MemberMetrics>) -> Nodes {
    let mut nodes =
        Nodes { is_complete: members.iter().all(|member| member.problem.is_empty()), ..Nodes::default() };
    for member in members.into_iter().filter(|member| member.problem.is_empty()) {
        let name = state.nodes.get(&NodeId(member.node)).map(|record| record.value.name.clone());
        let metrics = Metrics(member.samples);
        nodes.answered.push(NodeFacts {
            name: name.unwrap_or_else(|| format!("node {}", member.node)),
            // Only a node that encrypts its data directory has this metric.
            data_key_age_ms: metrics.value(DATA_KEY_AGE).map(milliseconds),
            last_backup_ms: metrics.value(LAST_BACKUP).map_or(0, milliseconds),
            checkpoint_age_ms: metrics.value(CHECKPOINT_AGE).map_or(0, milliseconds),
            has_damaged_data: is_set(&metrics, SCRUB_FAULTS),
            lacks_segments: is_set(&metrics, SEGMENTS_LACKING),
        });
        if is_set(&metrics, LEADER) {
            nodes.directory = directory(&metrics);
        }
    }
    nodes
}

fn is_set(metrics: &Metrics, name: &'static str) -> bool {
    metrics.value(name).is_some_and(|value| value > 0.0)
}

fn directory(of_leader: &Metrics) -> Directory {
    if is_set(of_leader, DIRECTORY_FAILED) {
        return Directory::Failed;
    }
    if is_set(of_leader, DIRECTORY_PENDING) {
        return Directory::Unknown;
    }
    Directory::Differs(
        of_leader.samples(DIRECTORY_DIFFERENCES).map(|one| one.label("tenant").to_owned()).collect(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(node: u64, samples: &str) -> MemberMetrics {
        MemberMetrics { node, samples: samples.to_owned(), ..Default::default() }
    }

    #[test]
    fn damaged_and_lacking_data_are_read() {
        let members = vec![
            member(1, "only1mcp_scrub_faults_total 1\n"),
            member(2, "only1mcp_audit_segments_lacking 2.0\n"),
        ];
        let nodes = parse(&State::default(), members).answered;
        let facts: Vec<_> = nodes.iter().map(|node| (node.has_damaged_data, node.lacks_segments)).collect();
        assert_eq!(facts, [(true, false), (false, true)]);
    }

    #[test]
    fn only_a_leader_that_has_compared_knows_the_directory() {
        let follower = member(1, "only1mcp_raft_leader 0.0\nonly1mcp_data_key_age_seconds 2.5\n");
        let silent = MemberMetrics { problem: "it did not respond in time".into(), ..member(2, "") };
        let nodes = parse(&State::default(), vec![follower.clone(), silent]);
        assert_eq!((nodes.is_complete, nodes.directory), (false, Directory::Unknown));
        assert_eq!(nodes.answered.iter().map(|node| node.data_key_age_ms).collect::<Vec<_>>(), [Some(2_500)]);

        for (sample, expected) in [
            ("folder_pending 1.0", Directory::Unknown),
            ("folder_failed 1.0", Directory::Failed),
            ("folder_pending 0.0", Directory::Differs(Default::default())),
            (
                "folder_tenant_differences{tenant=\"acme\"} 2.0",
                Directory::Differs(["acme".to_owned()].into()),
            ),
        ] {
            let leader = member(2, &format!("only1mcp_raft_leader 1.0\nonly1mcp_{sample}\n"));
            let nodes = parse(&State::default(), vec![leader, follower.clone()]);
            assert_eq!((nodes.is_complete, nodes.directory), (true, expected), "{sample}");
        }
    }
}
