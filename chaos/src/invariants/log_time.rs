//! Log time only advances to a time that the clocks of most voters have reached. So a single clock that is wrong, even
//! by a year, cannot move it. If they are behind it, it advances no faster than they do. It goes back only in an audited
//! adjustment.
//!
//! Source: DESIGN, "The replicated state machine", log time.

use std::collections::BTreeMap;

use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits::CLOCK_AGREEMENT_MS;
use only1mcp_domain::model::NodeRole;
use only1mcp_domain::query::clock::voters_time;
use only1mcp_domain::time::TimestampMs;

use crate::history::Step;

/// The latest clock reading in each node's own entries.
#[derive(Debug, Default)]
pub struct LogTime {
    clocks: BTreeMap<NodeId, TimestampMs>,
}

impl LogTime {
    pub fn check(&mut self, step: &Step<'_>) -> Result<(), String> {
        if let Via::Node(node) = step.entry.actor.via {
            let (at, last) = (step.entry.observed_at, self.clocks.entry(node).or_default());
            // While log time slews, a slightly earlier reading counts as a delayed entry.
            let is_delayed =
                step.before.slewing_toward().is_some() && last.since_ms(at) <= CLOCK_AGREEMENT_MS;
            *last = if is_delayed { at.max(*last) } else { at };
        }
        let (before, now) = (step.before.log_time, step.after.log_time);
        let is_adjusted =
            matches!(step.entry.command, Command::AdjustClock(_)) && !step.applied.audit.is_empty();
        if now < before && !is_adjusted {
            return Err(format!("log time went back from {} to {}", before.0, now.0));
        }
        if now <= before || step.before.cluster.is_none() {
            return Ok(());
        }
        if let (Some(from), Some(to)) = (step.before.slewing_toward(), voters_time(step.after))
            && now.since_ms(before) <= to.since_ms(from)
        {
            return Ok(());
        }
        let nodes = || step.after.nodes.iter().filter(|(_, record)| record.value.role == NodeRole::Voter);
        let reached =
            nodes().filter(|(node, _)| self.clocks.get(node).is_some_and(|clock| *clock >= now)).count();
        let voters = nodes().count();
        if reached.saturating_mul(2) > voters {
            return Ok(());
        }
        Err(format!(
            "log time moved on to {}; the clocks of {reached} of {voters} voters have reached it",
            now.0
        ))
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::State;
    use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
    use only1mcp_domain::model::ClusterSettings;
    use only1mcp_domain::model::NodeRecord;
    use only1mcp_domain::state::Versioned;
    use only1mcp_domain::{Applied, Outcome};

    use super::*;
    use crate::fixtures;
    use crate::invariants::testing::tick;

    fn state(log_time: u64) -> State {
        let mut state = State { log_time: TimestampMs(log_time), ..State::default() };
        let Command::FormCluster(form) = fixtures::form(ClusterSettings {
            feature_level: FEATURE_LEVEL_MAX,
            ..ClusterSettings::new("sim")
        })
        .unwrap() else {
            unreachable!()
        };
        let cluster = only1mcp_domain::state::Cluster {
            id: form.cluster_id,
            settings: Versioned { revision: 1, value: form.settings },
            key_hash_key: form.key_hash_key,
            session_key: form.session_key,
            next_node: NodeId(4),
            former_nodes: Default::default(),
            archive_keys: Default::default(),
            default_tier: None,
            epoch: 1,
        };
        state.cluster = Some(cluster);
        for id in 1..=3 {
            let id = NodeId(id);
            let value = NodeRecord {
                id,
                name: String::new(),
                peer_address: String::new(),
                admin_address: String::new(),
                http_address: String::new(),
                region: String::new(),
                zone: String::new(),
                version: String::new(),
                role: NodeRole::Voter,
                joined_at: TimestampMs(0),
                signing_key: None,
            };
            state.nodes.insert(id, Versioned { revision: 1, value });
        }
        state
    }

    fn check_entry(
        log_time: &mut LogTime,
        node: u64,
        at: u64,
        before: u64,
        after: u64,
    ) -> Result<(), String> {
        let mut entry = tick();
        entry.actor.via = Via::Node(NodeId(node));
        entry.observed_at = TimestampMs(at);
        let outcome = Outcome::Done { log_index: 0 };
        let applied =
            Applied { outcome: Ok(outcome), effects: Vec::new(), rows: Vec::new(), audit: Vec::new() };
        let (before, after) = (state(before), state(after));
        log_time.check(&Step { index: 1, entry: &entry, applied: &applied, before: &before, after: &after })
    }

    #[test]
    fn log_time_that_follows_a_single_clock_is_detected() {
        let mut log_time = LogTime::default();
        assert!(check_entry(&mut log_time, 1, 10, 5, 5).is_ok());
        assert!(check_entry(&mut log_time, 2, 1_000, 5, 10).is_ok());
        assert!(check_entry(&mut log_time, 3, 11, 10, 11).is_ok());
        assert!(check_entry(&mut log_time, 2, 1_001, 11, 1_001).is_err());
        assert!(check_entry(&mut log_time, 2, 1_001, 11, 10).is_err());
    }
}
