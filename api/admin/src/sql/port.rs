//! The port through which a query gets its process.

use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::io::{AsyncBufRead, AsyncWrite};

/// Starts confined processes that run the SQL engine, one for each query.
pub trait SqlPort: Send + Sync + 'static {
    /// Returns an unused process that ends by itself soon after it has computed for `time_limit`.
    fn start(&self, time_limit: Duration) -> std::io::Result<EngineProcess>;
}

/// A process that exchanges the messages of [`only1mcp_tables::protocol`].
pub struct EngineProcess {
    pub input: Box<dyn AsyncWrite + Send + Unpin>,
    pub output: Box<dyn AsyncBufRead + Send + Unpin>,
    /// Resolves when the process has ended. Dropping it kills the process.
    pub exit: BoxFuture<'static, EngineExit>,
}

/// Why a process ended before its query did.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EngineExit {
    OutOfMemory,
    /// By a signal from outside the node, usually because the host has run out of memory.
    Killed,
    /// It reached its limit of CPU time.
    OutOfTime,
    /// The node ended it to stay within its own memory limit.
    NodeMemoryLow,
    StackOverflow,
    /// The exit status, as text.
    Other(String),
}
