//! Applies retention: sets the days for each class, and records drops of payloads that are older.
//!
//! A drop names one closed segment and the addresses of its file before and after, so every node makes the same file,
//! and a node without it knows what to fetch. `apply` cannot read events: it relies on the log time that the proposer
//! states for the segment's newest event. Each node checks that time, the count and the digest against the events
//! before it drops any.

use std::sync::Arc;

use only1mcp_domain::audit::{
    DROP_COUNT, DROP_DIGEST, DROP_FIRST, DROP_LAST, DROP_NUMBER, DropRule, EventSet, Proposed, RetentionClass,
};
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{AuditIndex, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{AppliedDrop, JobId, PayloadDrop, Retention, RetentionDays, RetentionPolicy};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::validate::{Check, at_most, ensure, revision};
use crate::{cost_retention, describe, purge, singleton_job};

pub(super) fn set(
    change: &mut Change<'_>,
    days: RetentionDays,
    if_revision: Option<u64>,
) -> Result<Report, Rejection> {
    ensure_supported(change.state)?;
    revision(if_revision, change.state.retention.revision)?;
    check_days(days)?;
    let days = cost_retention::checked_days(change.state, days)?;
    // The record gets a new revision, so an apply that has compared a file with the old days is refused.
    if change.state.feature_level() >= limits::RELEASE_24
        && let Ok(id) = RecordId::new(RetentionPolicy::ID)
    {
        change.put(RetentionPolicy::new(TenantId::system(), id, days));
    }
    Ok(store(change, days))
}

pub(super) fn check_days(days: RetentionDays) -> Check {
    let allowed = limits::RETENTION_DAYS_MIN..=limits::RETENTION_DAYS_MAX;
    RetentionClass::ALL.into_iter().try_for_each(|class| {
        ensure(allowed.contains(&days.of(class)), class.name(), "is too few days, or too many")
    })
}

/// Puts days into force that have been checked.
pub(super) fn store(change: &mut Change<'_>, days: RetentionDays) -> Report {
    let old = change.state.retention;
    change.put_retention(Retention { revision: change.log_index, days, ..old });
    Report::changed(Some(describe::retention(&old.days)), Some(describe::retention(&days)))
}

/// Asks the holder of the retention job for a run at once.
pub(super) fn request_run(change: &mut Change<'_>) -> Result<Report, Rejection> {
    ensure_supported(change.state)?;
    change.put_retention(Retention { wanted: true, ..change.state.retention });
    Ok(Report::changed(None, None))
}

/// Clears the request for a run once the holder has checked every segment.
pub(super) fn finish_run(change: &mut Change<'_>) {
    if change.state.retention.wanted {
        change.put_retention(Retention { wanted: false, ..change.state.retention });
    }
}

/// Records that payloads of one segment are dropped. INVARIANT: P6
pub(super) fn drop_payloads(
    change: &mut Change<'_>,
    fence: u64,
    drop: &PayloadDrop,
) -> Result<Report, Rejection> {
    ensure_supported(change.state)?;
    singleton_job::ensure_holder(change, &JobId::Retention, fence)?;
    check_place(change.state, drop)?;
    check_rule(change.state, drop)?;
    let events = drop.last.0.saturating_sub(drop.first.0).saturating_add(1);
    ensure(u64::from(drop.dropped) <= events, "dropped", "is more than the segment holds")?;
    ensure((drop.dropped == 0) == (drop.from == drop.address), "address", "does not fit what is dropped")?;
    if drop.dropped > 0 {
        check_signed(change, drop)?;
    }
    let record = if drop.dropped == 0 { AuditIndex(0) } else { change.next_audit_index() };
    change.put_dropped(Arc::new(AppliedDrop { drop: drop.clone(), record }));
    purge::note_drop(change, drop);
    if drop.dropped == 0 {
        return Ok(Report::silent());
    }
    let report = Report::changed(None, None);
    Ok(record_details(drop).into_iter().fold(report, |report, (name, value)| report.detail(&name, value)))
}

/// Returns the details of the event that records a drop. They are known before it is applied, so the proposer signs
/// them and a reader of the event can check them.
fn record_details(drop: &PayloadDrop) -> Vec<(String, String)> {
    let classes: Vec<&str> = drop.rule.classes.iter().map(|class| class.name()).collect();
    let details = [
        (DROP_FIRST, drop.first.to_string()),
        (DROP_LAST, drop.last.to_string()),
        (DROP_NUMBER, drop.number.to_string()),
        (DROP_COUNT, drop.dropped.to_string()),
        (DROP_DIGEST, drop.digest.to_string()),
        ("classes", classes.join(",")),
        ("held", drop.rule.held.len().to_string()),
        ("newest_log_time_ms", drop.newest.0.to_string()),
        ("segment_before", drop.from.to_string()),
        ("segment", drop.address.to_string()),
    ];
    let held_tenants = drop.rule.held_tenants.len() + drop.rule.held_fingerprints.len();
    let counts = [("held_tenants", held_tenants), ("purged_tenants", drop.rule.purged.len())];
    let counts =
        counts.into_iter().filter(|(_, count)| *count > 0).map(|(name, count)| (name, count.to_string()));
    details.into_iter().chain(counts).map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Returns what the proposer of `command` signs instead of the command's digest, if the event will contain all of it.
pub(super) fn signed_details(state: &State, command: &Command) -> Option<Proposed> {
    match command {
        Command::DropPayloads { drop, .. } if state.feature_level() >= limits::release_7::SIGNED_RECORD => {
            Some(Proposed::details(&record_details(drop)))
        }
        _ => None,
    }
}

/// Checks that the proposer has signed the record of the drop. Without that, a verifier of an export would count the
/// payload as missing. INVARIANT: P3
fn check_signed(change: &Change<'_>, drop: &PayloadDrop) -> Check {
    let digest = Proposed::details(&record_details(drop)).digest();
    let signed = change.entry.signature.as_ref().is_some_and(|signed| signed.content == digest);
    let needed = change.state.feature_level() >= limits::release_7::SIGNED_RECORD;
    ensure(signed || !needed, "signature", "is missing, or not over what is recorded")
}

pub(super) fn ensure_supported(state: &State) -> Check {
    ensure(
        state.feature_level() >= limits::release_7::RETENTION,
        "feature_level",
        "is below 5, which retention needs",
    )
}

/// Checks that the drop covers a whole segment, overlaps no other, and follows the segment's last drop.
fn check_place(state: &State, drop: &PayloadDrop) -> Check {
    let PayloadDrop { first, last, number, .. } = drop;
    let events = usize::try_from(last.0.saturating_sub(first.0).saturating_add(1)).unwrap_or(usize::MAX);
    ensure(first.0 > 0 && first <= last, "first", "is no event's index, or behind the last")?;
    ensure(events <= limits::SEGMENT_EVENTS_MAX, "last", "is further off than a segment reaches")?;
    ensure(*last <= state.chain.index, "last", "is past the end of the audit trail")?;
    if state.is_drop_bounded(*first, &drop.rule) {
        at_most(
            usize::try_from(*number).unwrap_or(usize::MAX),
            limits::RETENTION_DROPS_PER_SEGMENT_MAX,
            "drops in one segment",
        )?;
    }
    let before = state.dropped.range(..=(*last, u32::MAX)).next_back().map(|(_, known)| &known.drop);
    match before.filter(|before| before.last >= *first) {
        None => ensure(*number == 1, "number", "is not the segment's next"),
        Some(before) => {
            ensure((before.first, before.last) == (*first, *last), "first", "is inside another segment")?;
            ensure(before.number.saturating_add(1) == *number, "number", "is not the segment's next")?;
            ensure(before.address == drop.from, "from", "is not what the last drop made of it")
        }
    }
}

fn check_rule(state: &State, drop: &PayloadDrop) -> Check {
    let classes = &drop.rule.classes;
    let ascending = classes.iter().zip(classes.iter().skip(1)).all(|(one, next)| one < next);
    let purged = &drop.rule.purged;
    ensure(
        purged.iter().all(|tenant| state.purge_of(tenant).is_some()),
        "purged",
        "names a tenant that is not purged",
    )?;
    ensure(!(classes.is_empty() && purged.is_empty()) && ascending, "classes", "are none, or not ascending")?;
    let DropRule { held, held_tenants, held_fingerprints, .. } = state.exemptions();
    at_most(
        held.len() + held_tenants.len(),
        limits::RETENTION_HOLDS_MAX,
        "persons under a legal hold while payloads are dropped",
    )?;
    let is_current = drop.rule.held == held
        && drop.rule.held_tenants == held_tenants
        && drop.rule.held_fingerprints == held_fingerprints;
    ensure(is_current, "held", "are not those under a legal hold now")?;
    let of_calls = &drop.rule.held_call_events;
    let is_known = state.feature_level() >= limits::RELEASE_35;
    ensure(is_known || *of_calls == EventSet::default(), "held_call_events", "need feature level 35")?;
    ensure(of_calls.is_within(drop.first, drop.last), "held_call_events", "are outside the segment")?;
    let newest = state.clock.rewinds.corrected(drop.last, drop.newest);
    let early = classes.iter().find(|class| !state.retention.days.is_past(**class, newest, state.horizon()));
    match early {
        None => Ok(()),
        Some(class) => Err(Rejection::RetentionTooEarly {
            class: class.name().to_owned(),
            days: u64::from(state.retention.days.of(*class)),
        }),
    }
}
