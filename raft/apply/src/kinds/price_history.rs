//! Keeps the other versions of a price or discount when one is written or deleted.

use only1mcp_domain::command::Command;
use only1mcp_domain::limits::RELEASE_36;
use only1mcp_domain::price::{Dated, Validity, version_at};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::change::Change;
use crate::json::Object;
use crate::records::Kind;

fn has_history(change: &Change<'_>, record: &impl Dated) -> bool {
    change.state.feature_level() >= RELEASE_36 && !record.is_retained()
}

fn versions<T: Dated>(change: &Change<'_>, record: &T) -> Vec<T> {
    change.state.versions_of::<T>(record.tenant(), record.id()).map(|one| one.value.clone()).collect()
}

/// Stores a version under its retained id. It ends at `end` at the latest.
fn retain<T: Kind + Dated>(change: &mut Change<'_>, version: &T, end: Option<TimestampMs>) {
    let until = version.validity().until.into_iter().chain(end).min();
    let is_new = |new: &T| T::records(change.state).get(&new.key()).is_none_or(|old| old.value != *new);
    if let Some(retained) = version.retained(Validity { until, ..version.validity() }).filter(is_new) {
        change.put(retained);
    }
}

/// Returns `version` without the end that a scheduled version for another subject gave it, now that this is `canceled`.
fn reopened<T: Dated>(version: &T, canceled: &T) -> Option<T> {
    let was_ended =
        version.validity().until == Some(canceled.valid_from()) && version.series() != canceled.series();
    was_ended.then(|| {
        version.with(version.id(), version.valid_from(), Validity { until: None, ..version.validity() })
    })?
}

/// Makes room for `new` in the history of its id, and returns it as it is stored. `continues` tells whether it only repeats a
/// version.
pub(super) fn insert<T: Kind + Dated>(change: &mut Change<'_>, new: &T, continues: impl Fn(&T) -> bool) -> T {
    if !has_history(change, new) {
        return new.clone();
    }
    let (from, Validity { until, is_dated }) = (new.valid_from(), new.validity());
    let (is_dated, versions) = (is_dated == Some(true), versions(change, new));
    // A script that sets the same terms every day must not make a version each time.
    let is_newest = |old: &T| version_at(change.state.series_of(old), from) == Some(old);
    let repeated = versions.first().filter(|old| {
        !is_dated && !old.is_retained() && old.has_terms_of(new) && continues(old) && is_newest(old)
    });
    let repeated = repeated.and_then(|old| {
        let is_dated = Some(old.validity().is_dated == Some(true));
        new.with(new.id(), old.valid_from(), Validity { until, is_dated })
    });
    let stored = repeated.unwrap_or_else(|| new.clone());
    let replaces_one = versions.iter().any(|old| old.valid_from() == from);
    let (dropped, kept): (Vec<&T>, Vec<&T>) = versions.iter().partition(|old| {
        // Nobody chose the start of an undated version, so a new and earlier start corrects it.
        let is_corrected = old.valid_from() == stored.valid_from()
            || (old.valid_from() > from
                && old.validity().is_dated != Some(true)
                && until.is_none()
                && !replaces_one);
        // A file describes the record that has the id, so another date in it moves what it had scheduled.
        let is_moved = matches!(change.entry.command, Command::Change(_))
            && is_dated
            && from > change.now()
            && !old.is_retained()
            && old.validity().is_dated == Some(true)
            && old.valid_from() > change.now();
        is_corrected || is_moved
    });
    let temporary = version_at(versions.iter(), from).filter(|old| old.validity().until.and(until).is_some());
    for old in kept {
        // A version applies again after a dated one, after an edited temporary one, and after one that outranks it.
        let resumes = is_dated || temporary.is_some_and(|edited| edited != old) || new.outranks(old);
        let ends = old.valid_from() < from && (!resumes || old.series() != new.series());
        let mut canceled = dropped.iter().filter(|one| one.valid_from() > change.now());
        let open = canceled.find_map(|one| reopened(old, one));
        retain(change, open.as_ref().unwrap_or(old), ends.then_some(from));
    }
    for old in dropped.into_iter().filter(|old| old.is_retained()) {
        change.remove::<T>(&old.key());
    }
    stored
}

/// Ends a deleted record now, or cancels it if it has not begun. Another version that still applies, or will, takes its id.
/// A record that has left its file ends with all of them.
pub(super) fn end<T: Kind + Dated>(change: &mut Change<'_>, deleted: &T) {
    if !has_history(change, deleted) {
        return;
    }
    let now = change.now();
    let is_pruned = matches!(&change.entry.command, Command::Change(changes) if changes.source.is_some());
    if deleted.valid_from() < now {
        retain(change, deleted, Some(now));
    }
    for other in versions(change, deleted).into_iter().filter(|other| is_pruned || !deleted.outranks(other)) {
        if other.valid_from() < now && (is_pruned || deleted.valid_from() <= now) {
            retain(change, &other, Some(now));
        } else if is_pruned || (other.valid_from() == now && deleted.valid_from() <= now) {
            change.remove::<T>(&other.key());
        } else if let Some(open) = reopened(&other, deleted).filter(|_| deleted.valid_from() > now) {
            retain(change, &open, None);
        }
    }
    let left = versions(change, deleted).into_iter().filter(|other| !change.state.is_past(other));
    if let Some(next) = left.max_by_key(Dated::valid_from)
        && let Some(renamed) = next.with(deleted.id(), next.valid_from(), next.validity())
    {
        change.remove::<T>(&next.key());
        change.put(renamed);
    }
}

/// Whether the version cannot apply again: it has ended, or a later one without an end takes its place.
pub(super) fn is_obsolete<T: Dated>(state: &State, version: &T) -> bool {
    let replaces = |later: &T| {
        (version.valid_from().plus_ms(1)..=state.log_time).contains(&later.valid_from())
            && later.validity().until.is_none()
            && !version.outranks(later)
    };
    state.feature_level() < RELEASE_36
        || version.has_ended(state.log_time)
        || state.series_of(version).any(replaces)
}

/// Adds the end, if there is one, to the description of a record.
pub(super) fn with_end(object: Object, validity: Validity) -> Object {
    validity.until.into_iter().fold(object, |object, until| object.number("valid_until_ms", until.0))
}
