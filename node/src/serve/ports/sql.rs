//! Starts the process that runs an SQL query: this binary, through `confine`, in a sandbox and with an empty
//! environment. One spare process waits for the next query. Each runs only one, so none serves two tenants.

use std::io::{self, Write as _};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt as _;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use only1mcp_admin::ports::{EngineExit, EngineProcess, SqlPort};
use only1mcp_cluster::{Tasks, idle};
use only1mcp_domain::backoff::Backoff;
use only1mcp_domain::limits::SQL_MEMORY_BYTES_MAX;
use only1mcp_ports::Processes;
use only1mcp_sandbox::ChildStatus;
use parking_lot::Mutex;
use rustix::process::Signal;
use tokio::io::{AsyncReadExt as _, BufReader};
use tokio::process::{Child, Command};
use tokio::sync::Notify;
use tokio::time::timeout;

const STDERR_BYTES_MAX: u64 = 4 << 10;
/// The time between two checks of the spare process. It grows while spares keep failing.
const CHECKS: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(300));
/// A spare must not take memory that another child needs. It ends when less than this is left for children, and starts
/// with twice as much.
const SPARE_ROOM_BYTES: u64 = 96 << 20;

/// Returns the engine, if this binary has one.
pub fn engine(processes: Arc<Processes>, tasks: &mut Tasks) -> Option<Arc<dyn SqlPort>> {
    cfg!(feature = "sql").then(|| {
        let workers = Arc::new(Workers { processes, spare: Mutex::default(), query_ended: Arc::default() });
        tasks.restarting("sql_worker", workers.clone(), Workers::keep_spare);
        workers as Arc<dyn SqlPort>
    })
}

struct Workers {
    processes: Arc<Processes>,
    spare: Mutex<Option<Worker>>,
    query_ended: Arc<Notify>,
}

impl SqlPort for Workers {
    fn start(&self, time_limit: Duration) -> io::Result<EngineProcess> {
        let spare = self.spare.lock().take().filter(|_| self.has_room(SPARE_ROOM_BYTES));
        let worker = match spare {
            Some(spare) if spare.limit_cpu(time_limit).is_ok() => spare,
            _ => {
                let worker = self.launch(&[])?;
                worker.limit_cpu(time_limit)?;
                worker
            }
        };
        worker.into_process(NotifyOnDrop(self.query_ended.clone()))
    }
}

impl Workers {
    /// Replaces the spare when a query ends or at the next check, so that its start does not slow a short query down.
    async fn keep_spare(self: Arc<Self>) {
        // Tests start thousands of nodes that never get a query.
        if cfg!(debug_assertions) {
            idle(self.query_ended.notified()).await;
        }
        let mut pause = CHECKS.first();
        loop {
            pause = if self.renew_spare() { CHECKS.first() } else { CHECKS.after(pause) };
            let _ = idle(timeout(pause, self.query_ended.notified())).await;
        }
    }

    /// Returns false if the spare had died or cannot start. A query then starts its own process, and reports the cause.
    fn renew_spare(&self) -> bool {
        let mut spare = self.spare.lock();
        let has_died = spare.take_if(|worker| !matches!(worker.child.try_wait(), Ok(None))).is_some();
        if !self.has_room(SPARE_ROOM_BYTES) {
            *spare = None;
        } else if spare.is_none() && self.has_room(2 * SPARE_ROOM_BYTES) {
            let Ok(worker) = self.launch(&["--warm-up"]) else { return false };
            *spare = Some(worker);
        }
        !has_died
    }

    fn has_room(&self, bytes: u64) -> bool {
        self.processes.children.room_bytes() >= bytes
    }

    fn launch(&self, options: &[&str]) -> io::Result<Worker> {
        let binary = only1mcp_platform::current().own_binary()?;
        let sandbox = serde_json::to_string(&self.processes.layout.query_policy(&binary))?;
        // On Linux a socket pair buffers three times as much as a pipe, so that most batches take one write.
        let (input, stdin) = UnixStream::pair()?;
        input.shutdown(std::net::Shutdown::Read)?;
        input.set_nonblocking(true)?;
        let mut command = Command::new(&binary);
        command
            .args(crate::confine::base_args())
            .args(["--memory-mib", &(SQL_MEMORY_BYTES_MAX >> 20).to_string(), "--sandbox", &sandbox, "--"])
            .arg(&binary)
            .arg("sql-engine")
            .args(options)
            .env_clear()
            .envs(only1mcp_platform::child_variable())
            // By default the allocator maps more at once than the process may have.
            .env("MIMALLOC_ARENA_RESERVE", "32MiB")
            .stdin(OwnedFd::from(stdin))
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .kill_on_drop(true);
        let (child, watched) = self.processes.children.start("an SQL query".to_owned(), &mut command)?;
        Ok(Worker { child, watched, input })
    }
}

/// A process that has not received a query. Dropping it kills the process.
struct Worker {
    child: Child,
    watched: Arc<ChildStatus>,
    input: UnixStream,
}

impl Worker {
    /// Errors: the process has ended.
    fn limit_cpu(&self, time_limit: Duration) -> io::Result<()> {
        (&self.input).write_all(&(time_limit.as_secs() + 2).to_le_bytes())
    }

    fn into_process(self, ended: NotifyOnDrop) -> io::Result<EngineProcess> {
        let Self { mut child, watched, input } = self;
        let output = child.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?;
        Ok(EngineProcess {
            input: Box::new(tokio::net::UnixStream::from_std(input)?),
            output: Box::new(BufReader::new(output)),
            exit: Box::pin(async move {
                let _ended = ended;
                exit(child, watched).await
            }),
        })
    }
}

struct NotifyOnDrop(Arc<Notify>);

impl Drop for NotifyOnDrop {
    fn drop(&mut self) {
        self.0.notify_one();
    }
}

/// Classifies the end of the process by what Rust's runtime printed. That text is not logged, since it may quote rows.
async fn exit(mut child: Child, watched: Arc<ChildStatus>) -> EngineExit {
    let mut printed = Vec::new();
    if let Some(stderr) = child.stderr.take() {
        let _ = stderr.take(STDERR_BYTES_MAX).read_to_end(&mut printed).await;
    }
    let printed = String::from_utf8_lossy(&printed);
    match child.wait().await {
        _ if watched.is_evicted() => EngineExit::NodeMemoryLow,
        _ if printed.contains("overflowed its stack") => EngineExit::StackOverflow,
        _ if printed.contains("memory allocation of") || printed.contains("failed to allocate") => {
            EngineExit::OutOfMemory
        }
        // The kernel picks this process first when the host runs out of memory.
        Ok(status) if status.signal() == Some(Signal::KILL.as_raw()) => EngineExit::Killed,
        Ok(status) if status.signal() == Some(Signal::XCPU.as_raw()) => EngineExit::OutOfTime,
        Ok(status) => EngineExit::Other(status.to_string()),
        Err(error) => EngineExit::Other(error.to_string()),
    }
}
