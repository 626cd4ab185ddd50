//! Finds and runs hooks: the operator's executables, which read and write JSON within time and size limits.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::process::Stdio;

use anyhow::{Context as _, anyhow, bail, ensure};
use futures_util::FutureExt as _;
use only1mcp_client::provisioning::check_name;
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{Child, Command};
use tokio::signal::unix::{self, SignalKind};
use tokio::time::{Duration, sleep, timeout};

use crate::output::printable;
use crate::parse::duration_text;

const ANSWER_BYTES_MAX: usize = 64 << 10;
/// So much of the end of a failed hook's error output is shown.
const COMPLAINT_BYTES_MAX: usize = 2 << 10;
/// From SIGTERM to SIGKILL.
const GRACE: Duration = Duration::from_secs(5);
/// A hook's child processes may keep its output open indefinitely.
const LAST_OUTPUT: Duration = Duration::from_secs(1);
/// The operator's credentials, which no hook inherits.
const WITHHELD: [&str; 4] = ["ONLY1MCP_KEY", "ONLY1MCP_CERT", "ONLY1MCP_CERT_KEY", "ONLY1MCP_MAIL_PASSWORD"];

/// Handlers for Ctrl-C, SIGTERM and SIGHUP. Once they are installed, these signals no longer terminate the process.
pub(super) struct Interrupts([unix::Signal; 3]);

impl Interrupts {
    pub(super) fn catch() -> std::io::Result<Self> {
        let [one, two, three] =
            [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()].map(unix::signal);
        Ok(Self([one?, two?, three?]))
    }

    async fn next(&mut self) {
        let [one, two, three] = &mut self.0;
        tokio::select! { _ = one.recv() => {}, _ = two.recv() => {}, _ = three.recv() => {} }
    }

    /// Errors: one has come since the last look.
    pub(super) fn check(&mut self) -> anyhow::Result<()> {
        ensure!(self.next().now_or_never().is_none(), "it was interrupted");
        Ok(())
    }
}

pub(super) struct Hook {
    pub(super) action: String,
    pub(super) program: PathBuf,
    pub(super) timeout_ms: u64,
}

impl Hook {
    /// Returns the executable in the directory that has the action's name.
    /// Errors: it exists but is unsafe or not executable.
    pub(super) fn find(
        directory: Option<&Path>,
        action: &str,
        timeout_ms: u64,
    ) -> anyhow::Result<Option<Self>> {
        check_name(action)?;
        let Some(directory) = directory else { return Ok(None) };
        let mode = |path: &Path| {
            let found =
                std::fs::metadata(path).map_err(|why| anyhow!("{}: {why} (HOOK_UNFIT)", path.display()))?;
            let (mode, shown) = (found.permissions().mode(), path.display());
            ensure!(mode & 0o002 == 0, "{shown} is world-writable: run `chmod o-w` on it (HOOK_UNFIT)");
            Ok((found.is_dir(), mode))
        };
        ensure!(mode(directory)?.0, "{} is not a directory (HOOK_UNFIT)", directory.display());
        let program = std::path::absolute(directory.join(action))?;
        if program.symlink_metadata().is_err_and(|why| why.kind() == std::io::ErrorKind::NotFound) {
            return Ok(None);
        }
        let (is_directory, mode) = mode(&program)?;
        ensure!(
            !is_directory && mode & 0o111 != 0,
            "{} is not executable: run `chmod +x` on it (HOOK_UNFIT)",
            program.display()
        );
        Ok(Some(Self { action: action.to_owned(), program, timeout_ms }))
    }

    /// Runs `PROGRAM PHASE`, and returns its output.
    /// Errors: it failed, or was killed with its child processes.
    pub(super) async fn run(
        &self,
        phase: &str,
        input: &Value,
        interrupts: &mut Interrupts,
    ) -> anyhow::Result<Vec<u8>> {
        let mut command = Command::new(&self.program);
        command
            .arg(phase)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0);
        for name in WITHHELD {
            command.env_remove(name);
        }
        let mut child =
            command.spawn().with_context(|| format!("cannot start {}", self.program.display()))?;
        let group = child.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?));
        let (mut answer, mut complaint) = (Vec::new(), Vec::new());
        let ended = self.watch(&mut child, input, (&mut answer, &mut complaint), interrupts).await;
        let Err(why) = ended else { return Ok(answer) };
        if let Some(group) = group {
            let _ = kill_process_group(group, Signal::TERM);
            let _ = timeout(GRACE, child.wait()).await;
            let _ = kill_process_group(group, Signal::KILL);
            let _ = timeout(GRACE, child.wait()).await;
        }
        let said = printable(String::from_utf8_lossy(&complaint).trim());
        let said = if said.is_empty() { said } else { format!(", and printed: {said}") };
        bail!("the hook {} {why:#}{said}", self.action)
    }

    async fn watch(
        &self,
        child: &mut Child,
        input: &Value,
        (answer, complaint): (&mut Vec<u8>, &mut Vec<u8>),
        interrupts: &mut Interrupts,
    ) -> anyhow::Result<()> {
        let pipes = child.stdin.take().zip(child.stdout.take()).zip(child.stderr.take());
        let ((mut stdin, stdout), stderr) = pipes.context("has no pipes")?;
        let write = async move {
            // A hook need not read its input.
            let _ = stdin.write_all(format!("{input}\n").as_bytes()).await;
            anyhow::Ok(())
        };
        let talk = async {
            tokio::try_join!(write, read_all(stdout, answer), read_end(stderr, complaint)).map(drop)
        };
        let ended = async {
            let mut talk = pin!(talk);
            let status = tokio::select! {
                talked = &mut talk => {
                    talked?;
                    child.wait().await?
                }
                status = child.wait() => {
                    timeout(LAST_OUTPUT, talk).await.unwrap_or(Ok(()))?;
                    status?
                }
            };
            ensure!(status.success(), "failed ({status})");
            Ok(())
        };
        tokio::select! {
            ended = ended => ended,
            () = sleep(Duration::from_millis(self.timeout_ms)) => {
                bail!("took longer than its `timeout` of {}", duration_text(self.timeout_ms))
            }
            () = interrupts.next() => bail!("was interrupted"),
        }
    }
}

async fn read_all(mut from: impl AsyncRead + Unpin, all: &mut Vec<u8>) -> anyhow::Result<()> {
    while from.read_buf(all).await? > 0 {
        ensure!(all.len() <= ANSWER_BYTES_MAX, "printed more than {} KiB", ANSWER_BYTES_MAX >> 10);
    }
    Ok(())
}

async fn read_end(mut from: impl AsyncRead + Unpin, end: &mut Vec<u8>) -> anyhow::Result<()> {
    loop {
        end.reserve(COMPLAINT_BYTES_MAX);
        if from.read_buf(end).await? == 0 {
            return Ok(());
        }
        end.drain(..end.len().saturating_sub(COMPLAINT_BYTES_MAX));
    }
}
