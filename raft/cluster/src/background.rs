//! The executor for slow work. Consensus and its inputs share one thread, and heartbeats stop while that thread
//! blocks on disk or computation.

use tokio::runtime::Handle;

/// The runtime for slow work. The default is the caller's own thread, because a simulation must have no other.
#[derive(Clone, Debug, Default)]
pub struct Background(Option<Handle>);

impl Background {
    pub fn on(runtime: Handle) -> Self {
        Self(Some(runtime))
    }

    /// Returns the runtime for tasks that may run long between two awaits.
    pub fn runtime(&self) -> Handle {
        self.0.clone().unwrap_or_else(Handle::current)
    }

    /// Runs `work` and returns its result. It runs to completion even if the caller is cancelled.
    pub async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        let Some(runtime) = &self.0 else { return work() };
        match runtime.spawn_blocking(work).await.map_err(tokio::task::JoinError::try_into_panic) {
            Ok(result) => result,
            Err(Ok(panic)) => std::panic::resume_unwind(panic),
            // The process is ending.
            Err(Err(_)) => std::future::pending().await,
        }
    }

    /// Runs `work` without waiting for it.
    pub fn start(&self, work: impl FnOnce() + Send + 'static) {
        match &self.0 {
            Some(runtime) => drop(runtime.spawn_blocking(work)),
            None => work(),
        }
    }
}
