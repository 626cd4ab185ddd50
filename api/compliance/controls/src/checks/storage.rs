//! Checks of encryption, keys and backups.

use only1mcp_domain::limits::BACKUP_AGE_MS_MAX;
use only1mcp_domain::model::CheckStatus::NotMet;
use only1mcp_domain::model::JobId;
use only1mcp_domain::time::{DAY_MS, HOUR_MS};

use super::{ASK_OPERATOR, Definition, Exception, SILENT_NODE, Subject, names, when};
use crate::check::Check;

const KEY_AGE_MS_MAX: u64 = 366 * DAY_MS;
const ENCRYPT: &str =
    "An operator must configure `keys` on every node: see Encryption at rest in the manual.";

pub(crate) const ENCRYPTION: Definition = Definition {
    name: "encryption",
    title: "Encryption at rest",
    claim: "Every node encrypts its data directory.",
    not_covered: "Copies outside the data directory: sinks, exports, and backups taken with `--plaintext`.",
    exceptions: &[
        Exception {
            id: "plaintext",
            status: NotMet,
            finding: "Data is stored unencrypted on {}.",
            remedy: ENCRYPT,
            find: unencrypted_nodes,
        },
        SILENT_NODE,
    ],
};

pub(crate) const KEY_ROTATION: Definition = Definition {
    name: "key_rotation",
    title: "Key rotation",
    claim: "No valid API key, and no node's current data key, is more than a year old.",
    not_covered: "Older data keys that stored data still uses, key-encryption keys, passwords, and the \
                  secrets of upstreams, sinks and identity providers.",
    exceptions: &[
        Exception {
            id: "api_key",
            status: NotMet,
            finding: "These API keys are more than a year old: {}.",
            remedy: "Replace each with `ctl key rotate ID`, or revoke it.",
            find: old_keys,
        },
        Exception {
            id: "operators",
            status: NotMet,
            finding: "An API key of the operators is more than a year old.",
            remedy: ASK_OPERATOR,
            find: |subject| subject.among_operators(old_keys),
        },
        Exception {
            id: "no_data_key",
            status: NotMet,
            finding: "There is no data key to rotate on {}.",
            remedy: ENCRYPT,
            find: unencrypted_nodes,
        },
        Exception {
            id: "data_key",
            status: NotMet,
            finding: "The data key is more than a year old on {}.",
            remedy: "An operator must run `only1mcp keys rotate` there, and lower `keys.rotate_days`.",
            find: |subject| subject.failing_nodes(|node| node.data_key_age_ms > Some(KEY_AGE_MS_MAX)),
        },
        SILENT_NODE,
    ],
};

// The texts below state this number.
const _: () = assert!(BACKUP_AGE_MS_MAX == 26 * HOUR_MS);

pub(crate) const BACKUPS: Definition = Definition {
    name: "backups",
    title: "Backups",
    claim: "A backup was taken in the last 26 hours.",
    not_covered: "Whether a backup that was taken by hand was stored, and whether you have tested a \
                  restore.",
    exceptions: &[
        Exception {
            id: "old",
            status: NotMet,
            finding: "No backup was taken in the last 26 hours.",
            remedy: "An operator must schedule backups, or run `ctl backup create` daily.",
            find: |subject| when(!has_backup(subject) && are_backups_known(subject)),
        },
        Exception {
            id: "schedule",
            status: NotMet,
            finding: "Scheduled backups fail, or their recovery point is overdue.",
            remedy: "An operator must fix the error that `ctl cluster status` shows.",
            find: failing_schedule,
        },
        Exception { find: |subject| when(!has_backup(subject)), ..SILENT_NODE },
    ],
};

fn unencrypted_nodes(subject: &Subject<'_>) -> Option<String> {
    subject.failing_nodes(|node| node.data_key_age_ms.is_none())
}

fn old_keys(subject: &Subject<'_>) -> Option<String> {
    let old = subject
        .valid_keys()
        .filter(|key| key.has_secret() && subject.age_ms(key.created_at.0) > KEY_AGE_MS_MAX);
    names(old.map(|key| &key.id))
}

/// The recorded result remembers the newest backup, in case its node is down or was replaced. A backup that a wrong clock
/// has dated in the future does not count, because it would stay recent until then.
pub(crate) fn newest_backup_ms(subject: &Subject<'_>) -> u64 {
    let remembered_ms = subject.recorded(Check::Backups.name()).map(|result| result.observed_at_ms);
    let times = subject.nodes.answered.iter().map(|node| node.last_backup_ms).chain(remembered_ms);
    times.filter(|ms| *ms <= subject.state.log_time.plus_ms(HOUR_MS).0).max().unwrap_or(0)
}

fn has_backup(subject: &Subject<'_>) -> bool {
    let newest_ms = newest_backup_ms(subject);
    newest_ms > 0 && subject.age_ms(newest_ms) <= BACKUP_AGE_MS_MAX
}

fn are_backups_known(subject: &Subject<'_>) -> bool {
    subject.nodes.is_complete || subject.recorded(Check::Backups.name()).is_some()
}

/// A node counts an image that it has served, even if the schedule then fails to store it.
fn failing_schedule(subject: &Subject<'_>) -> Option<String> {
    let job = subject.state.singleton_jobs.get(&JobId::Backup)?;
    let is_overdue = job
        .backups
        .as_ref()
        .is_some_and(|status| status.age_ms(subject.state.log_time.0) > Some(status.age_ms_max()));
    when(job.attempts > 0 || is_overdue)
}
