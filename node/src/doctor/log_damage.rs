//! Reports what a readable Raft log is known to have lost.

use only1mcp_consensus::OVERWRITTEN;
use only1mcp_storage::{LogDamage, RaftLog};

use super::report::{Part, Report};

const TRUNCATED: &str = "expected after a crash. Start the node: it withholds its vote until a leader, or every other \
                         voter, has answered it";
pub const ROLLED_BACK: &str = "start the node and every other voter: it neither votes nor replicates until they have \
                               answered it. In a cluster of one, the missing entries are lost";
const EXPORT: &str =
    "the node does not start: keep this directory, run `only1mcp cluster lost-events`, then replace the node";

pub fn report(log: &dyn RaftLog, report: &mut Report) {
    let cause = |otherwise: &str| {
        format!("{} (LOG_INCOMPLETE)", log.truncated_at_open().as_deref().unwrap_or(otherwise))
    };
    match log.damage() {
        None => {}
        Some(LogDamage::Truncated) => {
            report.note(Part::Log, cause("entries may be missing at its end"), TRUNCATED)
        }
        Some(LogDamage::RolledBack) => {
            report.note(Part::Log, cause("it may lack entries and votes"), ROLLED_BACK)
        }
        Some(LogDamage::Overwritten { committed, .. }) => {
            let detail =
                format!("the cluster has overwritten committed entries up to {committed} ({OVERWRITTEN})");
            report.damaged(Part::Log, detail, EXPORT);
        }
    }
}
