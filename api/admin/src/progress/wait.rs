//! Waits for data that a node lacks, for as long as some of it arrives.

use tokio::time::{Duration, Instant, sleep};

use super::tracker::WAIT_MAX;
use super::{Progress, Stage};
use crate::error::AdminError;
use crate::ports::ClusterPort;

/// Long enough for a fetch to get past two members that do not respond.
pub(crate) const STALL_TIMEOUT: Duration = Duration::from_secs(30);
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Work of the node that a request waits for.
pub(crate) struct Backlog {
    began: Instant,
    moved: Instant,
    left: u64,
    total: u64,
}

impl Backlog {
    pub(crate) fn new() -> Self {
        Self { began: Instant::now(), moved: Instant::now(), left: 0, total: 0 }
    }

    /// Notes that the work goes on, although no unit has been completed.
    pub(crate) fn keep_alive(&mut self) {
        self.moved = Instant::now();
    }

    /// Reports that `left` units remain, and sleeps. Errors: why the request stops waiting.
    pub(crate) async fn wait(
        &mut self,
        stage: Stage,
        left: u64,
        stall: Duration,
    ) -> Result<(), &'static str> {
        if left < self.left {
            self.keep_alive();
        }
        (self.left, self.total) = (left, self.total.max(left));
        let (progress, pause) = (Progress::current(), self.began.elapsed().clamp(PAUSE_MIN, PAUSE_MAX));
        if self.moved.elapsed() >= stall {
            return Err("this node makes no progress in catching up");
        }
        if Instant::now() + pause >= progress.until().unwrap_or(self.began + WAIT_MAX) {
            return Err("this node did not catch up within the request's time");
        }
        progress.waiting(stage, left, self.total);
        sleep(pause).await;
        Ok(())
    }
}

/// The wait of one read for its files.
#[derive(Default)]
pub(crate) struct FetchWait {
    backlog: Option<Backlog>,
    last_detail: String,
}

impl FetchWait {
    /// Returns when the read that failed with `error` is to be repeated.
    /// Errors: `error`, unless waiting can help; `NotCaughtUp`.
    pub(crate) async fn after(
        &mut self,
        cluster: &dyn ClusterPort,
        error: AdminError,
    ) -> Result<(), AdminError> {
        let (code, detail) = match error {
            // The download has been tried already.
            AdminError::AuditFetching { code, detail } if !code.starts_with("ARCHIVE_") => (code, detail),
            error => return Err(error),
        };
        let backlog = self.backlog.get_or_insert_with(Backlog::new);
        // The text names the missing events, or begins with the size of the tree. It changes when the read gets further.
        let position = detail.split(',').next().unwrap_or_default();
        if position != self.last_detail {
            position.clone_into(&mut self.last_detail);
            backlog.keep_alive();
        }
        let waited = backlog.wait(Stage::Fetching, cluster.segments_lacking(), STALL_TIMEOUT).await;
        waited.map_err(|why| AdminError::NotCaughtUp { code, why, detail })
    }
}

/// Returns the code if it means that the node is catching up. Damage and failures of the archive are reported at once.
pub(super) fn catching_up(code: &str) -> Option<&'static str> {
    ["AUDIT_SEGMENT_LACKING", "AUDIT_SEGMENT_ARCHIVED", "AUDIT_TREE_BEHIND"]
        .into_iter()
        .find(|known| *known == code)
}

/// Whether a read failed only because its files have not arrived yet.
pub(crate) fn is_catching_up(error: &AdminError) -> bool {
    catching_up(&error.code()).is_some()
}

/// Runs `read`. Within [`Progress::waiting_scope`], it is repeated until its files are on this node.
pub(crate) async fn when_fetched<T, F>(
    cluster: &dyn ClusterPort,
    read: impl Fn() -> F,
) -> Result<T, AdminError>
where
    F: Future<Output = Result<T, AdminError>>,
{
    let mut wait = FetchWait::default();
    loop {
        let error = match read().await {
            Err(error) if Progress::current().reads_wait && is_catching_up(&error) => error,
            result => return result,
        };
        Box::pin(wait.after(cluster, error)).await?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the seconds until the wait for a backlog ends that shrinks for `seconds`, and the reason.
    async fn ends_after(seconds: u64) -> (u64, &'static str) {
        let (began, mut backlog) = (Instant::now(), Backlog::new());
        loop {
            let left = 1 + seconds.saturating_sub(began.elapsed().as_secs());
            if let Err(why) = backlog.wait(Stage::Fetching, left, STALL_TIMEOUT).await {
                return (began.elapsed().as_secs(), why);
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn wait_ends_with_the_progress_or_the_time() {
        assert_eq!(ends_after(0).await, (30, "this node makes no progress in catching up"));
        assert_eq!(ends_after(500).await.0, 530);
        assert_eq!(ends_after(9_000).await.0, WAIT_MAX.as_secs() - 1);
        let hurried = Progress::new(String::new(), Duration::from_secs(5));
        assert_eq!(
            hurried.scope(ends_after(500)).await,
            (4, "this node did not catch up within the request's time")
        );
    }
}
