//! Stops the parts of a member in order, for a restart or to leave the cluster.

use anyhow::Context as _;
use only1mcp_gateway::Gateway;
use only1mcp_node_protocols::members::leadership::hand_over;
use only1mcp_node_protocols::members::leave;
use tokio::time::{Duration, Instant};

use super::Member;
use crate::serve::http::front::Front;

const FLUSH_TIME: Duration = Duration::from_secs(2);
/// How long a node that leaves waits for another member to copy its last recordings.
const RECORDINGS_COPY_TIMEOUT: Duration = Duration::from_secs(5);

impl Member {
    /// Stops the node: forwards new calls, drains running ones, flushes all activity, and transfers leadership.
    pub async fn stop(self, deadline: Instant, front: &Front) -> anyhow::Result<()> {
        let Self { handle, enforcer, service, gateway, recorder, mut tasks, ports_stop, .. } = self;
        let deadline = stop_gateway(&gateway, deadline, front).await;
        recorder.close().await;
        let detail = format!("version {}", env!("CARGO_PKG_VERSION"));
        enforcer.notice(only1mcp_domain::activity::NoticeKind::Shutdown, detail);
        if let Err(why) = service.stop(deadline).await {
            tracing::warn!(%why, "stopping with activity in the journal");
        }
        hand_over(&handle, deadline).await;
        ports_stop.cancel();
        handle.shutdown().await.context("the rows could not be made durable")?;
        tasks.shutdown().await;
        Ok(())
    }

    /// Flushes the journal and permanently leaves the cluster. Also succeeds if the node was already removed.
    pub async fn leave(self, deadline: Instant, front: &Front) -> anyhow::Result<()> {
        let Self { handle, service, gateway, recorder, ports_stop, personal, tasks: _tasks, .. } = self;
        let keys_held = leave::wait_for_key_holder(&handle, deadline).await;
        let deadline = stop_gateway(&gateway, deadline, front).await;
        keys_held?;
        recorder.close().await;
        if !recorder
            .wait_until_copied(for_calls(deadline).min(Instant::now() + RECORDINGS_COPY_TIMEOUT))
            .await
        {
            tracing::warn!(
                code = "RECORDINGS_NOT_COPIED",
                "leaving with recordings that no other member has confirmed"
            );
        }
        let left = async {
            service.stop(deadline).await.map_err(|why| anyhow::anyhow!(why))?;
            leave::request_removal(&handle, deadline).await
        };
        // The leader's answer may have been lost, or an operator removed this node while it was down.
        if let Err(error) = left.await
            && leave::count_removal_reports(&handle).await == 0
        {
            return Err(error);
        }
        leave::destroy_keys(&handle, &personal).await;
        ports_stop.cancel();
        handle.shutdown().await?;
        Ok(())
    }
}

/// Returns the deadline for the remaining steps, which get their time even if stdio servers were slow to exit.
async fn stop_gateway(gateway: &Gateway, deadline: Instant, front: &Front) -> Instant {
    gateway.leave(for_calls(deadline), front.close()).await;
    deadline.max(Instant::now() + FLUSH_TIME)
}

/// Returns the deadline for running calls, which leaves time to flush their records.
fn for_calls(deadline: Instant) -> Instant {
    deadline.checked_sub(FLUSH_TIME).unwrap_or(deadline).max(Instant::now())
}
