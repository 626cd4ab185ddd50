//! Starts the process that runs an SQL query: this binary, through `confine`, in a sandbox and with an empty
//! environment.

use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use only1mcp_admin::ports::{EngineExit, EngineProcess, SqlPort};
use only1mcp_domain::limits::SQL_MEMORY_BYTES_MAX;
use only1mcp_ports::Processes;
use only1mcp_sandbox::ChildStatus;
use rustix::process::Signal;
use tokio::io::AsyncReadExt as _;
use tokio::process::{Child, Command};

const STDERR_BYTES_MAX: u64 = 4 << 10;

/// Returns the engine, if this binary has one.
pub fn engine(processes: Arc<Processes>) -> Option<Arc<dyn SqlPort>> {
    cfg!(feature = "sql").then(|| Arc::new(ChildProcesses(processes)) as Arc<dyn SqlPort>)
}

struct ChildProcesses(Arc<Processes>);

impl SqlPort for ChildProcesses {
    fn start(&self, time_limit: Duration) -> io::Result<EngineProcess> {
        let (memory_mib, cpu_seconds) = (SQL_MEMORY_BYTES_MAX >> 20, time_limit.as_secs() + 2);
        let binary = only1mcp_platform::current().own_binary()?;
        let sandbox = serde_json::to_string(&self.0.layout.query_policy(&binary))?;
        let mut command = Command::new(&binary);
        command
            .args(crate::confine::base_args())
            .args(["--memory-mib", &memory_mib.to_string(), "--sandbox", &sandbox, "--"])
            .arg(&binary)
            .args(["sql-engine", "--cpu-seconds", &cpu_seconds.to_string()])
            .env_clear()
            .envs(only1mcp_platform::child_variable())
            // By default the allocator maps more at once than the process may have.
            .env("MIMALLOC_ARENA_RESERVE", "32MiB")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .kill_on_drop(true);
        let (mut child, watched) = self.0.children.start("an SQL query".to_owned(), &mut command)?;
        let (input, output) = child.stdin.take().zip(child.stdout.take()).ok_or(io::ErrorKind::BrokenPipe)?;
        Ok(EngineProcess {
            input: Box::new(input),
            output: Box::new(output),
            exit: Box::pin(exit(child, watched)),
        })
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
        Ok(status) if status.signal() == Some(Signal::KILL.as_raw()) => EngineExit::OutOfMemory,
        Ok(status) => EngineExit::Other(status.to_string()),
        Err(error) => EngineExit::Other(error.to_string()),
    }
}
