//! Supervises the long-lived tasks of a node. A task that dies is either restarted or fails the node.
//!
//! A task that keeps dying is restarted forever. Its input is usually replicated, so failing the node for it would stop
//! the whole cluster.

use std::any::Any;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::Poll;

use only1mcp_domain::backoff::Backoff;
use parking_lot::Mutex;
use tokio::sync::SetOnce;
use tokio::time::{Duration, Instant, sleep};

use crate::watchdog::{Watchdog, idle};

const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));
/// A task that has not died for this long is healthy again.
const HEALTHY_AFTER: Duration = Duration::from_secs(600);

type Boxed<T> = Pin<Box<dyn Future<Output = T> + Send>>;
type Start = Box<dyn FnMut() -> Boxed<()> + Send>;
type Alarm = Box<dyn Fn(String) + Send + Sync>;

/// A task under supervision, ready to be spawned. Only an essential one ends with an error.
pub type Supervised = Boxed<Result<(), String>>;

/// What an essential task can return.
pub trait TaskOutput {
    fn into_result(self) -> Result<(), String>;
}

impl TaskOutput for () {
    fn into_result(self) -> Result<(), String> {
        Ok(())
    }
}

impl TaskOutput for Result<(), String> {
    fn into_result(self) -> Self {
        self
    }
}

/// The history of all restartable tasks with one name.
#[derive(Clone, Copy, Debug, Default)]
pub struct TaskHealth {
    pub restarts: u64,
    died_at: Option<Instant>,
}

impl TaskHealth {
    /// Whether one of them died recently.
    pub fn is_failing(&self) -> bool {
        self.died_at.is_some_and(|at| at.elapsed() < HEALTHY_AFTER)
    }
}

/// The supervisor of one node. Clones share everything. Most callers use it through [`Tasks`](crate::Tasks).
#[derive(Clone, Default)]
pub struct Supervisor(Arc<Shared>);

#[derive(Default)]
struct Shared {
    tasks: Mutex<BTreeMap<&'static str, TaskHealth>>,
    failure: SetOnce<String>,
    alarm: OnceLock<Alarm>,
    watchdog: Watchdog,
    injected: Mutex<Vec<String>>,
}

impl std::fmt::Debug for Supervisor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Supervisor").finish_non_exhaustive()
    }
}

impl Supervisor {
    /// Supervises an endless task: `run` is called again after a panic or a return.
    pub fn restarting<I: Clone + Send + 'static, F: Future<Output = ()> + Send + 'static>(
        &self,
        name: &'static str,
        input: I,
        run: impl Fn(I) -> F + Send + 'static,
    ) -> Supervised {
        self.keep_running(name, false, Box::new(move || Box::pin(run(input.clone()))))
    }

    /// Supervises a task that may finish: `run` is called again after a panic.
    pub fn until_done<I: Clone + Send + 'static, F: Future<Output = ()> + Send + 'static>(
        &self,
        name: &'static str,
        input: I,
        run: impl Fn(I) -> F + Send + 'static,
    ) -> Supervised {
        self.keep_running(name, true, Box::new(move || Box::pin(run(input.clone()))))
    }

    /// Supervises a task that cannot be restarted. However it ends, [`Supervisor::failed`] resolves. It counts as
    /// [`idle`] whenever it waits, except in work that is [`watched`](crate::watched).
    pub fn essential<T: TaskOutput + 'static>(
        &self,
        name: &'static str,
        task: impl Future<Output = T> + Send + 'static,
    ) -> Supervised {
        let task: Boxed<T> = Box::pin(idle(Box::pin(task)));
        let supervisor = self.clone();
        Box::pin(async move {
            let result = supervisor.catch_panic(name, task).await.and_then(T::into_result);
            supervisor.fail(name, result.as_ref().err().map_or("it returned", String::as_str));
            result.map_err(|why| describe(name, &why))
        })
    }

    /// Fails the node because the task or thread `name` has died. The first failure is kept.
    pub fn fail(&self, name: &str, why: &str) {
        let _ = self.0.failure.set(describe(name, why));
    }

    /// Resolves with the reason when an essential task has ended. A node that shuts down no longer waits for this.
    pub async fn failed(&self) -> String {
        self.0.failure.wait().await.clone()
    }

    /// Returns the restartable tasks by name.
    pub fn health(&self) -> BTreeMap<&'static str, TaskHealth> {
        self.0.tasks.lock().clone()
    }

    pub fn watchdog(&self) -> &Watchdog {
        &self.0.watchdog
    }

    /// Calls `alarm` from now on whenever a healthy task dies.
    pub fn on_restart(&self, alarm: impl Fn(String) + Send + Sync + 'static) {
        let _ = self.0.alarm.set(Box::new(alarm));
    }

    /// Makes the next start of the task `name` panic. For tests.
    pub fn inject_panic(&self, name: &str) {
        self.0.injected.lock().push(name.to_owned());
    }

    fn keep_running(&self, name: &'static str, may_finish: bool, mut start: Start) -> Supervised {
        self.0.tasks.lock().entry(name).or_default();
        let supervisor = self.clone();
        Box::pin(async move {
            let mut pause = BACKOFF.first();
            loop {
                let began = Instant::now();
                let ended = match catch(&mut start) {
                    Ok(task) => supervisor.catch_panic(name, task).await,
                    Err(why) => Err(why),
                };
                match ended {
                    Ok(()) if may_finish => return Ok(()),
                    Ok(()) => {
                        // Tasks also return when their node stops, which aborts them before this is reported.
                        sleep(BACKOFF.first()).await;
                        supervisor.report(name, "it returned");
                    }
                    Err(why) => supervisor.report(name, &why),
                }
                if began.elapsed() >= HEALTHY_AFTER {
                    pause = BACKOFF.first();
                }
                sleep(pause).await;
                pause = BACKOFF.after(pause);
            }
        })
    }

    fn report(&self, name: &'static str, why: &str) {
        tracing::error!(code = "TASK_RESTARTED", task = name, why, "a background task died; restarting it");
        let before = {
            let mut tasks = self.0.tasks.lock();
            let health = tasks.entry(name).or_default();
            let restarts = health.restarts.saturating_add(1);
            std::mem::replace(health, TaskHealth { restarts, died_at: Some(Instant::now()) })
        };
        if let Some(alarm) = self.0.alarm.get().filter(|_| !before.is_failing()) {
            // Without the reason: a panic can quote personal data, which must stay out of the audit trail.
            alarm(format!("the background task {name} died and is restarted"));
        }
    }

    async fn catch_panic<T>(&self, name: &'static str, mut task: Boxed<T>) -> Result<T, String> {
        if self.0.injected.lock().extract_if(.., |injected| injected == name).next().is_some() {
            return catch(|| resume_unwind(Box::new("injected by a test")));
        }
        let caught = poll_fn(move |context| match catch(|| task.as_mut().poll(context)) {
            Ok(polled) => polled.map(Ok),
            Err(why) => Poll::Ready(Err(why)),
        });
        self.0.watchdog.watch(name, caught).await
    }
}

/// Runs `work`, and turns its panic into an error.
pub(crate) fn catch<T>(work: impl FnOnce() -> T) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(work)).map_err(|panic| format!("it panicked: {}", message(&*panic)))
}

fn message(panic: &(dyn Any + Send)) -> &str {
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    formatted.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("no message")
}

fn describe(name: &str, why: &str) -> String {
    format!("the task {name} ended: {why}")
}
