//! The executor for slow work. Consensus and its inputs share one thread, and heartbeats stop while that thread
//! blocks on disk or computation.

use tokio::runtime::Handle;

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
        match runtime.spawn_blocking(work).await.map_err(tokio::task::JoinError::try_into_panic) {
            Ok(result) => result,
            Err(Ok(panic)) => std::panic::resume_unwind(panic),
            // The process is ending.
            Err(Err(_)) => std::future::pending().await,
        }
    }

    /// Runs `work` without waiting for it. Its panic fails the node.
    pub fn start(&self, work: impl FnOnce() + Send + 'static) {
        let Some(runtime) = &self.runtime else { return work() };
        let supervisor = self.supervisor.clone();
        runtime.spawn_blocking(move || catch(work).unwrap_or_else(|why| supervisor.fail("cleanup", &why)));
    }
}
