//! Where slow work runs. Consensus and what feeds it share one thread, and heartbeats stop while that thread waits for a
//! disk or computes for long.

use tokio::runtime::Handle;

/// The runtime for slow work. The default is the caller's own thread, because a simulation must have no other.
#[derive(Clone, Debug, Default)]
pub struct Background(Option<Handle>);

impl Background {
    pub fn on(runtime: Handle) -> Self {
        Self(Some(runtime))
    }

    /// Returns the runtime for tasks that may take long between two waits.
    pub fn runtime(&self) -> Handle {
        self.0.clone().unwrap_or_else(Handle::current)
    }

    /// Runs `work`, and returns its result. It runs to its end even if nobody waits any more.
    pub async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        let Some(runtime) = &self.0 else { return work() };
        match runtime.spawn_blocking(work).await.map_err(tokio::task::JoinError::try_into_panic) {
            Ok(result) => result,
            Err(Ok(panic)) => std::panic::resume_unwind(panic),
            // The process is ending.
            Err(Err(_)) => std::future::pending().await,
        }
    }

    /// Runs `work`, for which nobody waits.
    pub fn start(&self, work: impl FnOnce() + Send + 'static) {
        match &self.0 {
            Some(runtime) => drop(runtime.spawn_blocking(work)),
            None => work(),
        }
    }
}
