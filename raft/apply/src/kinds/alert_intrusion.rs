//! Validation of the settings that only intrusion watches have.

use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Alert, AlertSource};
use only1mcp_domain::state::State;
use only1mcp_domain::time::DAY_MS;

use crate::validate::{Check, at_most, ensure};

pub(super) fn check_settings(alert: &Alert) -> Check {
    let watch = alert.watch();
    let can_revoke = watch.is_of_intrusions() && watch != AlertSource::RevokedKey;
    ensure(
        !alert.revoke_key || can_revoke,
        "revoke_key",
        "is only for decoy, dormant_key, refused_tools, new_network and result_volume",
    )?;
    ensure(
        alert.learning_ms == 0 || watch.learns(),
        "learning",
        "is only for new_network and result_volume",
    )?;
    let days = limits::BASELINE_DAYS;
    ensure(alert.learning_ms <= days * DAY_MS, "learning", &format!("is more than {days}d"))?;
    let is_of_volume = watch == AlertSource::ResultVolume;
    ensure(alert.bytes_min == 0 || is_of_volume, "bytes_min", "is only for result_volume")?;
    ensure(
        !watch.is_of_intrusions() || alert.group_by.is_empty(),
        "group_by",
        "cannot be set: this watch fires once for each key",
    )?;
    if alert.threshold == 0 {
        return Ok(());
    }
    ensure(
        watch != AlertSource::DormantKey || alert.threshold >= limits::KEY_IDLE_DAYS_MIN,
        "threshold",
        &format!("is a number of days, and must be at least {}", limits::KEY_IDLE_DAYS_MIN),
    )?;
    ensure(
        !is_of_volume || alert.threshold > 100,
        "threshold",
        "is a percentage of the busiest earlier day, and must be above 100",
    )
}

/// Whether the changed alert fires only for later events. Other alerts catch up from their cursor, which can be days old on
/// a quiet cluster. An intrusion watch would then revoke keys for what was no sign when it happened.
pub(super) fn starts_anew(old: &Alert, new: &Alert) -> bool {
    let numbers = |alert: &Alert| (alert.threshold, alert.window_ms, alert.learning_ms, alert.bytes_min);
    let has_other_rule =
        old.filter != new.filter || old.tenants != new.tenants || numbers(old) != numbers(new);
    new.watch().is_of_intrusions() && (!old.enabled || (new.revoke_key && has_other_rule))
}

pub(super) fn check_count(state: &State, alert: &Alert) -> Check {
    let all =
        of_tenant(&state.plain.alerts, &alert.tenant).filter(|other| other.id != alert.id).chain([alert]);
    at_most(
        all.filter(|alert| alert.watch().learns()).count(),
        limits::LEARNING_ALERTS_PER_TENANT_MAX,
        "new_network and result_volume alerts in one tenant",
    )
}
