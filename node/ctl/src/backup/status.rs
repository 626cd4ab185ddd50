//! The backup schedule in `ctl cluster status`.

use only1mcp_client::doctor::is_recovery_point_current;
use only1mcp_proto::admin::BackupSchedule;
use serde_json::{Value, json};

use crate::parse::{duration_text, time_text};

pub(crate) fn to_json(schedule: &BackupSchedule) -> Value {
    let time = |ms: u64| (ms > 0).then(|| time_text(ms));
    json!({
        "node": schedule.node,
        "interval_ms": schedule.interval_ms,
        "recovery_backup": Some(&schedule.recovery_backup).filter(|name| !name.is_empty()),
        "recovery_point": time(schedule.recovery_point_ms),
        "recovery_point_age_ms": schedule.age_ms,
        "current": is_recovery_point_current(schedule),
        "backup_verified": time(schedule.backup_at_ms),
        "key_table_saved": time(schedule.key_table_at_ms),
        "failures": schedule.failures,
        "last_error": schedule.last_error,
    })
}

pub(crate) fn to_text(schedule: Option<&BackupSchedule>) -> String {
    let Some(schedule) = schedule else {
        return "recovery point unknown: no backups are scheduled".to_owned();
    };
    let point = schedule.age_ms.map_or_else(
        || "unknown".to_owned(),
        |ms| format!("{} ago ({})", duration_text(ms - ms % 1_000), schedule.recovery_backup),
    );
    let text = format!("recovery point {point}, backups every {}", duration_text(schedule.interval_ms));
    match schedule.failures {
        0 if is_recovery_point_current(schedule) => text,
        0 => format!("warning: {text}"),
        _ => format!("warning: {text}; the last run failed: {}", schedule.last_error),
    }
}
