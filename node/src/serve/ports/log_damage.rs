//! Connects consensus's handling of damaged logs to the audit trail and the control socket.

use std::sync::Arc;

use only1mcp_cluster::idle;
use only1mcp_consensus::Handle;
use only1mcp_domain::activity::NoticeKind;
use only1mcp_enforcer::Enforcer;

use crate::serve::control::{ControlAnswer, failed};

/// Records the alarms in the audit trail, beginning with those from before the node had a quorum.
pub async fn record_alarms((handle, enforcer): (Handle, Arc<Enforcer>)) {
    let (mut alarms, mut recorded) = (handle.log_alarms(), 0);
    while let Ok(all) = idle(alarms.wait_for(|all| all.len() > recorded)).await {
        for alarm in all.iter().skip(recorded) {
            enforcer.notice(NoticeKind::Alarm, alarm.clone());
        }
        recorded = all.len();
    }
}

/// Answers `cluster accept-log-loss`.
pub async fn accept_loss(handle: &Handle) -> ControlAnswer {
    match handle.accept_log_loss().await {
        Ok(true) => ControlAnswer::LogLossAccepted { node: handle.node().0 },
        Ok(false) => {
            failed("NO_LOG_LOSS", "this node does not withhold its vote for lost entries".to_owned())
        }
        Err(error) => failed("FAILED", error.to_string()),
    }
}
