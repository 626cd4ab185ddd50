//! The singleton job of scheduled backups. Intervals are measured by the monotonic clock, and a new holder begins with
//! a backup, so no wall clock delays one.

use std::sync::Arc;

use anyhow::Context as _;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::{BackupReport, BackupStatus, JobId, NodeRole, SingletonJob};
use only1mcp_domain::{State, limits};
use only1mcp_node_protocols::erasure::PersonalKeys;
use only1mcp_node_protocols::members::own::propose_own;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Duration, Instant, sleep};

use super::run::Runner;
use super::turn;
use crate::config::{BackupConfig, test_setting};
use crate::serve::ports::backup::NodeBackup;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(10);
/// A run without progress for this long is reported as failed, so that another voter takes over.
const STALL_TIMEOUT: Duration = Duration::from_mins(15);
/// The shortest time between runs that erasures bring forward.
const EARLY_RUN_PAUSE: Duration = Duration::from_mins(1);

/// Every node runs this, because any voter may be assigned the job.
#[derive(Clone)]
pub(crate) struct BackupJob {
    pub(crate) config: Option<BackupConfig>,
    pub(crate) node: NodeBackup,
    pub(crate) personal: Arc<PersonalKeys>,
}

/// The last run whose result this node has reported.
struct LastRun {
    fence: u64,
    began: Instant,
    erasures: (u32, usize),
}

impl LastRun {
    fn is_outdated(&self, state: &State, interval: Duration) -> bool {
        let is_in_future = status_of(state).is_some_and(|status| status.recovery_point_ms > state.log_time.0);
        let elapsed = self.began.elapsed();
        elapsed >= interval
            || (elapsed >= EARLY_RUN_PAUSE && (is_in_future || self.erasures != erasures(state)))
    }
}

/// Changes when the saved key table has keys that must be destroyed.
fn erasures(state: &State) -> (u32, usize) {
    (state.erasure.generation, state.purged_tenants().count())
}

fn job_of(state: &State) -> Option<&SingletonJob> {
    state.singleton_jobs.get(&JobId::Backup)
}

fn status_of(state: &State) -> Option<&BackupStatus> {
    job_of(state)?.backups.as_deref()
}

impl BackupJob {
    /// Runs as long as the node.
    pub(crate) async fn run(self) {
        if let Some(config) = &self.config {
            return Box::pin(self.follow_schedule(config)).await;
        }
        loop {
            sleep(CHECK_INTERVAL).await;
            if let Err(error) = Box::pin(self.decline()).await {
                tracing::debug!(%error, "the backup job was not handed over yet");
            }
        }
    }

    async fn follow_schedule(&self, config: &BackupConfig) {
        let (handle, me) = (&self.node.handle, self.node.handle.node());
        let interval = test_setting("ONLY1MCP_TEST_BACKUP_INTERVAL_MS")
            .map_or(Duration::from_mins(config.interval_minutes.into()), Duration::from_millis);
        let (mut runner, mut last) = (None, None::<LastRun>);
        let (mut seen, mut seen_at) = (None, Instant::now());
        loop {
            sleep(CHECK_INTERVAL).await;
            let state = handle.state();
            let job = job_of(&state);
            if job != seen.as_ref() {
                (seen, seen_at) = (job.cloned(), Instant::now());
                continue;
            }
            let is_due = job.filter(|job| job.node == Some(me)).is_some_and(|job| {
                let last = last.as_ref().filter(|last| last.fence == job.assigned_at);
                last.is_none_or(|last| job.attempts == 0 && last.is_outdated(&state, interval))
            });
            let nodes = state.nodes.values().map(|record| &record.value);
            let voters: Vec<NodeId> =
                nodes.filter(|node| node.role == NodeRole::Voter).map(|node| node.id).collect();
            if is_due
                || turn::delay(job, &voters, me, interval).is_some_and(|delay| seen_at.elapsed() >= delay)
            {
                let outcome = self.run_once(config, &state, &mut runner).await;
                last = outcome
                    .inspect_err(|error| tracing::info!(%error, "a scheduled backup was postponed"))
                    .ok();
            }
        }
    }

    /// Errors: the log did not take the beginning or the result of the run.
    async fn run_once(
        &self,
        config: &BackupConfig,
        state: &State,
        kept: &mut Option<Runner>,
    ) -> anyhow::Result<LastRun> {
        let began = Instant::now();
        let cluster_id = state.cluster.as_ref().context("the cluster is not formed yet")?.id;
        let fence = self.claim(job_of(state)).await?;
        let status = BackupStatus {
            node: self.node.handle.node(),
            interval_ms: u64::from(config.interval_minutes) * 60_000,
            is_running: false,
            ..status_of(state).cloned().unwrap_or_default()
        };
        self.report(fence, Some(BackupStatus { is_running: true, ..status.clone() }), "").await?;
        let runner = kept.take().unwrap_or_else(|| {
            Runner::new(config.clone(), self.node.clone(), self.personal.clone(), cluster_id)
        });
        let (status, outcome) = match self.run_on_thread(runner, fence, &status).await {
            Ok((runner, status, outcome)) => {
                *kept = Some(runner);
                (status, outcome)
            }
            Err(error) => (status, Err(error)),
        };
        let error = outcome.err().map(|error| format!("{error:#}")).unwrap_or_default();
        self.report(fence, Some(status), &error).await?;
        Ok(LastRun { fence, began, erasures: erasures(state) })
    }

    /// A location that hangs must hold up neither a runtime nor the node's shutdown.
    async fn run_on_thread(
        &self,
        mut runner: Runner,
        fence: u64,
        before: &BackupStatus,
    ) -> anyhow::Result<(Runner, BackupStatus, anyhow::Result<()>)> {
        let (mut done, mut finished) = oneshot::channel();
        let progress = Arc::new(Notify::new());
        let (runtime, steps, mut status) =
            (self.node.handle.background().runtime(), progress.clone(), before.clone());
        std::thread::Builder::new().name("backup".to_owned()).spawn(move || {
            let outcome = runtime.block_on(async {
                tokio::select! {
                    biased;
                    () = done.closed() => Ok(()),
                    outcome = Box::pin(runner.run(&mut status, &steps)) => outcome,
                }
            });
            // Nobody waits if the node is stopping.
            let _ = done.send((runner, status, outcome));
        })?;
        let mut is_reported = false;
        loop {
            tokio::select! {
                result = &mut finished => return result.context("the backup thread panicked"),
                () = progress.notified() => {}
                () = sleep(STALL_TIMEOUT), if !is_reported => {
                    let error = "the backup makes no progress: check its location (BACKUP_STALLED)";
                    is_reported = self.report(fence, Some(before.clone()), error).await.is_ok();
                }
            }
        }
    }

    /// On a node without a schedule: ends the job if the schedule was this node's or a former member's, and otherwise
    /// makes way for a node that has one.
    async fn decline(&self) -> anyhow::Result<()> {
        let (state, me) = (self.node.handle.state(), self.node.handle.node());
        let Some(job) = job_of(&state) else { return Ok(()) };
        if job.node != Some(me) && status_of(&state).is_none_or(|status| status.node != me) {
            return Ok(());
        }
        let status = status_of(&state).filter(|status| status.node != me && state.is_member(status.node));
        let Some(status) = status else { return self.report(self.claim(Some(job)).await?, None, "").await };
        let error = format!("node {me} has no `backup` section in its configuration (BACKUP_NOT_CONFIGURED)");
        if job.last_error == error && !status.is_running {
            return Ok(());
        }
        let status = BackupStatus { is_running: false, ..status.clone() };
        self.report(self.claim(Some(job)).await?, Some(status), &error).await
    }

    /// Makes this node the holder, if the job is still as it was seen. Returns the fence.
    async fn claim(&self, seen: Option<&SingletonJob>) -> anyhow::Result<u64> {
        let (handle, deadline) = (&self.node.handle, Instant::now() + PROPOSE_TIMEOUT);
        let state = handle.wait_applied(handle.read_index(deadline).await?, deadline).await?;
        anyhow::ensure!(job_of(&state) == seen, "another node has changed the job");
        let (node, after) = (handle.node(), seen.map_or(0, |job| job.assigned_at));
        if seen.is_some_and(|job| job.node == Some(node)) {
            return Ok(after);
        }
        self.propose(Command::AssignJob { job: JobId::Backup, node, after }).await
    }

    async fn report(&self, fence: u64, status: Option<BackupStatus>, error: &str) -> anyhow::Result<()> {
        if !error.is_empty() {
            tracing::error!(code = "BACKUP_FAILED", error, "a scheduled backup failed");
        }
        let report = BackupReport { fence, status, error: shorten(error) };
        self.propose(Command::RecordBackup(Box::new(report))).await.map(drop)
    }

    /// Returns the entry's log index once this node has applied it.
    async fn propose(&self, command: Command) -> anyhow::Result<u64> {
        let committed = Box::pin(propose_own(&self.node.handle, command, PROPOSE_TIMEOUT)).await?;
        committed.outcome?;
        self.node.handle.wait_applied(committed.log_index, Instant::now() + PROPOSE_TIMEOUT).await?;
        Ok(committed.log_index)
    }
}

/// Cuts out the middle of an error that is too long for the log, because its cause and code are at the end.
fn shorten(error: &str) -> String {
    const GAP: &str = " … ";
    let mut text = error.replace(char::is_control, " ");
    if text.len() > limits::JOB_ERROR_BYTES_MAX {
        let half = (limits::JOB_ERROR_BYTES_MAX - GAP.len()) / 2;
        let middle = text.floor_char_boundary(half)..text.ceil_char_boundary(text.len() - half);
        text.replace_range(middle, GAP);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_error_keeps_its_code() {
        let short = shorten(&format!("{} (KEY_MISSING)", "é\n".repeat(200)));
        assert!(
            short.len() <= limits::JOB_ERROR_BYTES_MAX
                && short.ends_with("(KEY_MISSING)")
                && !short.contains('\n')
        );
    }

    #[test]
    fn new_generation_brings_the_next_run_forward() {
        let (mut state, day) = (State::default(), Duration::from_hours(24));
        let last = LastRun { fence: 1, began: Instant::now() - EARLY_RUN_PAUSE, erasures: erasures(&state) };
        assert!(!last.is_outdated(&state, day) && last.is_outdated(&state, EARLY_RUN_PAUSE));
        state.erasure.generation += 1;
        assert!(last.is_outdated(&state, day));
    }
}
