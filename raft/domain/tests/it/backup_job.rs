//! The singleton job of scheduled backups.

use only1mcp_domain::Rejection;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits::release_35;
use only1mcp_domain::model::{BackupReport, BackupStatus, JobId};

use crate::apply_world::node;
use crate::logins::at_level;

const ASSIGN: Command = Command::AssignJob { job: JobId::Backup, node: NodeId(1), after: 0 };

fn report(fence: u64, is_running: Option<bool>, error: &str) -> Command {
    let status = is_running.map(|is_running| BackupStatus { is_running, ..BackupStatus::default() });
    Command::RecordBackup(Box::new(BackupReport { fence, status, error: error.to_owned() }))
}

#[test]
fn holder_records_runs_until_the_schedule_ends() {
    assert!(at_level(release_35::RECOVERY - 1).submit(&node(1), ASSIGN).outcome.is_err());
    let mut world = at_level(release_35::RECOVERY);
    world.submit(&node(1), ASSIGN).outcome.unwrap();
    let fence = world.state.singleton_jobs[&JobId::Backup].assigned_at;
    let late = world.submit(&node(1), report(fence - 1, Some(false), ""));
    assert!(matches!(late.outcome, Err(Rejection::JobFenced { .. })));
    world.refused(report(fence, Some(false), ""));
    for (is_running, error, events, failures) in [
        (Some(false), "full", 0, Some(1)),
        (Some(true), "", 1, Some(1)),
        (Some(false), "", 0, Some(0)),
        (None, "", 1, None),
    ] {
        assert_eq!(world.submit(&node(1), report(fence, is_running, error)).audit.len(), events);
        assert_eq!(world.state.singleton_jobs.get(&JobId::Backup).map(|job| job.attempts), failures);
        world.assert_mirrored();
    }
}

#[test]
fn missing_or_future_recovery_point_has_no_age() {
    let age = |recovery_point_ms| BackupStatus { recovery_point_ms, ..BackupStatus::default() }.age_ms(10);
    assert_eq!([0, 4, 10, 11].map(age), [None, Some(6), Some(0), None]);
}
