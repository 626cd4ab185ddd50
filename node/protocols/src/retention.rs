//! The retention job. Daily, or on request, it finds audit segments that are past their retention time and proposes
//! to drop their payloads. The log decides which payloads are dropped, and every node then drops them.

use only1mcp_consensus::Handle;
use only1mcp_domain::State;
use only1mcp_domain::command::{Command, JobProgress};
use only1mcp_domain::ids::{AuditIndex, NodeId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{JobId, SingletonJob};
use tokio::time::{Duration, sleep, timeout};

use crate::members::own::propose_own;

/// How often this node checks whether retention is due.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The time between two runs. Units: milliseconds of log time.
const EVERY_MS: u64 = 24 * 3_600_000;
/// The time after a failed run.
const AGAIN_MS: u64 = 10 * 60_000;
/// The time after a failed run that an administrator requested.
const ASKED_AGAIN_MS: u64 = 30_000;
/// The time between two runs while a tenant is being purged.
const PURGE_AGAIN_MS: u64 = 1_000;
/// The timeout for a proposal.
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Runs as long as the node, also on a low disk: it frees space.
pub async fn run(handle: Handle) {
    loop {
        sleep(CHECK_INTERVAL).await;
        run_if_due(&handle).await;
    }
}

/// Runs the job once, if this node owns it and it is due.
pub async fn run_if_due(handle: &Handle) {
    let state = handle.state();
    let Some(job) = assigned_job(&state, handle.node()).filter(|job| is_time(&state, job)) else { return };
    let looked = drop_due_payloads(handle, job.assigned_at).await;
    let (attempts, last_error) = match &looked {
        Ok(payloads) => {
            tracing::info!(payloads, "retention: all payloads past their retention time were dropped");
            (0, String::new())
        }
        Err(error) => {
            tracing::warn!(code = "RETENTION_FAILED", %error, "retention: not all segments could be checked");
            (job.attempts.saturating_add(1), shorten(error))
        }
    };
    let progress = JobProgress {
        job: JobId::Retention,
        fence: job.assigned_at,
        cursor: handle.state().chain.index,
        attempts,
        last_error,
    };
    match propose_own(handle, Command::AdvanceJob(progress), PROPOSE_TIMEOUT).await {
        Ok(committed) if committed.outcome.is_ok() => {}
        Ok(committed) => {
            tracing::info!(refused = ?committed.outcome, "retention: another node owns this job now")
        }
        Err(error) => tracing::info!(%error, "retention: the result is not in the log yet"),
    }
}

fn assigned_job(state: &State, node: NodeId) -> Option<SingletonJob> {
    state.singleton_jobs.get(&JobId::Retention).filter(|job| job.node == Some(node)).cloned()
}

fn is_time(state: &State, job: &SingletonJob) -> bool {
    let (asked, failed) = (state.retention.wanted, job.attempts > 0);
    let is_purging = state.purges_due().next().is_some();
    let never = job.cursor.0 == 0;
    let pause_ms = match (asked || never, failed) {
        (true, false) => return true,
        (true, true) => ASKED_AGAIN_MS,
        (false, false) if is_purging => PURGE_AGAIN_MS,
        (false, true) if is_purging => ASKED_AGAIN_MS,
        (false, true) => AGAIN_MS,
        (false, false) => EVERY_MS,
    };
    state.log_time >= job.reported_at.plus_ms(pause_ms)
}

fn shorten(error: &str) -> String {
    error.chars().filter(|c| !c.is_control()).take(limits::JOB_ERROR_BYTES_MAX / 4).collect()
}

/// Proposes to drop all payloads that are due. Returns their number.
async fn drop_due_payloads(handle: &Handle, fence: u64) -> Result<u64, String> {
    let purges: Vec<_> = handle.state().purges_due().map(|(tenant, last)| (tenant.clone(), last)).collect();
    let purged = if purges.is_empty() { 0 } else { run_pass(handle, fence, &purges).await? };
    Ok(purged.saturating_add(run_pass(handle, fence, &[]).await?))
}

/// Goes through the segments once: for these purges, or without any for the payloads past their retention.
async fn run_pass(handle: &Handle, fence: u64, purges: &[(TenantId, AuditIndex)]) -> Result<u64, String> {
    let (mut payloads, mut from) = (0_u64, AuditIndex(1));
    loop {
        let due = if purges.is_empty() {
            handle.retention_due(from).await
        } else {
            handle.purge_due(purges, from).await
        };
        let due = due.map_err(|error| error.to_string())?;
        let Some(due) = due else { return Ok(payloads) };
        from = AuditIndex(due.drop.last.0.saturating_add(1));
        payloads = payloads.saturating_add(due.drop.dropped.into());
        let command = Command::DropPayloads { fence, drop: Box::new(due.drop) };
        let committed =
            propose_own(handle, command, PROPOSE_TIMEOUT).await.map_err(|error| error.to_string())?;
        committed.outcome.map_err(|refused| refused.to_string())?;
        // The next drop is planned from this node's state.
        let mut applied = handle.applied();
        let is_applied =
            timeout(PROPOSE_TIMEOUT, applied.wait_for(|index| *index >= committed.log_index)).await.is_ok();
        if !is_applied {
            return Err("this node has not applied the last drop yet".to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::time::TimestampMs;

    use super::*;

    #[test]
    fn retention_runs_daily_on_request_and_after_failures() {
        let at = |log_time: u64| State { log_time: TimestampMs(log_time), ..State::default() };
        let new = SingletonJob::unassigned();
        assert!(is_time(&at(0), &new), "it never looked");
        let looked = SingletonJob { cursor: AuditIndex(9), reported_at: TimestampMs(1_000), ..new };
        assert!(!is_time(&at(1_000 + EVERY_MS - 1), &looked));
        assert!(is_time(&at(1_000 + EVERY_MS), &looked));
        let failed = SingletonJob { attempts: 1, ..looked.clone() };
        assert!(!is_time(&at(1_000 + AGAIN_MS - 1), &failed));
        assert!(is_time(&at(1_000 + AGAIN_MS), &failed));
        let asked = |log_time| {
            let mut state = at(log_time);
            state.retention.wanted = true;
            state
        };
        assert!(is_time(&asked(1_001), &looked));
        assert!(!is_time(&asked(1_000 + ASKED_AGAIN_MS - 1), &failed), "not over and over");
        assert!(is_time(&asked(1_000 + ASKED_AGAIN_MS), &failed));
    }

    #[test]
    fn shortened_error_fits_the_log() {
        let long = shorten(&"é\n".repeat(limits::JOB_ERROR_BYTES_MAX));
        assert!(long.len() <= limits::JOB_ERROR_BYTES_MAX && !long.contains('\n'));
    }
}
