//! Records the runs of the backup schedule.

use only1mcp_domain::audit::Severity;
use only1mcp_domain::limits;
use only1mcp_domain::model::{BackupReport, JobId, SingletonJob};
use only1mcp_domain::outcome::Rejection;

use crate::audit::Report;
use crate::change::Change;
use crate::singleton_job;
use crate::validate::text;

/// The beginning of a run leaves an event, as every backup does before its first byte is read.
pub(super) fn record(change: &mut Change<'_>, report: &BackupReport) -> Result<Report, Rejection> {
    singleton_job::ensure_holder(change, &JobId::Backup, report.fence)?;
    let (Some(status), Some(old)) =
        (&report.status, change.state.singleton_jobs.get(&JobId::Backup).cloned())
    else {
        change.remove_job(&JobId::Backup);
        return Ok(Report::changed(None, None).severity(Severity::Warning));
    };
    text("error", &report.error, limits::JOB_ERROR_BYTES_MAX)?;
    text("recovery_backup", &status.recovery_backup, limits::NAME_BYTES_MAX)?;
    let mut job = SingletonJob { backups: Some(Box::new(status.clone())), reported_at: change.now(), ..old };
    let event = if status.is_running {
        let epoch = change.state.cluster.as_ref().map_or(0, |cluster| cluster.epoch);
        Report::changed(None, None)
            .severity(Severity::Info)
            .detail("node", status.node.to_string())
            .detail("epoch", epoch.to_string())
            .detail("log_index", change.log_index.to_string())
    } else {
        job.attempts = if report.error.is_empty() { 0 } else { job.attempts.saturating_add(1) };
        job.last_error.clone_from(&report.error);
        Report::silent()
    };
    change.put_job(JobId::Backup, job);
    Ok(event)
}
