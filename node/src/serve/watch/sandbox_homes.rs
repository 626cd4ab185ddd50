//! Deletes the home directories that are no longer needed: those of removed or reset upstreams and of people who have
//! left, and those in which nothing was stored. Claims those whose data could not be claimed when their process ended.

use std::sync::Arc;

use only1mcp_gateway::{Gateway, GatewayServices as _};
use only1mcp_ports::Processes;
use only1mcp_sandbox::Layout;
use tokio::task::spawn_blocking;
use tokio::time::{Duration, sleep};

const CHECK_INTERVAL: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(250);

pub async fn run(gateway: Gateway, processes: Arc<Processes>) {
    let (handle, mut has_failed) = (gateway.handle(), false);
    settle(&gateway, &processes).await;
    loop {
        sleep(CHECK_INTERVAL).await;
        settle(&gateway, &processes).await;
        let layout = processes.layout.clone();
        let Ok(homes) = spawn_blocking(move || layout.existing_homes()).await else { return };
        // In this order, every directory that is needed is either still open or already in the state.
        let homes = &homes - &processes.homes.paths();
        let unused = |homes| {
            processes.layout.unused_homes(homes, &handle.cluster().state(), &gateway.unsaved_upstreams())
        };
        let homes = unused(homes);
        // A node that is catching up does not know all directories yet.
        if homes.is_empty() || !handle.cluster().catch_up().await {
            continue;
        }
        let homes = unused(homes);
        let Ok(removed) = spawn_blocking(move || Layout::remove_homes(homes)).await else { return };
        if let Err(error) = &removed
            && !has_failed
        {
            tracing::warn!(%error, "cannot delete an unused home directory in sandbox_dir");
        }
        has_failed = removed.is_err();
    }
}

async fn settle(gateway: &Gateway, processes: &Processes) {
    let idle = processes.homes.idle();
    while !idle.is_empty() && !gateway.handle().cluster().catch_up().await {
        sleep(RETRY_PAUSE).await;
    }
    for home in idle {
        if gateway.settle_home(home.clone()).await {
            processes.homes.close(home);
        }
    }
}
