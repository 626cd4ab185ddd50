//! Sends a node's log and its panics to standard error, through a queue.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::fs::File;
use std::os::fd::AsFd as _;
use std::sync::{LazyLock, OnceLock};
use std::time::Duration;

use anyhow::Context as _;
use only1mcp_cluster::Supervisor;
use rustix::process::Signal;
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Registry, reload};

use super::filter;
use super::queue::LogQueue;
use crate::config::{LogConfig, LogFormat};

/// How long an exit waits for the last lines to be written.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);
const WRITER_THREAD: &str = "log-write";
/// The long-lived threads outside the runtimes. A panic in one of them fails the node.
const ESSENTIAL_THREADS: [&str; 4] =
    [WRITER_THREAD, only1mcp_sandbox::WATCH_THREAD, "raft-log", "journal-write"];

static QUEUE: LazyLock<LogQueue> = LazyLock::new(LogQueue::default);
/// Set once logging has started.
static FILTER: OnceLock<reload::Handle<EnvFilter, Registry>> = OnceLock::new();

/// Flushes the log when it is dropped.
#[must_use]
pub struct FlushGuard;

impl Drop for FlushGuard {
    fn drop(&mut self) {
        QUEUE.drain(FLUSH_TIMEOUT);
    }
}

/// Starts logging to standard error. `RUST_LOG` takes precedence over the configuration.
pub fn start(config: &LogConfig) -> anyhow::Result<FlushGuard> {
    let (filter, handle) = reload::Layer::new(filter(config)?);
    // Without a handler, a log file that reaches the process's file size limit kills it. Handlers are never removed.
    drop(signal(SignalKind::from_raw(Signal::XFSZ.as_raw()))?);
    // A duplicate, so that a blocked write does not hold the standard library's lock.
    let output = File::from(std::io::stderr().as_fd().try_clone_to_owned()?);
    let report =
        |lines: u64| tracing::warn!(code = "LOG_LINES_DROPPED", lines, "earlier log lines were lost");
    std::thread::Builder::new()
        .name(WRITER_THREAD.to_owned())
        .spawn(move || QUEUE.write_to(output, report))?;
    let registry = tracing_subscriber::registry().with(filter);
    let lines = tracing_subscriber::fmt::layer().with_ansi(false).with_writer(|| &*QUEUE);
    let started = match config.format {
        LogFormat::Text => registry.with(lines).try_init(),
        LogFormat::Json => registry.with(lines.json()).try_init(),
    };
    started.context("logging could not be started")?;
    let _ = FILTER.set(handle);
    Ok(FlushGuard)
}

/// Logs panics from now on. The default hook would block the panicking thread while standard error is full.
pub fn log_panics(supervisor: Supervisor) {
    std::panic::set_hook(Box::new(move |panic| {
        let (thread, backtrace) = (std::thread::current(), Backtrace::capture());
        let name = thread.name().unwrap_or("unnamed");
        let mut text = format!("thread '{name}' {panic}");
        if backtrace.status() == BacktraceStatus::Captured {
            text = format!("{text}\n{backtrace}");
        }
        if tracing::enabled!(tracing::Level::ERROR) {
            tracing::error!(code = "PANIC", "{text}");
        } else {
            QUEUE.push(format!("{text}\n").into());
        }
        if ESSENTIAL_THREADS.contains(&name) {
            supervisor.fail(name, "it panicked");
        }
    }));
}

/// Replaces the log filter. Errors: its syntax is wrong; the old one stays in use.
pub fn reload_filter(config: &LogConfig) -> anyhow::Result<()> {
    Ok(FILTER.get().context("logging has not started")?.reload(filter(config)?)?)
}

/// Returns the number of log lines that this process has lost.
pub fn lines_dropped() -> u64 {
    QUEUE.dropped()
}

/// Appends a process's last message to its log, and flushes that. Returns `false` if the process has no log.
pub fn end_with(text: &str) -> bool {
    let has_log = FILTER.get().is_some();
    if has_log {
        QUEUE.push(format!("{text}\n").into());
        QUEUE.drain(FLUSH_TIMEOUT);
    }
    has_log
}
