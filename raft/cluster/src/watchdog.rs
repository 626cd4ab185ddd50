//! Finds supervised tasks that hang: nothing wakes them, or they block their thread.
//!
//! Every wakeup counts as progress, so work of any length needs no heartbeat. A wait that may rightly be long is marked
//! with [`idle`]. Time is counted in samples, and not while a task waits for a thread, so neither a paused process nor a
//! busy machine makes a task look hung.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::sync::{Arc, Weak};
use std::task::{Context, Wake, Waker};

use parking_lot::Mutex;
use tokio::time::{Duration, sleep};

/// A task hangs after this many samples without progress, which take 15 minutes.
const HUNG_SAMPLES: u32 = 90;

tokio::task_local! {
    static CURRENT: Arc<Watched>;
}

/// Watches the tasks of one supervisor. Clones share everything.
#[derive(Clone, Default)]
pub struct Watchdog(Arc<Mutex<Vec<Weak<Watched>>>>);

/// Lives as long as its future, which wakers can outlive.
struct Watched {
    name: &'static str,
    watchdog: Watchdog,
    waker: Arc<TrackingWaker>,
}

#[derive(Default)]
struct TrackingWaker(Mutex<Progress>);

#[derive(Default)]
struct Progress {
    task: Option<Waker>,
    is_woken: bool,
    is_running: bool,
    idle_waits: u32,
    samples: u32,
}

impl Watchdog {
    pub const SAMPLE_PERIOD: Duration = Duration::from_secs(10);

    /// Samples the tasks forever. It belongs on a thread that never blocks.
    pub async fn run(self, period: Duration) {
        let mut reported = BTreeSet::new();
        loop {
            sleep(period).await;
            self.tasks().iter().for_each(|task| task.waker.sample());
            let hung = self.hung();
            for &task in hung.difference(&reported) {
                tracing::error!(code = "TASK_HUNG", task, "a background task makes no progress");
            }
            for &task in reported.difference(&hung) {
                tracing::info!(task, "a background task no longer hangs");
            }
            reported = hung;
        }
    }

    /// Returns the names of the tasks that hang.
    pub fn hung(&self) -> BTreeSet<&'static str> {
        let tasks = self.tasks().into_iter();
        tasks.filter(|task| task.waker.0.lock().samples >= HUNG_SAMPLES).map(|task| task.name).collect()
    }

    pub(crate) async fn watch<F: Future>(&self, name: &'static str, work: F) -> F::Output {
        let tracking = Arc::new(TrackingWaker::default());
        let watched = Arc::new(Watched { name, watchdog: self.clone(), waker: tracking.clone() });
        {
            let mut tasks = self.0.lock();
            tasks.retain(|task| task.strong_count() > 0);
            tasks.push(Arc::downgrade(&watched));
        }
        let (waker, mut work) = (Waker::from(tracking.clone()), Box::pin(CURRENT.scope(watched, work)));
        poll_fn(|context| {
            tracking.begin_poll(context.waker());
            let polled = work.as_mut().poll(&mut Context::from_waker(&waker));
            tracking.end_poll();
            polled
        })
        .await
    }

    fn tasks(&self) -> Vec<Arc<Watched>> {
        self.0.lock().iter().filter_map(Weak::upgrade).collect()
    }
}

/// Awaits `wait`, which may take any time: the next event, or a pause of over ten minutes.
pub async fn idle<F: Future>(wait: F) -> F::Output {
    let _idle = CURRENT.try_with(|task| IdleWait::begin(task.waker.clone())).ok();
    wait.await
}

/// Watches `work` on its own, under the name of the current task. The branches of a `join!` need this, because the
/// progress of one would hide that another hangs.
pub fn watched<F: Future>(work: F) -> impl Future<Output = F::Output> {
    let work = Box::pin(work);
    async move {
        match CURRENT.try_with(Arc::clone) {
            Ok(task) => idle(task.watchdog.watch(task.name, work)).await,
            Err(_) => work.await,
        }
    }
}

impl TrackingWaker {
    fn begin_poll(&self, task: &Waker) {
        let mut progress = self.0.lock();
        progress.task.get_or_insert_with(|| task.clone()).clone_from(task);
        progress.is_running = true;
        if std::mem::take(&mut progress.is_woken) {
            progress.samples = 0;
        }
    }

    fn end_poll(&self) {
        let mut progress = self.0.lock();
        progress.is_running = false;
        if progress.idle_waits > 0 {
            progress.samples = 0;
        }
    }

    fn sample(&self) {
        let mut progress = self.0.lock();
        if progress.is_running || (!progress.is_woken && progress.idle_waits == 0) {
            progress.samples = progress.samples.saturating_add(1);
        }
    }
}

impl Wake for TrackingWaker {
    fn wake(self: Arc<Self>) {
        let mut progress = self.0.lock();
        progress.is_woken = true;
        let task = progress.task.take();
        drop(progress);
        if let Some(task) = task {
            task.wake();
        }
    }
}

struct IdleWait(Arc<TrackingWaker>);

impl IdleWait {
    fn begin(waker: Arc<TrackingWaker>) -> Self {
        waker.0.lock().idle_waits += 1;
        Self(waker)
    }
}

impl Drop for IdleWait {
    fn drop(&mut self) {
        self.0.0.lock().idle_waits -= 1;
    }
}
