//! Deletes the home directories of sandboxed upstreams that were removed or reset.

use std::sync::Arc;

use only1mcp_consensus::Handle;
use only1mcp_gateway::Gateway;
use only1mcp_sandbox::Layout;
use tokio::task::spawn_blocking;
use tokio::time::{Duration, sleep};

const CHECK_INTERVAL: Duration = Duration::from_secs(10);

pub async fn run(handle: Handle, gateway: Gateway, layout: Arc<Layout>) {
    let mut has_failed = false;
    loop {
        sleep(CHECK_INTERVAL).await;
        let (handle, gateway, layout) = (handle.clone(), gateway.clone(), layout.clone());
        let removed = spawn_blocking(move || {
            // Listed before the state is read, so that the state has the upstream of every new directory.
            let homes = layout.existing_homes();
            if homes.is_empty() {
                return Ok(());
            }
            let (state, unsaved) = (handle.state(), gateway.unsaved_upstreams());
            let stored = state.upstreams.values().map(|record| &record.value);
            layout.remove_unused_homes(homes, stored.chain(unsaved.iter().map(|upstream| &**upstream)))
        });
        let Ok(removed) = removed.await else { return };
        if let Err(error) = &removed
            && !has_failed
        {
            tracing::warn!(%error, "cannot delete the home directory of a removed upstream in sandbox_dir");
        }
        has_failed = removed.is_err();
    }
}
