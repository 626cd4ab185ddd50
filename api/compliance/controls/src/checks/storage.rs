//! Checks of encryption, keys and backups.

use only1mcp_domain::limits;

use super::{DAY_MS, Subject, Verdict, names};
use crate::check::Check;

const KEY_DAYS_MAX: u64 = 366;
const HOUR_MS: u64 = DAY_MS / 24;
const ENCRYPT: &str =
    "An operator must configure `keys` on every node: see Encryption at rest in the manual.";

pub(crate) fn encryption(subject: &Subject<'_>) -> Verdict {
    match subject.failing_nodes(|node| node.data_key_age_ms.is_none()) {
        Some(nodes) => Verdict::not_met(format!("Data is stored unencrypted on {nodes}."), ENCRYPT),
        None => subject.met_on_all_nodes("Every node encrypts its data directory."),
    }
}

pub(crate) fn key_rotation(subject: &Subject<'_>) -> Verdict {
    let (state, tenant, max_ms) = (subject.state, subject.tenant, KEY_DAYS_MAX * DAY_MS);
    let owners = state.principals_of(tenant).filter(|owner| owner.enabled);
    let keys = owners.flat_map(|owner| state.keys_of(tenant, &owner.id));
    let valid = keys.filter(|key| key.has_secret() && key.check(state.log_time).is_ok());
    let old = valid.filter(|key| state.log_time.since_ms(key.created_at) > max_ms);
    if let Some(old) = names(old.map(|key| &key.id)) {
        return Verdict::not_met(
            format!("These API keys are more than a year old: {old}."),
            "Replace each with `ctl key rotate ID`, or revoke it.",
        );
    }
    if let Some(nodes) = subject.failing_nodes(|node| node.data_key_age_ms.is_none()) {
        return Verdict::not_met(format!("There is no data key to rotate on {nodes}."), ENCRYPT);
    }
    match subject.failing_nodes(|node| node.data_key_age_ms.is_some_and(|ms| ms > max_ms)) {
        Some(nodes) => Verdict::not_met(
            format!("The data key is more than a year old on {nodes}."),
            "An operator must run `only1mcp keys rotate` there, and lower `keys.rotate_days`.",
        ),
        None => subject.met_on_all_nodes("No API key and no data key is more than a year old."),
    }
}

/// The recorded result remembers the newest backup, in case its node is down or was replaced.
pub(crate) fn backups(subject: &Subject<'_>) -> Verdict {
    let remembered_ms = subject.recorded(Check::Backups.name()).map(|result| result.observed_at_ms);
    let reported = subject.nodes.answered.iter().map(|node| node.last_backup_ms);
    let newest_ms = reported.chain(remembered_ms).max().unwrap_or(0);
    let hours = limits::BACKUP_AGE_MS_MAX / HOUR_MS;
    let verdict =
        if newest_ms > 0 && subject.state.log_time.0.saturating_sub(newest_ms) <= limits::BACKUP_AGE_MS_MAX {
            Verdict::met(format!("A backup was taken in the last {hours} hours."))
        } else if subject.nodes.is_complete || remembered_ms.is_some() {
            let remedy = "An operator must run `ctl backup create` daily.";
            Verdict::not_met(format!("No backup was taken in the last {hours} hours."), remedy)
        } else {
            Verdict::unknown()
        };
    Verdict { observed_at_ms: newest_ms, ..verdict }
}
