//! The executor for slow work. Consensus and its inputs share one thread, and heartbeats stop while that thread
//! blocks on disk or computation.

use tokio::runtime::Handle;
use tokio::task::{JoinError, JoinHandle};

use crate::supervisor::{Supervisor, catch};

/// The runtime for slow work. The default is the caller's own thread, because a simulation must have no other.
#[derive(Clone, Debug, Default)]
pub struct Background {
    runtime: Option<Handle>,
    supervisor: Supervisor,
}

impl Background {
    pub fn on(runtime: Handle) -> Self {
        Self { runtime: Some(runtime), supervisor: Supervisor::default() }
    }

    pub fn with_supervisor(self, supervisor: Supervisor) -> Self {
        Self { supervisor, ..self }
    }

    pub fn supervisor(&self) -> &Supervisor {
        &self.supervisor
    }

    /// Returns the runtime for tasks that may run long between two awaits.
    pub fn runtime(&self) -> Handle {
        self.runtime.clone().unwrap_or_else(Handle::current)
    }

    /// Runs `work` and returns its result. It runs to completion even if the caller is cancelled.
    pub async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        let Some(runtime) = &self.runtime else { return work() };
        result_of(runtime.spawn_blocking(work)).await
    }

    /// Maps `items` on up to one thread per CPU, each with about `share_min` items or more. The results keep their order.
    pub async fn map<T: Send + 'static, U: Send + 'static>(
        &self,
        items: Vec<T>,
        share_min: usize,
        work: fn(T) -> U,
    ) -> Vec<U> {
        let Some(runtime) = &self.runtime else { return items.into_iter().map(work).collect() };
        let share = items.len().div_ceil(runtime.metrics().num_workers()).max(share_min).max(1);
        let (mut results, mut items, mut jobs) =
            (Vec::with_capacity(items.len()), items.into_iter(), Vec::new());
        while items.len() > 0 {
            let part: Vec<T> = items.by_ref().take(share).collect();
            jobs.push(runtime.spawn_blocking(move || part.into_iter().map(work).collect::<Vec<U>>()));
        }
        for job in jobs {
            results.extend(result_of(job).await);
        }
        results
    }

    /// Runs `work` without waiting for it. Its panic fails the node.
    pub fn start(&self, work: impl FnOnce() + Send + 'static) {
        let Some(runtime) = &self.runtime else { return work() };
        let supervisor = self.supervisor.clone();
        runtime.spawn_blocking(move || catch(work).unwrap_or_else(|why| supervisor.fail("cleanup", &why)));
    }
}

async fn result_of<T>(job: JoinHandle<T>) -> T {
    match job.await.map_err(JoinError::try_into_panic) {
        Ok(result) => result,
        Err(Ok(panic)) => std::panic::resume_unwind(panic),
        // The process is ending.
        Err(Err(_)) => std::future::pending().await,
    }
}
