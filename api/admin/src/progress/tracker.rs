//! The progress of one request, and the time that does not count against its limit.

use std::pin::pin;
use std::sync::Arc;

use only1mcp_domain::time::HOUR_MS;
use only1mcp_proto::admin as pb;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Duration, Instant, timeout_at};

use super::Stage;

/// How long a request may wait for its node to catch up.
pub(super) const WAIT_MAX: Duration = Duration::from_hours(1);
/// After this time without a step, a request is doing something else.
const STEP_GAP_MAX: Duration = Duration::from_secs(5);
/// Every read of a period ends with the newest records, which is not worth reporting.
const REPORTED_MIN: Duration = Duration::from_millis(500);

tokio::task_local! {
    static CURRENT: Progress;
}

/// It does nothing unless the caller asked for progress.
#[derive(Clone, Default)]
pub(crate) struct Progress {
    pub(super) tracker: Option<Arc<Tracker>>,
    /// Whether single reads wait for missing files. Otherwise their caller does, after it has released its permits.
    pub(super) reads_wait: bool,
}

pub(super) struct Tracker {
    pub(super) id: String,
    until: Instant,
    steps: Mutex<Steps>,
}

#[derive(Default)]
struct Steps {
    last: Option<(Instant, pb::ReadProgress)>,
    /// The time between the steps so far.
    spent: Duration,
    first_ms: Option<u64>,
    end_ms: Option<u64>,
}

impl Tracker {
    fn steps(&self) -> MutexGuard<'_, Steps> {
        self.steps.lock()
    }

    pub(super) fn report(&self) -> Option<pb::ReadProgress> {
        let steps = self.steps();
        let (at, progress) = steps.last?;
        let is_brief = steps.end_ms.is_some() && steps.spent < REPORTED_MIN;
        (at.elapsed() <= STEP_GAP_MAX && !is_brief).then_some(progress)
    }
}

impl Steps {
    fn push(&mut self, progress: pb::ReadProgress) {
        let now = Instant::now();
        self.spent += self.last.map_or(Duration::ZERO, |(at, _)| now.duration_since(at).min(STEP_GAP_MAX));
        self.last = Some((now, progress));
    }
}

impl Progress {
    pub(super) fn new(id: String, wait: Duration) -> Self {
        let tracker = Tracker { id, until: Instant::now() + wait.min(WAIT_MAX), steps: Mutex::default() };
        Self { tracker: Some(Arc::new(tracker)), reads_wait: false }
    }

    /// For a job of the node, which waits like a request although nobody asks for its progress.
    pub(crate) fn unwatched() -> Self {
        Self::new(String::new(), WAIT_MAX)
    }

    pub(crate) fn current() -> Self {
        CURRENT.try_with(Self::clone).unwrap_or_default()
    }

    /// Runs `work`, whose reads report here and fail if a file is missing.
    pub(crate) fn scope<F: Future>(&self, work: F) -> impl Future<Output = F::Output> + use<F> {
        CURRENT.scope(Self { tracker: self.tracker.clone(), reads_wait: false }, work)
    }

    /// Like [`Progress::scope`], for work that cannot begin again. Its reads wait for missing files.
    pub(crate) fn waiting_scope<F: Future>(&self, work: F) -> impl Future<Output = F::Output> + use<F> {
        CURRENT.scope(Self { tracker: self.tracker.clone(), reads_wait: self.tracker.is_some() }, work)
    }

    /// Returns when the request stops waiting; `None` unless the caller asked for progress.
    pub(crate) fn until(&self) -> Option<Instant> {
        self.tracker.as_ref().map(|tracker| tracker.until)
    }

    /// Announces a read from older to newer records that ends at this log time.
    pub(crate) fn expect_until(&self, end_ms: u64) {
        if let Some(tracker) = &self.tracker {
            let mut steps = tracker.steps();
            (steps.first_ms, steps.end_ms) = (None, Some(end_ms));
        }
    }

    /// Reports that the source was read up to this log time.
    pub(crate) fn advance(&self, stage: Stage, reached_ms: u64) {
        let Some(tracker) = &self.tracker else { return };
        let mut steps = tracker.steps();
        let first_ms = steps.first_ms.unwrap_or(reached_ms).min(reached_ms);
        steps.first_ms = Some(first_ms);
        let percent =
            steps.end_ms.and_then(|end_ms| percent(reached_ms - first_ms, end_ms.saturating_sub(first_ms)));
        // The record may be another tenant's or another person's. INVARIANT: P7
        steps.push(pb::ReadProgress {
            stage: stage.into(),
            percent,
            reached_ms: reached_ms / HOUR_MS * HOUR_MS,
        });
    }

    /// Reports that the request waits for `left` of `total` units.
    pub(super) fn waiting(&self, stage: Stage, left: u64, total: u64) {
        let Some(tracker) = &self.tracker else { return };
        // Exact shares would reveal the number of files. INVARIANT: P7
        let percent = percent(total.saturating_sub(left), total).map(|percent| percent / 5 * 5);
        tracker.steps().push(pb::ReadProgress { stage: stage.into(), percent, reached_ms: 0 });
    }

    /// Returns `deadline`, postponed by the time spent on waiting and on reading the source.
    fn postponed(&self, deadline: Instant) -> Instant {
        let Some(tracker) = &self.tracker else { return deadline };
        (deadline + tracker.steps().spent).min(tracker.until).max(deadline)
    }

    /// Returns `None` if `work` has not ended by the [postponed](Progress::postponed) deadline.
    pub(crate) async fn timeout_at<F: Future>(&self, deadline: Instant, work: F) -> Option<F::Output> {
        let mut work = pin!(work);
        loop {
            match timeout_at(self.postponed(deadline), &mut work).await {
                Ok(output) => return Some(output),
                Err(_) if self.postponed(deadline) <= Instant::now() => return None,
                Err(_) => {}
            }
        }
    }
}

/// A running stage is never complete.
fn percent(part: u64, whole: u64) -> Option<u32> {
    u32::try_from(part.saturating_mul(100).checked_div(whole)?.min(99)).ok()
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// Returns after how many seconds a limit of a minute ends work that reads the source for `seconds`, and then hangs.
    async fn ends_after(progress: Progress, seconds: u64) -> u64 {
        let began = Instant::now();
        let work = async {
            for _ in 0..=seconds {
                progress.advance(Stage::Events, 0);
                sleep(SECOND).await;
            }
            std::future::pending::<()>().await;
        };
        assert_eq!(progress.timeout_at(began + 60 * SECOND, work).await, None);
        began.elapsed().as_secs()
    }

    #[tokio::test(start_paused = true)]
    async fn reading_the_source_stops_the_clock_until_the_wait_ends() {
        let waiting = |seconds: u32| Progress::new(String::new(), seconds * SECOND);
        assert_eq!(ends_after(Progress::default(), 200).await, 60);
        assert_eq!(ends_after(waiting(9_000), 0).await, 60);
        assert_eq!(ends_after(waiting(9_000), 200).await, 260);
        assert_eq!(ends_after(waiting(100), 200).await, 100);
        assert_eq!(ends_after(waiting(0), 200).await, 60);
        assert_eq!(ends_after(waiting(9_000), 5_000).await, WAIT_MAX.as_secs());
    }

    #[tokio::test(start_paused = true)]
    async fn report_is_coarse_and_recent() {
        let progress = Progress::unwatched();
        let report = || progress.tracker.as_ref().unwrap().report().map(|one| (one.percent, one.reached_ms));
        progress.expect_until(14 * HOUR_MS);
        progress.advance(Stage::Costs, 10 * HOUR_MS);
        assert_eq!(report(), None);
        sleep(REPORTED_MIN).await;
        progress.advance(Stage::Costs, 11 * HOUR_MS + 7);
        assert_eq!(report(), Some((Some(25), 11 * HOUR_MS)));
        progress.waiting(Stage::Fetching, 6, 7);
        sleep(STEP_GAP_MAX).await;
        assert_eq!(report(), Some((Some(10), 0)));
        sleep(SECOND).await;
        assert_eq!(report(), None);
    }
}
