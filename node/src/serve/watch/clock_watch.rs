//! Gives up leadership and records an alarm while this node's wall clock deviates too much from log time.
//! `readiness.rs` marks the node unready meanwhile.

use std::sync::Arc;

use only1mcp_consensus::Handle;
use only1mcp_domain::activity::NoticeKind;
use only1mcp_enforcer::Enforcer;
use only1mcp_node_protocols::members::leadership::hand_over;
use tokio::time::{Duration, Instant, sleep};

use crate::serve::http::readiness::straying_ms;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(2);
/// Number of bad readings in a row that count. A single one may come from a pause of the process.
const READINGS: u32 = 3;
/// Number of readings between two handovers. If all clocks deviate, the next leader is no better.
const HAND_OVER_READINGS: u32 = 30;

pub async fn run(handle: Handle, enforcer: Arc<Enforcer>) {
    let (mut strayed, mut hand_over_at) = (0, READINGS);
    loop {
        sleep(CHECK_INTERVAL).await;
        // Without a quorum, log time does not advance, so it cannot be compared with the clock.
        let offset = straying_ms(&enforcer).filter(|_| enforcer.is_fresh());
        enforcer.set_clock_strays(offset.is_some());
        let Some(offset) = offset else {
            (strayed, hand_over_at) = (0, READINGS);
            continue;
        };
        strayed += 1;
        if strayed == READINGS {
            tracing::error!(offset_ms = offset, "this host's clock deviates from the cluster's");
            let detail = format!("the host's clock is {offset} ms from the cluster's");
            enforcer.notice(NoticeKind::Alarm, detail);
        }
        if strayed >= hand_over_at && handle.leader() == Some(handle.node()) {
            hand_over_at = strayed + HAND_OVER_READINGS;
            hand_over(&handle, Instant::now() + HAND_OVER_TIMEOUT).await;
        }
    }
}
