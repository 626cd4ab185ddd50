//! What operators see of damaged logs: the reason for readiness, alarms, and the members that have stopped.

use std::collections::BTreeSet;

use only1mcp_domain::ids::NodeId;
use only1mcp_storage::LogDamage;
use tokio::sync::watch;

use crate::handle::Handle;
use crate::network::Standing;

/// The code with which a node stops after its committed entries were overwritten.
pub const OVERWRITTEN: &str = "COMMITTED_ENTRIES_OVERWRITTEN";

#[derive(Default)]
pub struct DamageReports {
    /// At most two about this node, and one for each other member.
    alarms: watch::Sender<Vec<String>>,
    overwritten: watch::Sender<BTreeSet<NodeId>>,
}

impl Handle {
    /// Returns what is wrong with this node's log.
    pub fn log_damage(&self) -> Option<LogDamage> {
        self.gate().damage()
    }

    /// Describes the damage and its remedy. The text continues "the node".
    pub fn log_problem(&self) -> Option<String> {
        let recovery = self.gate().recovery.borrow().clone();
        let cause = match recovery.damage? {
            LogDamage::Truncated => "lost the end of its Raft log",
            LogDamage::RolledBack => "may have lost Raft entries and votes",
            LogDamage::Overwritten { committed, .. } => {
                return Some(format!(
                    "has committed entries, up to {committed}, that its cluster has overwritten: keep its data \
                     directory, and run `only1mcp cluster lost-events` ({OVERWRITTEN})"
                ));
            }
        };
        let until = if recovery.unanswered.is_empty() {
            "it has caught up".to_owned()
        } else {
            format!(
                "it has caught up or heard from {}; for a voter that is permanently lost, see \
                 `only1mcp cluster accept-log-loss`",
                recovery.unanswered.join(", ")
            )
        };
        Some(format!("{cause}, and withholds its vote until {until} (LOG_INCOMPLETE)"))
    }

    /// Watches the alarms about damaged logs since this node started. They belong in the audit trail.
    pub fn log_alarms(&self) -> watch::Receiver<Vec<String>> {
        self.damage_reports().alarms.subscribe()
    }

    /// Returns the members that reported overwritten entries to this process, and are not removed.
    pub fn overwritten_members(&self) -> Vec<NodeId> {
        let (directory, reported) = (self.directory(), self.damage_reports().overwritten.borrow().clone());
        reported.into_iter().filter(|node| directory.standing(*node) != Standing::Removed).collect()
    }

    pub(crate) fn record_overwritten_member(&self, node: NodeId) {
        if self.damage_reports().overwritten.send_if_modified(|members| members.insert(node)) {
            let alarm = format!(
                "node {node} has committed entries that the cluster lost: run `only1mcp cluster lost-events` on its host"
            );
            self.raise_log_alarm(OVERWRITTEN, &alarm);
        }
    }

    pub(super) fn raise_log_alarm(&self, code: &str, alarm: &str) {
        tracing::error!(code, "{alarm}");
        self.damage_reports().alarms.send_modify(|alarms| alarms.push(format!("{alarm} ({code})")));
    }
}
