//! Applies a change of the cluster's Raft timing with a rolling restart, leader last, because Raft reads its timing
//! only at startup. Mixed timing is safe meanwhile: a lease lasts only as long as the shortest promise behind it, and
//! a restarted node abstains from voting for the longest time it ever promised.
//!
//! A restarting node needs its keys again. While its provider is unavailable, the node keeps running with the old
//! timing, because it would be sealed after a restart.

use std::pin::Pin;
use std::sync::Arc;

use only1mcp_config::{NodeConfig, TimingConfig};
use only1mcp_consensus::{Handle, Timing};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::NodeRole;
use only1mcp_proto::peer;
use only1mcp_storage::DataDirectory;
use tokio::time::{Duration, Instant, sleep, timeout};

use crate::encryption::unseal;

const CHECK_INTERVAL: Duration = Duration::from_millis(250);
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
/// The timeout for each node that has to restart before this one.
const NODE_RESTART_MAX: Duration = Duration::from_secs(20);
/// The delay between requests for the keys that the node needs after its restart.
const KEYS_RETRY_PAUSE: Duration = Duration::from_secs(5);
/// The timeout for the node's remaining tasks. A thread that reads standard input does not end within it.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(300);

/// Returns the timing in the cluster's settings, as applied on this node.
pub fn replicated(handle: &Handle) -> Option<Timing> {
    handle.state().cluster.as_ref().map(|cluster| Timing::of_settings(&cluster.settings.value))
}

/// Returns the timing that another node reports to run with.
pub fn reported(status: &peer::StatusResponse) -> Timing {
    Timing {
        heartbeat_ms: status.heartbeat_ms,
        election_ms_min: status.election_ms_min,
        election_ms_max: status.election_ms_max,
    }
}

/// Returns the timing that this node's configuration demands, if any.
pub fn configured(config: &NodeConfig) -> Option<Timing> {
    let TimingConfig { heartbeat_ms, election_ms_min, election_ms_max } = config.timing?;
    Some(Timing { heartbeat_ms, election_ms_min, election_ms_max })
}

/// Errors: the configuration demands another timing than the cluster's.
pub fn refuse_different_timing(config: &NodeConfig, cluster: Timing) -> anyhow::Result<()> {
    let Some(configured) = configured(config) else { return Ok(()) };
    anyhow::ensure!(
        configured == cluster,
        "timing: {configured:?} is not the cluster's {cluster:?}, and voters with different timing break each other's \
         leases: remove it from the configuration, or change the cluster's with `ctl cluster settings set`"
    );
    Ok(())
}

/// Returns when it is this node's turn to restart. Never returns if its configuration forbids the timing in force.
pub async fn wait_for_turn(config: NodeConfig, directory: Arc<DataDirectory>, handle: Handle) {
    let mut changed_at = None;
    loop {
        sleep(CHECK_INTERVAL).await;
        let Some(wanted) = replicated(&handle).filter(|wanted| *wanted != handle.timing()) else {
            changed_at = None;
            continue;
        };
        let since = *changed_at.get_or_insert_with(Instant::now);
        if let Err(error) = refuse_different_timing(&config, wanted) {
            tracing::error!(%error, "this node keeps its current Raft timing, and would fail to restart");
            return std::future::pending().await;
        }
        let before = members_before_this(&handle);
        let patience = NODE_RESTART_MAX.saturating_mul(u32::try_from(before.len()).unwrap_or(u32::MAX));
        if since.elapsed() < patience && !all_run_with(&handle, &before, wanted).await {
            continue;
        }
        let Err(error) = unseal::check_keys_available(&config, &directory).await else { return };
        tracing::warn!(
            code = "TIMES_WAIT_FOR_KEYS",
            error = format!("{error:#}"),
            again_ms = KEYS_RETRY_PAUSE.as_millis(),
            "the cluster's Raft timing changed, but this node keeps the old one: it could not get its keys after a restart"
        );
        sleep(KEYS_RETRY_PAUSE).await;
    }
}

/// Returns the members that restart before this node: those with smaller ids, and all others before the leader.
fn members_before_this(handle: &Handle) -> Vec<NodeId> {
    let leader = handle.leader();
    let place = |node: NodeId| (leader == Some(node), node);
    let state = handle.state();
    let members = state.nodes.values().map(|record| &record.value);
    members
        .filter(|record| record.role != NodeRole::Removed && place(record.id) < place(handle.node()))
        .map(|record| record.id)
        .collect()
}

/// Whether all `nodes` run with the wanted timing and are up to date again, so that only one node at a time is away.
/// Before the leader restarts, they must also vote again: otherwise no node could replace it for a while.
async fn all_run_with(handle: &Handle, nodes: &[NodeId], wanted: Timing) -> bool {
    let leads = handle.leader() == Some(handle.node());
    for node in nodes {
        let Some(mut client) = handle.peer(*node) else { return false };
        let request = peer::StatusRequest { from: handle.node().0, ..Default::default() };
        let Ok(Ok(answer)) = timeout(STATUS_TIMEOUT, client.status(request)).await else { return false };
        let status = answer.into_inner();
        if reported(&status) != wanted || status.decides_at == 0 || status.leader == 0 {
            return false;
        }
        if leads && status.votes_withheld {
            return false;
        }
    }
    true
}

/// Runs `stopping` to its end. Also returns whether `ended` resolved meanwhile.
pub async fn stop_watching<T>(
    stopping: impl Future<Output = T>,
    mut ended: Pin<&mut impl Future<Output = ()>>,
) -> (T, bool) {
    let mut end_requested = false;
    let mut stopping = std::pin::pin!(stopping);
    loop {
        tokio::select! {
            biased;
            () = &mut ended, if !end_requested => end_requested = true,
            stopped = &mut stopping => return (stopped, end_requested),
        }
    }
}

/// Re-executes the binary with the same arguments. Returns `Ok` if shutdown was requested meanwhile.
///
/// `runtime` is shut down first. During an exec, a write to a connection that the peer has closed would kill the
/// process instead of returning an error.
#[cfg(unix)]
pub fn restart(runtime: tokio::runtime::Runtime) -> anyhow::Result<()> {
    use std::os::unix::process::CommandExt as _;

    use tokio::signal::unix::{SignalKind, signal};
    let watch = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let (mut terminate, mut interrupt) = {
        let _here = watch.enter();
        (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?)
    };
    runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
    let end_requested = watch.block_on(async {
        tokio::select! {
            biased;
            _ = terminate.recv() => true,
            _ = interrupt.recv() => true,
            () = sleep(Duration::from_millis(1)) => false,
        }
    });
    if end_requested {
        return Ok(());
    }
    // After a package upgrade has replaced the file, the running binary exists only under the second path on Linux.
    let file = std::env::current_exe()?;
    let binary = if file.exists() { file } else { only1mcp_platform::current().own_binary()? };
    let mut arguments = std::env::args_os();
    let name = arguments.next().unwrap_or_else(|| binary.clone().into());
    let error = std::process::Command::new(binary).arg0(name).args(arguments).exec();
    Err(anyhow::Error::new(error).context("the node could not restart"))
}

/// The process's supervisor has to start it again.
#[cfg(not(unix))]
pub fn restart(_: tokio::runtime::Runtime) -> anyhow::Result<()> {
    anyhow::bail!("the cluster's Raft timing changed: restart the node")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn stop_request_during_restart_is_noticed() {
        let in_ms = |ms| sleep(Duration::from_millis(ms));
        for (ended_ms, reported) in [(10, true), (90, true), (110, false)] {
            let mut ended = std::pin::pin!(in_ms(ended_ms));
            let stopping = async {
                in_ms(100).await;
                7
            };
            assert_eq!(stop_watching(stopping, ended.as_mut()).await, (7, reported), "{ended_ms}");
        }
    }
}
