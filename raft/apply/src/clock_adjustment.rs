//! Confirms jumps of log time, or undoes them.

use only1mcp_domain::audit::Severity;
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, ClockAdjustment, ClockRewind};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::time::TimestampMs;

use crate::audit::Report;
use crate::change::Change;
use crate::clock_rewind;
use crate::validate::{ensure, invalid};

pub(super) fn action_of(adjustment: ClockAdjustment) -> &'static str {
    match adjustment {
        ClockAdjustment::Confirm { .. } => "clock.confirm",
        ClockAdjustment::Return => "clock.return",
        ClockAdjustment::Repair => "clock.repair",
    }
}

pub(super) fn adjust(change: &mut Change<'_>, adjustment: ClockAdjustment) -> Result<Report, Rejection> {
    let supported = change.state.feature_level() >= limits::release_35::RECOVERY;
    ensure(supported, "command", "needs feature level 27: run `ctl cluster upgrade finish`")?;
    match adjustment {
        ClockAdjustment::Confirm { until } => confirm(change, until),
        // Several nodes ask at once, and all but the first find nothing to do.
        ClockAdjustment::Return => Ok(match change.state.return_time(change.entry.observed_at) {
            Some(to) => rewind(change, to),
            None => Report::silent(),
        }),
        ClockAdjustment::Repair => repair(change),
    }
}

fn confirm(change: &mut Change<'_>, until: TimestampMs) -> Result<Report, Rejection> {
    ensure(!change.state.is_ahead_of(until), "time", "is before log time: run `ctl cluster clock repair`")?;
    let report = Report::changed(None, None)
        .severity(Severity::Warning)
        .detail("from_ms", change.state.horizon().0.to_string())
        .detail("to_ms", until.0.to_string());
    let clock = &mut change.state.clock;
    (clock.unconfirmed_ms, clock.reversible_ms, clock.confirmed_until) = (0, 0, until);
    Ok(report)
}

fn repair(change: &mut Change<'_>) -> Result<Report, Rejection> {
    let to = change.state.agreed_time(change.entry.observed_at).ok_or_else(|| {
        invalid(
            "time",
            "is not what most voters' clocks show: synchronize them, and see `ctl cluster status`",
        )
    })?;
    ensure(
        change.state.is_ahead_of(to),
        "time",
        "is at most a minute before log time, which needs no repair",
    )?;
    // These keys may have counted as expired for long, so that nobody saw a reason to revoke them. INVARIANT: P4
    let keys = change.state.api_keys.values().map(|record| &record.value);
    let expired: Vec<ApiKey> =
        keys.filter(|key| key.expires_at.is_some_and(|at| to < at && at <= change.now())).cloned().collect();
    let count = expired.len();
    expired.into_iter().for_each(|key| change.put(ApiKey { expires_at: Some(to), ..key }));
    Ok(rewind(change, to).detail("keys_kept_expired", count.to_string()))
}

fn rewind(change: &mut Change<'_>, to: TimestampMs) -> Report {
    let rewind = ClockRewind { index: change.next_audit_index(), from: change.now(), to };
    let (clock, back_ms) = (&mut change.state.clock, rewind.from.since_ms(to));
    clock.unconfirmed_ms = clock.unconfirmed_ms.saturating_sub(back_ms);
    clock.reversible_ms = clock.reversible_ms.saturating_sub(back_ms);
    clock.jumped_to = clock.jumped_to.min(to);
    clock.confirmed_until = clock.confirmed_until.min(to);
    clock.rewinds = clock.rewinds.with(rewind);
    change.state.log_time = to;
    clock_rewind::redate(change, rewind);
    change.policy_changed(None);
    Report::changed(None, None)
        .severity(Severity::Critical)
        .detail("from_ms", rewind.from.0.to_string())
        .detail("to_ms", to.0.to_string())
}
