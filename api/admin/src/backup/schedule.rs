//! The status of scheduled backups.

use only1mcp_domain::State;
use only1mcp_domain::model::JobId;
use only1mcp_proto::admin as pb;

/// Returns `None` if no backups are scheduled. `clock_ms` keeps the age growing while log time stands still without a
/// quorum.
pub fn backup_schedule(state: &State, clock_ms: u64) -> Option<pb::BackupSchedule> {
    let job = state.singleton_jobs.get(&JobId::Backup)?;
    let status = job.backups.as_deref()?;
    Some(pb::BackupSchedule {
        node: status.node.0,
        interval_ms: status.interval_ms,
        recovery_backup: status.recovery_backup.clone(),
        recovery_point_ms: status.recovery_point_ms,
        age_ms: status.age_ms(clock_ms.max(state.log_time.0)),
        age_ms_max: status.age_ms_max(),
        backup_at_ms: status.backup_at_ms,
        key_table_at_ms: status.key_table_at_ms,
        failures: job.attempts,
        last_error: job.last_error.clone(),
    })
}
