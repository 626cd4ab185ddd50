//! Stops a node from accepting work before its disk is full. Calls, sessions and administrative additions are refused
//! as `disk_low`, and the node becomes unready and gives up leadership. In-flight calls and replication use the
//! remaining space. If that runs out too, the log cannot be written and the node stops (P6).

use std::path::{Path, PathBuf};
use std::sync::Arc;

use only1mcp_cluster::Tasks;
use only1mcp_consensus::Handle;
use only1mcp_domain::activity::NoticeKind;
use only1mcp_domain::command::{Command, RecordCommand, RecordWrite};
use only1mcp_domain::model::{AnyRecord, ReviewStep};
use only1mcp_enforcer::Enforcer;
use only1mcp_node_protocols::members::leadership::hand_over;
use only1mcp_storage::{free_bytes, inodes};
use tokio::sync::watch;
use tokio::time::{Duration, Instant, sleep};

use crate::config::NodeConfig;
use crate::serve::watch::disk_reserve;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(2);
/// Fewer free inodes are low. On a tiny file system, the threshold is a quarter of its inodes.
const INODES_LOW: u64 = 1_024;
/// A low disk has recovered at this percentage of the thresholds.
const RECOVERED_PERCENT: u64 = 125;
/// Optional data is only written above this percentage of the thresholds.
const SPARE_PERCENT: u64 = 200;

/// What is left on a file system.
struct FreeSpace {
    bytes: u64,
    /// Total and free.
    inodes: Option<(u64, u64)>,
}

impl FreeSpace {
    /// Unreadable figures count as sufficient: a full disk still surfaces as a failed write.
    fn of(path: &Path) -> Self {
        Self { bytes: free_bytes(path).unwrap_or(u64::MAX), inodes: inodes(path).ok().flatten() }
    }

    /// Describes what is below `percent` of its threshold.
    fn shortage(&self, low_bytes: u64, percent: u64) -> Option<String> {
        let is_below = |free: u64, low: u64| u128::from(free) * 100 < u128::from(low) * u128::from(percent);
        if is_below(self.bytes, low_bytes) {
            return Some(format!("{} bytes are free, and disk_low_bytes is {low_bytes}", self.bytes));
        }
        let (total, free) = self.inodes?;
        is_below(free, INODES_LOW.min(total / 4)).then(|| format!("only {free} of {total} inodes are free"))
    }
}

/// Describes the lack of space or inodes on the file system of `path`, if there is one.
pub fn shortage(path: &Path, low_bytes: u64) -> Option<String> {
    FreeSpace::of(path).shortage(low_bytes, 100)
}

/// Whether optional data, such as recordings, can be written without making the disk low.
pub fn has_spare_room(path: &Path, low_bytes: u64) -> bool {
    FreeSpace::of(path).shortage(low_bytes, SPARE_PERCENT).is_none()
}

#[derive(Clone)]
struct DiskWatch {
    handle: Handle,
    enforcer: Arc<Enforcer>,
    directory: PathBuf,
    low_bytes: u64,
    shortage: watch::Sender<Option<String>>,
}

/// Checks the disk before the first call is admitted, and then until the node stops. Returns the check for readiness.
pub fn start(
    config: &NodeConfig,
    handle: Handle,
    enforcer: Arc<Enforcer>,
    tasks: &mut Tasks,
) -> impl Fn() -> Option<String> + Send + Sync + use<> {
    let (shortage, latest) = watch::channel(None::<String>);
    let (directory, low_bytes) = (config.data_dir.clone(), config.disk_low_bytes);
    let disk = DiskWatch { handle, enforcer, directory, low_bytes, shortage };
    disk.update(&FreeSpace::of(&disk.directory));
    tasks.restarting("disk_watch", disk, DiskWatch::run);
    move || {
        let shortage = latest.borrow().clone()?;
        Some(format!("is low on disk space: free space on the file system of its data_dir ({shortage})"))
    }
}

impl DiskWatch {
    async fn run(self) {
        let (mut was_low, mut had_room) = (false, false);
        loop {
            let is_low = self.enforcer.is_disk_low();
            if is_low && !was_low {
                // Only once: if the other nodes are equally low on space, this one may lead again.
                hand_over(&self.handle, Instant::now() + HAND_OVER_TIMEOUT).await;
            }
            was_low = is_low;
            sleep(CHECK_INTERVAL).await;
            let directory = self.directory.clone();
            let free = self.handle.background().run(move || FreeSpace::of(&directory)).await;
            self.update(&free);
            let has_room = free.shortage(self.low_bytes, SPARE_PERCENT).is_none();
            if has_room && !had_room {
                let (directory, low_bytes) = (self.directory.clone(), self.low_bytes);
                self.handle.background().run(move || disk_reserve::create(&directory, low_bytes)).await;
            }
            had_room = has_room;
        }
    }

    fn update(&self, free: &FreeSpace) {
        let was_low = self.enforcer.is_disk_low();
        let shortage = free.shortage(self.low_bytes, if was_low { RECOVERED_PERCENT } else { 100 });
        self.enforcer.set_disk_low(shortage.is_some());
        match shortage.as_deref() {
            Some(shortage) if !was_low => {
                tracing::error!(shortage, "disk space is low: calls and new records are refused");
                self.enforcer.notice(NoticeKind::Alarm, format!("disk space is low: {shortage}"));
            }
            None if was_low => tracing::info!(free = free.bytes, "there is enough disk space again"),
            Some(_) | None => {}
        }
        self.shortage.send_replace(shortage);
    }
}

/// Whether administration may write `command` while the disk is low. Only tenants' records and reports wait. Whatever
/// operates the cluster, lets its operators in, or takes access away may be the remedy.
pub fn is_allowed_when_disk_low(command: &Command) -> bool {
    match command {
        Command::Record(command) => is_urgent_command(command),
        Command::Change(changes) => changes.list.iter().all(|change| match &change.write {
            RecordWrite::Put { record, .. } => is_urgent_record(record),
            RecordWrite::Delete { .. } => true,
        }),
        Command::Review(review) => review.step == ReviewStep::Revoke,
        Command::CloseMonth(_)
        | Command::CorrectCost(_)
        | Command::CorrectCosts(_)
        | Command::RequestRun(_)
        | Command::RecordChecks(_) => false,
        _ => true,
    }
}

fn is_urgent_command(command: &RecordCommand) -> bool {
    match command {
        RecordCommand::CreatePrincipal(principal) => principal.tenant.is_system(),
        RecordCommand::UpdatePrincipal { principal, .. } => {
            principal.tenant.is_system() || !principal.enabled
        }
        RecordCommand::CreateApiKey(key) => key.tenant.is_system(),
        RecordCommand::CreateGrant(grant) => grant.tenant.is_system(),
        RecordCommand::PutRole { role, .. } => role.tenant.is_system(),
        RecordCommand::CreateTenant(_)
        | RecordCommand::PutBudget { .. }
        | RecordCommand::PutPrice { .. }
        | RecordCommand::ImportPrice { .. }
        | RecordCommand::PutMetering { .. }
        | RecordCommand::PutDiscount { .. }
        | RecordCommand::PutExchangeRate(_)
        | RecordCommand::PutUpstream { .. }
        | RecordCommand::PutWebhook { .. } => false,
        _ => true,
    }
}

fn is_urgent_record(record: &AnyRecord) -> bool {
    match record {
        AnyRecord::Principal(principal) => principal.tenant.is_system() || !principal.enabled,
        AnyRecord::ApiKey(key) => key.tenant.is_system(),
        AnyRecord::Grant(grant) => grant.tenant.is_system(),
        AnyRecord::Role(role) => role.tenant.is_system(),
        // A network rule stops a flood whose refusals fill the disk.
        AnyRecord::Deny(_) | AnyRecord::Restriction(_) | AnyRecord::NetworkRule(_) => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn space_is_enough_again_a_quarter_above_the_mark() {
        let is_low = |bytes, low, percent| FreeSpace { bytes, inodes: None }.shortage(low, percent).is_some();
        assert!(!is_low(1_000, 1_000, 100) && is_low(999, 1_000, 100));
        assert!(is_low(1_249, 1_000, RECOVERED_PERCENT) && !is_low(1_250, 1_000, RECOVERED_PERCENT));
        assert!(is_low(u64::MAX, u64::MAX, SPARE_PERCENT), "nothing overflows");
    }

    #[test]
    fn few_inodes_are_a_shortage() {
        let shortage = |total, free| FreeSpace { bytes: 1, inodes: Some((total, free)) }.shortage(1, 100);
        assert_eq!(shortage(65_536, INODES_LOW), None);
        assert_eq!(shortage(65_536, INODES_LOW - 1).unwrap(), "only 1023 of 65536 inodes are free");
        assert!(shortage(400, 100).is_none() && shortage(400, 99).is_some());
    }
}
