//! Stops a node from accepting work before its disk is full. Calls, sessions and administrative additions are refused
//! as `disk_low`, and the node becomes unready and gives up leadership. In-flight calls and replication use the
//! remaining space. If that runs out too, the log cannot be written and the node stops (P6).

use std::path::PathBuf;
use std::sync::Arc;

use only1mcp_consensus::Handle;
use only1mcp_domain::activity::NoticeKind;
use only1mcp_domain::command::{Command, RecordCommand, RecordWrite};
use only1mcp_enforcer::Enforcer;
use only1mcp_storage::free_bytes;
use tokio::time::{Duration, Instant, sleep};

use crate::serve::members::leadership::hand_over;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(2);

/// The free space below which the disk counts as low. It counts as low until a quarter more is free.
#[derive(Clone, Copy, Debug)]
pub struct LowDiskThreshold {
    pub low: u64,
}

impl LowDiskThreshold {
    /// Whether space is low, given whether it `was` low before.
    fn is_low(self, was: bool, free: u64) -> bool {
        let enough = self.low.saturating_add(self.low / 4);
        free < if was { enough } else { self.low }
    }
}

/// Watches the free space until the node stops.
pub async fn run(handle: Handle, enforcer: Arc<Enforcer>, directory: PathBuf, mark: LowDiskThreshold) {
    let mut was = false;
    loop {
        // Unreadable free space counts as sufficient: a full disk still surfaces as a failed write.
        let free = free_bytes(&directory).unwrap_or(u64::MAX);
        let low = mark.is_low(was, free);
        if low != was {
            enforcer.set_disk_low(low);
            report(&enforcer, low, free);
        }
        if low && !was {
            // Only once: if the other nodes are equally low on space, this one may lead again.
            hand_over(&handle, Instant::now() + HAND_OVER_TIMEOUT).await;
        }
        was = low;
        sleep(CHECK_INTERVAL).await;
    }
}

fn report(enforcer: &Enforcer, low: bool, free: u64) {
    if low {
        tracing::error!(free, "disk space is low: calls and new settings are refused until there is more");
        enforcer.notice(NoticeKind::Alarm, format!("disk space is low: {free} bytes are free"));
    } else {
        tracing::info!(free, "there is enough disk space again");
    }
}

/// Whether administration may write `command` while disk space is low: only what removes or restricts something,
/// because that cannot wait.
pub fn is_allowed_when_disk_low(command: &Command) -> bool {
    if let Command::Record(RecordCommand::UpdatePrincipal { principal, .. }) = command {
        return !principal.enabled;
    }
    if let Command::Review(review) = command {
        return review.step == only1mcp_domain::model::ReviewStep::Revoke;
    }
    if let Command::Change(changes) = command {
        return changes.list.iter().all(|change| matches!(change.write, RecordWrite::Delete { .. }));
    }
    matches!(
        command,
        Command::Record(RecordCommand::RevokeGrant { .. })
            | Command::RevokeApiKey { .. }
            | Command::RecoverAdmin { .. }
            | Command::EndSessions { .. }
            | Command::ResetCredential(_)
            | Command::Record(RecordCommand::DeletePrincipal { .. })
            | Command::Record(RecordCommand::DeleteRole { .. })
            | Command::Record(RecordCommand::PutDeny { .. })
            | Command::SetTenantStatus { .. }
            | Command::SetUpstreamEnabled { .. }
            | Command::SetToolEnabled { .. }
            | Command::Record(RecordCommand::DeleteUpstream { .. })
            | Command::Record(RecordCommand::DeleteWebhook { .. })
            | Command::Record(RecordCommand::DeleteBudget { .. })
            | Command::RemoveNode { .. }
            | Command::ForceClose { .. }
            | Command::CloseMcpSession { .. }
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn space_is_enough_again_a_quarter_above_the_mark() {
        let mark = LowDiskThreshold { low: 1_000 };
        assert!(!mark.is_low(false, 1_000) && mark.is_low(false, 999));
        assert!(mark.is_low(true, 1_249) && !mark.is_low(true, 1_250));
        assert!(!LowDiskThreshold { low: u64::MAX }.is_low(true, u64::MAX), "nothing overflows");
    }
}
