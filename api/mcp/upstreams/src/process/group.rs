//! Ends a stdio server together with its launcher and helpers, which share its process group.
//!
//! Source: MCP, "Lifecycle", on the shutdown of the stdio transport.

use std::process::ExitStatus;

use rustix::process::{Pid, Signal, WaitOptions, kill_process_group, test_kill_process_group, waitpgid};
use tokio::process::Child;
use tokio::sync::oneshot;
use tokio::time::{Duration, sleep, timeout};

/// Nothing reports that a group has become empty.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// A process that is blocked in the kernel outlasts even SIGKILL.
const KILL_TIMEOUT: Duration = Duration::from_secs(1);

/// Ends the group that `leader` started, whose input is closed. It gets `grace` to exit, then SIGTERM and `grace` again,
/// then SIGKILL. `output_closed` covers a server that has left the group, which no signal reaches.
pub(super) async fn end<F: Future<Output = ()>>(
    mut leader: Child,
    exited: oneshot::Sender<ExitStatus>,
    output_closed: impl Future<Output = ()>,
    grace: impl Fn() -> F,
) {
    let Some(group) = leader.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?)) else { return };
    let mut emptied = std::pin::pin!(futures_util::future::maybe_done(async {
        if let Ok(status) = leader.wait().await {
            let _ = exited.send(status);
        }
        while has_members(group) {
            sleep(CHECK_INTERVAL).await;
        }
    }));
    tokio::select! {
        () = async { emptied.as_mut().await; output_closed.await } => return,
        () = grace() => {}
    }
    // The id of an empty group may be reused.
    if emptied.as_mut().output_mut().is_some() {
        return;
    }
    let _ = kill_process_group(group, Signal::TERM);
    tokio::select! {
        () = emptied.as_mut() => return,
        () = grace() => {}
    }
    tracing::warn!(
        group = group.as_raw_pid(),
        "killing an upstream's process, which has not exited after SIGTERM"
    );
    let _ = kill_process_group(group, Signal::KILL);
    let _ = timeout(KILL_TIMEOUT, emptied).await;
}

/// The node adopts the members whose parent has exited. They count until they are reaped.
fn has_members(group: Pid) -> bool {
    while let Ok(Some(_)) = waitpgid(group, WaitOptions::NOHANG) {}
    test_kill_process_group(group).is_ok()
}
