//! The loop that maintains one kind: it plans, removes, measures, evicts, scrubs and builds.

use std::collections::BTreeSet;
use std::mem::take;
use std::sync::Arc;

use only1mcp_domain::backoff::Backoff;
use tokio::sync::Notify;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{Duration, Instant, sleep, timeout};

use super::budget::Placed;
use super::kind::{Answer, Built, FileKey, Kind};
use super::pace::paced;
use super::queue::{Cause, Job, Queue, RETRY, fits};
use super::scheduler::Scheduler;
use super::status::{Counts, Failure};

/// Versions are polled, because every entry would otherwise wake every kind.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A plan lists all files. The next one waits for this multiple of the time that it took, within the two bounds.
const PLAN_PAUSE_FACTOR: u32 = 20;
const PLAN_PAUSE_MIN: Duration = Duration::from_millis(100);
const PLAN_PAUSE_MAX: Duration = Duration::from_secs(30);
const PLAN_INTERVAL_MAX: Duration = Duration::from_hours(1);
/// Files are looked at again this long after a write began. Its source may have been deleted meanwhile.
const SWEEP_DELAY: Duration = Duration::from_secs(10);
/// The pause while every unit fails, as on a broken disk.
const FAILURE_PAUSE: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(5));
const LOG_INTERVAL: Duration = Duration::from_mins(1);
/// The pause between two rounds in which all files are checked, at most one a second.
const SCRUB_PAUSE: Duration = Duration::from_mins(1);
const SCRUB_BYTES_PER_SECOND: u64 = 128 << 10;
const SIZES_PER_STEP: usize = 256;

pub(super) struct Worker<K: Kind> {
    scheduler: Scheduler,
    kind: Arc<K>,
    queue: Queue<K::Unit>,
    /// `None` before the first plan.
    done: Option<u64>,
    awaited: u64,
    /// The version and time of the plan; `None` if a new one is needed.
    planned: Option<(K::Version, Instant)>,
    plan_not_before: Instant,
    sweep_at: Option<Instant>,
    /// Measured once, perhaps before their writes had ended.
    recent: BTreeSet<FileKey>,
    scrubbed: Option<Placed>,
    scrub_at: Instant,
    /// The number of consecutive failures of anything but a build, and the time of the next attempt.
    upkeep_retry: Option<(u32, Instant)>,
    /// The number of consecutive builds that failed.
    failed_builds: u32,
    logged_at: Option<Instant>,
}

impl<K: Kind> Worker<K> {
    pub fn new(scheduler: Scheduler, kind: K) -> Self {
        Self {
            scheduler,
            kind: Arc::new(kind),
            queue: Queue::new(),
            done: None,
            awaited: 0,
            planned: None,
            plan_not_before: Instant::now(),
            sweep_at: None,
            recent: BTreeSet::new(),
            scrubbed: None,
            scrub_at: Instant::now() + SCRUB_PAUSE,
            upkeep_retry: None,
            failed_builds: 0,
            logged_at: None,
        }
    }

    pub async fn run(mut self, wake: &Notify) {
        loop {
            self.upkeep().await;
            let oldest = self.oldest_admitted();
            self.publish(oldest);
            let jobs: Vec<_> = (0..self.scheduler.width()).map_while(|_| self.next_job(oldest)).collect();
            if jobs.is_empty() {
                let interval = if self.planned.is_some() { POLL_INTERVAL } else { PLAN_PAUSE_MIN };
                let _ = timeout(interval, wake.notified()).await;
                continue;
            }
            self.build(jobs).await;
            match self.failed_builds.checked_sub(1) {
                Some(retry) => sleep(FAILURE_PAUSE.delay(retry)).await,
                None => yield_now().await,
            }
        }
    }

    /// Does everything but building. One step's failure stops no other.
    async fn upkeep(&mut self) {
        if self.upkeep_retry.is_some_and(|(_, at)| Instant::now() < at) {
            return;
        }
        let planned = self.plan().await;
        let evicted = self.enforce_budget().await;
        let scrubbed = self.scrub().await;
        let failures = self.upkeep_retry.take().map_or(0, |(failures, _)| failures);
        if let Err(error) = planned.and(evicted).and(scrubbed) {
            let at = self.plan_not_before.max(Instant::now() + RETRY.delay(failures));
            (self.planned, self.upkeep_retry) = (None, Some((failures.saturating_add(1), at)));
            self.report(error);
        }
    }

    /// Compares the files with their sources, if that is due.
    async fn plan(&mut self) -> Result<(), String> {
        let (began, version) = (Instant::now(), self.kind.version());
        let is_requested = self.scheduler.take_request(K::INFO.name);
        self.planned.take_if(|(of, at)| is_requested || *of != version || at.elapsed() >= PLAN_INTERVAL_MAX);
        if began < self.plan_not_before {
            return Ok(());
        }
        let is_sweep = self.sweep_at.take_if(|at| *at <= began).is_some();
        if self.planned.is_some() && !is_sweep {
            return Ok(());
        }
        let keys = self.kind.files().keys().await?;
        let stored: BTreeSet<FileKey> =
            keys.into_iter().filter(|key| (K::INFO.position)(key).is_some()).collect();
        let plan = self.kind.plan(&stored).await?;
        let known = self.scheduler.budget().account(K::INFO).keys();
        let mut unmeasured = stored;
        for key in known {
            if !unmeasured.remove(&key) {
                self.set_size(key, None);
            }
        }
        self.plan_not_before =
            Instant::now() + (began.elapsed() * PLAN_PAUSE_FACTOR).clamp(PLAN_PAUSE_MIN, PLAN_PAUSE_MAX);
        // A sweep adds no work. Otherwise a unit that grows with each call would be rewritten without end.
        if self.planned.is_none() {
            self.queue.replace(plan.missing);
            self.awaited = plan.awaited;
            (self.done, self.planned) = (Some(plan.done), Some((version, began)));
        }
        if is_sweep {
            unmeasured.append(&mut self.recent);
        }
        let measured = self.measure(unmeasured).await;
        self.remove(plan.obsolete).await.and(measured)
    }

    fn set_size(&self, key: FileKey, bytes: Option<u64>) -> u64 {
        self.scheduler.budget().account(K::INFO).set(key, bytes)
    }

    async fn measure(&self, keys: BTreeSet<FileKey>) -> Result<(), String> {
        for keys in Vec::from_iter(keys).chunks(SIZES_PER_STEP) {
            let sizes = self.kind.files().sizes(keys.to_vec()).await?;
            for (key, bytes) in keys.iter().zip(sizes) {
                self.set_size(*key, Some(bytes));
            }
            yield_now().await;
        }
        Ok(())
    }

    /// Returns the bytes freed. Errors: the first one. The other files are still removed.
    async fn remove(&self, keys: Vec<FileKey>) -> Result<u64, String> {
        let (mut bytes, mut result) = (0, Ok(()));
        for key in keys {
            match paced(self.scheduler.pacer(), self.kind.files().remove(key)).await {
                Ok(()) => bytes += self.set_size(key, None),
                Err(error) => result = result.and(Err(error)),
            }
            yield_now().await;
        }
        result.map(|()| bytes)
    }

    /// Measures what builds and queries have written, and evicts what no longer fits.
    async fn enforce_budget(&mut self) -> Result<(), String> {
        let written = take(&mut self.scheduler.budget().account(K::INFO).written);
        if !written.is_empty() {
            self.sweep_at.get_or_insert(Instant::now() + SWEEP_DELAY);
            self.recent.extend(&written);
            self.measure(written).await?;
        }
        loop {
            let disk = self.scheduler.disk();
            let oldest = self.scheduler.budget().evict(K::INFO, disk);
            let Some(keys) = oldest else { return Ok(()) };
            self.planned = None;
            let bytes = self.remove(keys).await?;
            self.scheduler.update(K::INFO.name, |status| status.evicted_bytes += bytes);
        }
    }

    /// Checks one file. Damage must be found even if no query reads it, because it keeps old data keys in use.
    async fn scrub(&mut self) -> Result<(), String> {
        if Instant::now() < self.scrub_at {
            return Ok(());
        }
        let next = self.scheduler.budget().account(K::INFO).after(self.scrubbed);
        self.scrubbed = next.map(|(file, _)| file);
        let Some(((_, key), bytes)) = next else {
            self.scrub_at = Instant::now() + SCRUB_PAUSE;
            return Ok(());
        };
        self.scrub_at = Instant::now() + Duration::from_secs(1 + bytes / SCRUB_BYTES_PER_SECOND);
        if !self.kind.files().is_intact(key).await? {
            tracing::info!(kind = K::INFO.name, "removing an unusable derived file");
            self.planned = None;
            self.remove(vec![key]).await?;
        }
        Ok(())
    }

    fn oldest_admitted(&self) -> Option<u64> {
        let disk = self.scheduler.disk();
        self.scheduler.budget().oldest_admitted(K::INFO, disk)
    }

    /// After a failure other units come first, so that failing ones cannot take all turns. Units that wait for a fetch
    /// always follow the untried ones.
    fn next_job(&mut self, oldest: Option<u64>) -> Option<Job<K::Unit>> {
        let queue = &mut self.queue;
        let retry = if self.failed_builds == 0 { queue.take_delayed(Cause::Failure, oldest) } else { None };
        retry
            .or_else(|| queue.take_ready(oldest))
            .or_else(|| queue.take_delayed(Cause::Fetch, oldest))
            .or_else(|| queue.take_delayed(Cause::Failure, oldest))
    }

    /// Builds one unit in this task, and each other one in a task of its own.
    async fn build(&mut self, mut jobs: Vec<Job<K::Unit>>) {
        let Some(own) = jobs.pop() else { return };
        let mut others = JoinSet::new();
        for job in jobs {
            let attempt = self.attempt(job.unit.clone());
            others.spawn(async move { (job, attempt.await) });
        }
        let result = self.attempt(own.unit.clone()).await;
        self.finish(own, result);
        while let Some(Ok((job, result))) = others.join_next().await {
            self.finish(job, result);
        }
    }

    fn attempt(&self, unit: K::Unit) -> Answer<'static, Built> {
        let (scheduler, kind) = (self.scheduler.clone(), self.kind.clone());
        let build: Answer<'static, Built> = Box::pin(async move { kind.build(&unit).await });
        Box::pin(async move { paced(scheduler.pacer(), build).await })
    }

    fn finish(&mut self, job: Job<K::Unit>, result: Result<Built, String>) {
        self.sweep_at.get_or_insert(Instant::now() + SWEEP_DELAY);
        let failed_builds = take(&mut self.failed_builds);
        match result {
            Ok(Built::Done) => self.done = self.done.map(|done| done + 1),
            Ok(Built::Waiting) => self.queue.retry_later(job, Cause::Fetch),
            Err(error) if fits(job.position, self.oldest_admitted()) => {
                self.failed_builds = failed_builds.saturating_add(1);
                self.queue.retry_later(job, Cause::Failure);
                self.report(error);
            }
            // The budget has refused a write, which is no failure.
            Ok(Built::More) | Err(_) => self.queue.put_back(job),
        }
    }

    fn report(&mut self, error: String) {
        let (kind, code) = (K::INFO.name, K::INFO.code);
        if self.logged_at.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
            self.logged_at = Some(Instant::now());
            tracing::warn!(code, kind, %error, "cannot update derived data; retrying");
        }
        self.scheduler.update(kind, |status| {
            status.failures += 1;
            status.failure = Some(Failure { code, detail: error });
        });
    }

    fn publish(&self, oldest: Option<u64>) {
        let (queued, over_budget) = self.queue.counts(oldest);
        let pending = queued + self.awaited;
        let bytes = self.scheduler.budget().account(K::INFO).bytes;
        let is_failing = self.upkeep_retry.is_some() || self.queue.has_failed(oldest);
        self.scheduler.update(K::INFO.name, |status| {
            status.counts = self.done.map(|done| Counts { pending, done, over_budget, bytes });
            status.failure.take_if(|_| !is_failing);
        });
    }
}
