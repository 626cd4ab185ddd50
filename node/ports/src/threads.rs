//! The threads of a node. Waking another thread costs more than most steps of a call, so steps that follow each other share
//! one, and whatever may take long stays away from them.

use std::num::NonZero;
use std::time::Duration;

use only1mcp_cluster::Supervisor;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio_util::task::AbortOnDropHandle;

const END_WITHIN: Duration = Duration::from_secs(1);

/// Where the tasks of a node run.
#[derive(Clone)]
pub struct Threads {
    /// MCP clients, upstreams and this node's batches: one thread per CPU, minus one.
    pub calls: Handle,
    /// Raft, its connections and `apply`: one thread, which never waits for a disk.
    pub consensus: Handle,
    /// Everything else: administration, logins, segments, rows, proofs, singleton jobs.
    pub background: Handle,
    /// Supervises the long-lived tasks of all three.
    pub supervisor: Supervisor,
}

/// Owns the threads for calls and consensus.
pub struct Runtimes([Runtime; 2]);

impl Threads {
    /// Starts the threads. The caller's runtime becomes the background.
    pub fn start() -> std::io::Result<(Self, Runtimes)> {
        let start = |name, count| {
            Builder::new_multi_thread().thread_name(name).worker_threads(count).enable_all().build()
        };
        let processors = std::thread::available_parallelism().map_or(1, NonZero::get);
        let (calls, consensus) = (start("calls", (processors - 1).max(1))?, start("consensus", 1)?);
        let background = Handle::current();
        let threads = Self {
            calls: calls.handle().clone(),
            consensus: consensus.handle().clone(),
            background,
            supervisor: Supervisor::default(),
        };
        Ok((threads, Runtimes([calls, consensus])))
    }
}

impl Runtimes {
    /// Ends the threads and their tasks.
    pub async fn end(self) {
        let end = move || self.0.into_iter().for_each(|runtime| runtime.shutdown_timeout(END_WITHIN));
        let _ = tokio::task::spawn_blocking(end).await;
    }
}

/// Runs `work` on `runtime`, where the tasks that it starts run too. Dropping the future ends it.
pub async fn run_on<T: Send + 'static>(runtime: Handle, work: impl Future<Output = T> + Send + 'static) -> T {
    match AbortOnDropHandle::new(runtime.spawn(work)).await.map_err(tokio::task::JoinError::try_into_panic) {
        Ok(result) => result,
        Err(Ok(panic)) => std::panic::resume_unwind(panic),
        // The process is ending.
        Err(Err(_)) => std::future::pending().await,
    }
}
