//! Judges scheduled backups.

use only1mcp_proto::admin as pb;

use super::findings::Findings;

const CLUSTER: &str = "cluster";

/// Whether the recovery point is known, and as recent as the schedule promises.
pub fn is_recovery_point_current(schedule: &pb::BackupSchedule) -> bool {
    schedule.age_ms.is_some_and(|age_ms| age_ms <= schedule.age_ms_max)
}

pub(super) fn check(schedule: &pb::BackupSchedule, found: &mut Findings) {
    let detail = match schedule.age_ms {
        Some(age_ms) if age_ms < 120_000 => format!("the recovery point is {} seconds old", age_ms / 1_000),
        Some(age_ms) => format!("the recovery point is {} minutes old", age_ms / 60_000),
        None => {
            "the recovery point is unknown: no scheduled backup has been saved with its key table".to_owned()
        }
    };
    if is_recovery_point_current(schedule) {
        found.note(CLUSTER, detail);
    } else {
        let advice = format!("look for BACKUP_FAILED in the log of node {}", schedule.node);
        found.soon("RecoveryPointOld", CLUSTER, detail, &advice);
    }
    if schedule.failures > 0 {
        let detail = format!("the last scheduled backup failed: {}", schedule.last_error);
        found.soon("BackupFailing", CLUSTER, detail, "correct the cause; the voters take turns to retry");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn runbooks(age_ms: Option<u64>, failures: u32) -> Vec<&'static str> {
        let mut found = Findings::new(String::new());
        check(
            &pb::BackupSchedule { age_ms, age_ms_max: 420_000, failures, ..Default::default() },
            &mut found,
        );
        found.in_order().map(|((_, runbook), _)| *runbook).collect()
    }

    #[test]
    fn only_a_known_and_recent_recovery_point_is_fine() {
        assert!(runbooks(Some(420_000), 0).is_empty());
        assert_eq!(runbooks(Some(420_001), 0), ["RecoveryPointOld"]);
        assert_eq!(runbooks(None, 0), ["RecoveryPointOld"]);
        assert_eq!(runbooks(Some(0), 1), ["BackupFailing"]);
    }
}
