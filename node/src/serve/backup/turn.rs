//! Decides when a node takes the backup job. The leader moves the job away from a node that is down, but does not know
//! which nodes have a schedule or can reach its location. So after a failure the voters take turns.

use only1mcp_domain::backoff::Backoff;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::SingletonJob;
use tokio::time::Duration;

/// The head start of each voter over the next.
const STAGGER: Duration = Duration::from_secs(2);
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(5), Duration::from_hours(1));

/// Returns how long `job` must stay unchanged before `node` takes it; `None` if it is not to be taken.
pub(super) fn delay(
    job: Option<&SingletonJob>,
    voters: &[NodeId],
    node: NodeId,
    interval: Duration,
) -> Option<Duration> {
    let pause = match job {
        None => Duration::ZERO,
        Some(job) if job.backups.as_ref().is_some_and(|status| status.is_running) => return None,
        Some(job) => BACKOFF.delay(job.attempts.checked_sub(1)?),
    };
    let holder = job.and_then(|job| job.node);
    let mut order = voters.to_vec();
    order.sort_by_key(|voter| (Some(*voter) <= holder, *voter));
    let rank = u32::try_from(order.iter().position(|voter| *voter == node)?).ok()?;
    Some(pause.min(interval) + STAGGER * rank)
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::model::BackupStatus;

    use super::*;

    fn seconds(attempts: u32, is_running: bool) -> [Option<u64>; 4] {
        let backups = Some(Box::new(BackupStatus { is_running, ..BackupStatus::default() }));
        let job = SingletonJob { node: Some(NodeId(2)), attempts, backups, ..SingletonJob::unassigned() };
        let of = |node| delay(Some(&job), &[1, 2, 3].map(NodeId), NodeId(node), Duration::from_mins(1));
        [1, 2, 3, 4].map(|node| of(node).map(|delay| delay.as_secs()))
    }

    #[test]
    fn voters_take_turns_only_after_a_failure() {
        assert_eq!(seconds(0, false), [None; 4]);
        assert_eq!(seconds(1, true), [None; 4], "a retry is not interrupted");
        assert_eq!(seconds(1, false), [Some(7), Some(9), Some(5), None]);
        assert_eq!(seconds(u32::MAX, false), [Some(62), Some(64), Some(60), None]);
    }
}
