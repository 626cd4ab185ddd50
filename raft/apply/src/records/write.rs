//! Creates, changes and deletes records of any kind.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::Key as _;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::kinds::tenant::{already_exists, ensure_open, not_found, quotas};
use crate::records::Kind;
use crate::records::size::fits_row;
use crate::validate::{Check, ensure, revision, within_quota};
use crate::{call_conditions, escalation, stops};

/// Whether the record must exist for a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum WriteMode {
    Create,
    Change,
    #[default]
    Either,
}

/// The conditions of a write.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct WriteConditions {
    pub(crate) must: WriteMode,
    pub(crate) if_revision: Option<u64>,
}

/// Creates or changes a record.
pub(crate) fn put<T: Kind>(
    change: &mut Change<'_>,
    record: &T,
    how: WriteConditions,
    options: &T::Options,
) -> Result<Report, Rejection> {
    let supported = change.state.feature_level() >= record.required_level();
    ensure(supported, T::NAME, &format!("needs feature level {}", record.required_level()))?;
    let key = record.key();
    record.check_place(change.state, options)?;
    T::check_key(&key)?;
    let old = T::records(change.state).get(&key).cloned();
    match (how.must, &old) {
        (WriteMode::Create, Some(_)) => return Err(already_exists(T::TITLE, &key.id())),
        (WriteMode::Change, None) => return Err(not_found(T::TITLE, &key.missing())),
        _ => {}
    }
    revision(how.if_revision, old.as_ref().map_or(0, |old| old.revision))?;
    let old = old.map(|old| old.value);
    check(change.state, record, old.as_ref(), options)?;
    if old.is_none() {
        super::references::check_vacant(change.state, record.tenant(), T::NAME, key.name())?;
        check_capacity::<T>(change.state, record.tenant())?;
    }
    let stopped = old.is_none().then(|| stops::restore_switches(change, record)).flatten();
    let new = stopped.as_ref().unwrap_or(record).accept(change, old.as_ref(), options)?;
    let level = change.state.feature_level();
    let report = Report::changed(old.as_ref().map(|old| old.describe(level)), Some(new.describe(level)));
    let report = report.redacted(old.iter().flat_map(|old| new.redacted_changes(old)));
    let report = super::secrets::report_references(report, &new, level);
    change.put(new.clone());
    let report = new.after_put(change, old.as_ref(), options, report)?;
    escalation::records::check_put(change, &new)?;
    new.announce_record(change);
    Ok(report)
}

/// Checks a record by itself: its fields, and that it fits into a row.
pub(crate) fn check<T: Kind>(state: &State, record: &T, old: Option<&T>, options: &T::Options) -> Check {
    super::with_stand_ins(record, state.feature_level()).check(state, old, options)?;
    call_conditions::check(record.call_conditions())?;
    if state.feature_level() >= T::SIZED_FROM_LEVEL { fits_row(record) } else { Ok(()) }
}

/// Checks that the tenant may have one more record of the kind.
pub(crate) fn check_capacity<T: Kind>(state: &State, tenant: &TenantId) -> Check {
    let count = T::count(state, tenant).saturating_add(1);
    T::check_bound(state, count)?;
    // A tenant that is being created has no quotas yet.
    let Ok(quotas) = quotas(state, tenant) else { return Ok(()) };
    T::quota(quotas).map_or(Ok(()), |(quota, what)| within_quota(count, quota, tenant, what))
}

pub(crate) fn delete<T: Kind>(
    change: &mut Change<'_>,
    key: &T::Key,
    if_revision: Option<u64>,
) -> Result<Report, Rejection> {
    if let Some(tenant) = key.tenant() {
        ensure_open(change.state, tenant)?;
    }
    T::check_key(key)?;
    let old = T::records(change.state).get(key).cloned();
    let old = old.ok_or_else(|| not_found(T::TITLE, &key.missing()))?;
    revision(if_revision, old.revision)?;
    old.value.check_unused(change.state)?;
    let report = Report::changed(Some(old.value.describe(change.state.feature_level())), None);
    old.value.keep_stop(change);
    change.remove::<T>(key);
    let report = old.value.after_delete(change, report);
    escalation::records::check_delete(change, &old.value)?;
    T::announce(change, old.value.tenant());
    Ok(report)
}
