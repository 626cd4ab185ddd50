//! The dates of prices and discounts: in writes, and as the status that lists show.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::AnyRecord;
use only1mcp_domain::price::{Dated, Validity, version_at};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_text::time::time_text;

use crate::error::AdminError;
use crate::ports::View;

/// Returns the record with the requested start, or else from now on.
pub(crate) fn starting<T: Dated>(record: T, requested_ms: Option<u64>, view: &View) -> T {
    let validity = Validity { is_dated: Some(requested_ms.is_some()), ..record.validity() };
    record.with(record.id(), requested_ms.map_or(view.now, TimestampMs), validity).unwrap_or(record)
}

/// Returns the start of a typed write. A record that was read and edited still has its `version`, and its author has not
/// chosen the start that it was read with.
pub(super) fn chosen_start<T: Dated>(
    record: &T,
    (requested_ms, version): (Option<u64>, u64),
    view: &View,
) -> Result<Option<u64>, AdminError> {
    let is_carried = |ms: &u64| version != 0 && begun(record, view).any(|one| one.valid_from().0 == *ms);
    match requested_ms.filter(|ms| !is_carried(ms)) {
        None if record.is_retained() => {
            Err(AdminError::invalid("id", format!("names one version: set {} instead", record.shared_id())))
        }
        chosen => Ok(chosen),
    }
}

/// Returns the versions of the record's id, and of its subject and rank, that have begun.
fn begun<'a, T: Dated>(record: &'a T, view: &'a View) -> impl Iterator<Item = &'a T> {
    let own = view.state.versions_of::<T>(record.tenant(), record.shared_id()).map(|one| &one.value);
    let rivals = view.state.series_of(record).filter(|one| !one.outranks(record) && !record.outranks(one));
    own.chain(rivals).filter(|one| one.valid_from() < view.now)
}

/// Like [`starting`], for a record of a file or a form. It keeps the stored start unless its terms have changed, and then
/// applies from now on, even if it still names the start of an earlier version. If it repeats a version that a later one
/// has joined, the stored record is returned, so that nothing changes.
pub(crate) fn starting_in_file<T: Dated>(record: T, mut requested_ms: Option<u64>, view: &View) -> T {
    let stored = T::records(&view.state).get(&record.key()).map(|stored| &stored.value);
    let versions = || view.state.versions_of::<T>(record.tenant(), record.id()).map(|one| &one.value);
    let until = record.validity().until;
    if let Some(ms) = requested_ms.filter(|ms| begun(&record, view).any(|one| one.valid_from().0 == *ms)) {
        let replaces = |one: &T| {
            one.valid_from().0 > ms && one.validity().is_dated != Some(false) && !one.has_ended(view.now)
        };
        let is_about_past =
            record.is_retained() || record.has_ended(view.now) || begun(&record, view).any(replaces);
        let is_known = |one: &T| {
            one.valid_from().0 >= ms
                && one.has_terms_of(&record)
                && (until.is_none() || until == one.validity().until)
        };
        match stored {
            _ if !is_about_past => requested_ms = None,
            Some(stored) if versions().any(is_known) => return stored.clone(),
            _ => {}
        }
    }
    let described = match requested_ms {
        Some(ms) => versions().find(|one| one.valid_from().0 == ms && !one.has_ended(view.now)),
        None => version_at(versions(), view.now),
    };
    let is_repeated = described
        .is_some_and(|one| one.is_retained() && one.has_terms_of(&record) && one.validity().until == until);
    if let Some(stored) = stored.filter(|_| is_repeated) {
        return stored.clone();
    }
    // Extending a version that has ended would fill the time since then.
    let continues = |old: &T| !old.has_ended(view.now) || old.validity().until == until;
    let kept = stored.filter(|old| requested_ms.is_none() && old.has_terms_of(&record) && continues(old));
    let kept = kept.and_then(|old| {
        let is_dated = Some(old.validity().is_dated == Some(true));
        record.with(record.id(), old.valid_from(), Validity { is_dated, ..record.validity() })
    });
    kept.unwrap_or_else(|| starting(record, requested_ms, view))
}

/// Describes how a record of a file or a form would replace a version that has begun, or go before one. A start after all
/// of them only continues the history.
pub(crate) fn correction(record: &AnyRecord, view: &View) -> Option<String> {
    let from = match record {
        AnyRecord::Price(price) => corrected_from(price, view),
        AnyRecord::Discount(discount) => corrected_from(discount, view),
        AnyRecord::ExchangeRate(rate) => {
            let stored = view.state.rates.get(&(rate.currency, rate.valid_from))?;
            Some(rate.valid_from)
                .filter(|from| *from < view.now && stored.value.usd_per_unit != rate.usd_per_unit)
        }
        _ => None,
    }?;
    Some(format!(
        "this changes its history from {} on, which a repricing would apply to earlier calls",
        time_text(from.0)
    ))
}

fn corrected_from<T: Dated>(new: &T, view: &View) -> Option<TimestampMs> {
    let past_end = |one: &T| one.validity().until.filter(|until| *until < view.now);
    let is_same = |old: &T| {
        old.valid_from() == new.valid_from() && old.has_terms_of(new) && past_end(old) == past_end(new)
    };
    // A retained version is overwritten in place, whatever the new start.
    let is_affected =
        |old: &&T| old.valid_from() >= new.valid_from() || (new.is_retained() && old.id() == new.id());
    let first = begun(new, view).filter(is_affected).map(Dated::valid_from).min()?;
    (!begun(new, view).any(is_same)).then(|| first.min(new.valid_from()))
}

/// Says what becomes of the versions of an id that begin after a new one.
pub(super) fn later_versions<T: Dated>(
    view: &View,
    tenant: &TenantId,
    id: &str,
    (from_ms, until): (Option<u64>, Option<TimestampMs>),
) -> Vec<String> {
    let from = from_ms.map_or(view.now, TimestampMs);
    let versions = || view.state.versions_of::<T>(tenant, id).map(|one| &one.value);
    let keeps_all = until.is_some() || versions().any(|one| one.valid_from() == from);
    let note = |one: &T| {
        let version = format!("the version of {id} from {}", time_text(one.valid_from().0));
        if keeps_all || one.validity().is_dated == Some(true) {
            let is_left = !one.has_ended(view.now) && !view.state.is_past(one);
            is_left.then(|| format!("{version} stays, and applies from then on"))
        } else {
            Some(format!("{version} was set without a date, and is replaced"))
        }
    };
    versions().filter(|one| one.valid_from() > from).filter_map(note).collect()
}

/// Says which version of an id will be left after its deletion.
pub(super) fn left_version<T: Dated>(view: &View, tenant: &TenantId, id: &str) -> Option<String> {
    let mut versions = view.state.versions_of::<T>(tenant, id).map(|one| &one.value);
    let is_scheduled = versions.next()?.valid_from() > view.now;
    let left =
        versions.filter(|one| !view.state.is_past(*one) && (is_scheduled || one.valid_from() > view.now));
    let from = time_text(left.map(Dated::valid_from).max()?.0);
    Some(format!("the version of {id} from {from} stays: delete {id} again to end that one too"))
}

/// Returns the status of a record, and the reason for it. `winner` is the one that applies in its place now.
pub(super) fn status<T: Dated>(
    record: &T,
    winner: Option<&T>,
    now: TimestampMs,
    rank: impl Fn(&T) -> String,
) -> (String, String) {
    let until = record.validity().until;
    let with_end =
        |text| until.into_iter().fold(text, |text, until| format!("{text}, until {}", time_text(until.0)));
    let (status, reason) = match winner {
        _ if record.has_ended(now) => ("ended", format!("on {}", time_text(until.unwrap_or_default().0))),
        _ if record.valid_from() > now => {
            ("scheduled", with_end(format!("from {}", time_text(record.valid_from().0))))
        }
        Some(winner) if winner.key() != record.key() => {
            ("overridden", format!("by {}: {}", winner.id(), rank(winner)))
        }
        _ => ("applies", with_end(rank(record))),
    };
    (status.to_owned(), reason)
}

/// Whether it is a version that only `history` lists.
pub(crate) fn is_past(state: &State, record: &AnyRecord) -> bool {
    match record {
        AnyRecord::Price(price) => state.is_past(price),
        AnyRecord::Discount(discount) => state.is_past(discount),
        _ => false,
    }
}
