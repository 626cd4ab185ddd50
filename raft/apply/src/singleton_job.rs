//! Singleton jobs: each is assigned to one node at a time, and only that node can report progress.

use only1mcp_domain::audit::Severity;
use only1mcp_domain::command::{JobProgress, Via};
use only1mcp_domain::ids::{AuditIndex, NodeId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{JobId, SingletonJob};
use only1mcp_domain::outcome::Rejection;

use crate::audit::Report;
use crate::change::Change;
use crate::kinds::tenant::not_found;
use crate::validate::{ensure, text};
use crate::{member, retention};

/// Creates the job of a new record. Its work begins after `cursor`.
pub(super) fn create(change: &mut Change<'_>, id: JobId, cursor: AuditIndex) {
    change.put_job(
        id,
        SingletonJob {
            assigned_at: change.log_index,
            cursor,
            reported_at: change.now(),
            ..SingletonJob::unassigned()
        },
    );
}

/// Assigns a singleton job to a node. `after` is the fence that the proposer saw, so that only one of two leaders can
/// assign it.
pub(super) fn assign(
    change: &mut Change<'_>,
    id: &JobId,
    node: NodeId,
    after: u64,
) -> Result<Report, Rejection> {
    let old = find(change, id)?;
    check_fence(&old, after)?;
    if !change.state.is_member(node) {
        return Err(member::not_found(node));
    }
    let from = old.node.map_or_else(|| "nobody".to_owned(), |node| node.to_string());
    let report = Report::changed(None, None)
        .detail("node", node.to_string())
        .detail("from", from)
        .detail("cursor", old.cursor.0.to_string())
        .severity(Severity::Info);
    let job =
        SingletonJob { node: Some(node), assigned_at: change.log_index, reported_at: change.now(), ..old };
    change.put_job(id.clone(), job);
    Ok(report)
}

/// Stores the progress of a singleton job. Only its current holder may report it.
pub(super) fn advance(change: &mut Change<'_>, progress: &JobProgress) -> Result<Report, Rejection> {
    let old = find(change, &progress.job)?;
    if progress.fence == SingletonJob::TEST_FENCE
        && matches!(progress.job, JobId::Sink { .. })
        && change.state.feature_level() >= limits::release_35::COST_BASIS
    {
        record_test(change, progress, old);
        return Ok(Report::silent());
    }
    check_fence(&old, progress.fence)?;
    ensure_assigned_to_actor(change, &old)?;
    ensure(progress.cursor >= old.cursor, "cursor", "goes back")?;
    ensure(progress.cursor <= change.state.chain.index, "cursor", "is past the end of the audit trail")?;
    text("last_error", &progress.last_error, limits::JOB_ERROR_BYTES_MAX)?;
    let job = SingletonJob {
        cursor: progress.cursor,
        attempts: progress.attempts,
        last_error: progress.last_error.clone(),
        reported_at: change.now(),
        ..old
    };
    change.put_job(progress.job.clone(), job);
    if progress.job == JobId::Retention && progress.attempts == 0 {
        retention::finish_run(change);
    }
    Ok(Report::silent())
}

/// A test neither moves the cursor nor hides the error of a delivery.
fn record_test(change: &mut Change<'_>, result: &JobProgress, old: SingletonJob) {
    if old.last_error.is_empty() || old.last_error == SingletonJob::TEST_FAILED {
        let last_error = if result.attempts == 0 { "" } else { SingletonJob::TEST_FAILED };
        change.put_job(result.job.clone(), SingletonJob { last_error: last_error.to_owned(), ..old });
    }
}

/// Checks that the actor holds the job by the assignment `fence`.
pub(super) fn ensure_holder(change: &Change<'_>, id: &JobId, fence: u64) -> Result<(), Rejection> {
    let job = find(change, id)?;
    check_fence(&job, fence)?;
    ensure_assigned_to_actor(change, &job)
}

fn ensure_assigned_to_actor(change: &Change<'_>, job: &SingletonJob) -> Result<(), Rejection> {
    let holder = matches!(change.actor().via, Via::Node(node) if job.node == Some(node));
    if holder { Ok(()) } else { Err(Rejection::JobFenced { assigned_at: job.assigned_at }) }
}

/// Releases the singleton jobs of a removed node. The new fence refuses whatever the node still sends.
pub(super) fn release_node(change: &mut Change<'_>, node: NodeId) {
    let held = change.state.singleton_jobs.iter().filter(|(_, job)| job.node == Some(node));
    let held: Vec<(JobId, SingletonJob)> = held.map(|(id, job)| (id.clone(), job.clone())).collect();
    for (id, job) in held {
        change.put_job(id, SingletonJob { node: None, assigned_at: change.log_index, ..job });
    }
}

/// Returns the job. Retention, backups and control checks are singleton jobs of every cluster whose feature level includes them,
/// even if they were never assigned.
fn find(change: &Change<'_>, id: &JobId) -> Result<SingletonJob, Rejection> {
    let known = change.state.singleton_jobs.get(id).cloned();
    let is_built_in = (*id == JobId::Retention && retention::ensure_supported(change.state).is_ok())
        || (*id == JobId::Backup && change.state.feature_level() >= limits::release_35::RECOVERY)
        || (*id == JobId::Controls && change.state.feature_level() >= limits::RELEASE_24);
    let own = is_built_in.then(SingletonJob::unassigned);
    known.or(own).ok_or_else(|| not_found("duty", &id.to_string()))
}

fn check_fence(job: &SingletonJob, fence: u64) -> Result<(), Rejection> {
    if job.assigned_at == fence {
        return Ok(());
    }
    Err(Rejection::JobFenced { assigned_at: job.assigned_at })
}
