//! Applies several changes of records as one: all of them, or none. Each is checked against the authority that the actor had
//! before the entry, and leaves an event of its own.

use only1mcp_domain::command::{Changes, RecordChange, RecordCommand, RecordWrite};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{AnyRecord, RecordName};
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::query::holdings::has_administrator;
use only1mcp_domain::records::Key as _;

use crate::audit::{self, Report};
use crate::change::Change;
use crate::kinds::inspection_rule;
use crate::kinds::tenant::not_found;
use crate::people::administrators;
use crate::records::{
    ChangeVisitor, Kind, KindVisitor, RecordVisitor, WriteConditions, WriteMode, source, visit_command,
    visit_kind, visit_record, write,
};
use crate::validate::{at_most, ensure};
use crate::{authority, import, storage};

pub(crate) fn apply_all(change: &mut Change<'_>, changes: &Changes) -> Result<Outcome, Rejection> {
    let savepoint = change.savepoint();
    let mut reports = Vec::with_capacity(changes.list.len());
    match run_all(change, changes, &mut reports) {
        Ok(()) => {
            import::record(change);
            for (one, report) in changes.list.iter().zip(&reports) {
                audit::record_change(change, one, Ok(report));
            }
            Ok(Outcome::Done { log_index: change.log_index })
        }
        Err(rejection) => {
            change.roll_back(savepoint);
            // The changes before it had succeeded.
            let position = reports.len().min(changes.list.len().saturating_sub(1));
            if let Some(refused) = changes.list.get(position) {
                audit::record_change(change, refused, Err(&rejection));
            }
            let position = u64::try_from(position).unwrap_or(u64::MAX);
            Err(Rejection::PartRefused { position, by: Box::new(rejection) })
        }
    }
}

fn run_all(change: &mut Change<'_>, changes: &Changes, reports: &mut Vec<Report>) -> Result<(), Rejection> {
    let supported = change.state.feature_level() >= limits::release_17::RECORDS;
    ensure(supported, "feature_level", "is below 9, which several changes at once need")?;
    ensure(!changes.list.is_empty(), "changes", "are none")?;
    at_most(changes.list.len(), limits::CHANGES_MAX, "changes at once")?;
    let had_administrator = has_administrator(change.state);
    let tenants_before = change.state.tenants.clone();
    for one in &changes.list {
        let needed = authority::required_for_change(change.state, &one.write)?;
        if change.is_judged {
            authority::check_needed(change.judged_by(), &needed, change.actor())?;
        }
        reports.push(visit_write(&one.write, Run { change: &mut *change, changes })??);
    }
    if had_administrator && !has_administrator(change.state) {
        return Err(Rejection::LastAdministrator {});
    }
    administrators::check_no_lockout(change, changes)?;
    // Last, because the changes may have a rule of that name, which must not exist when it is created.
    let with_defaults = |(one, report): (&RecordChange, Report)| match &one.write {
        RecordWrite::Put { record, .. } => match &**record {
            AnyRecord::Tenant(tenant) if !tenants_before.contains_key(&tenant.id) => {
                inspection_rule::add_default(change, &tenant.id, report)
            }
            _ => report,
        },
        RecordWrite::Delete { .. } => report,
    };
    *reports = changes.list.iter().zip(std::mem::take(reports)).map(with_defaults).collect();
    Ok(())
}

/// Calls `visitor` with the write.
/// Errors: the kind is unknown, or the name is invalid for it.
pub(crate) fn visit_write<V: ChangeVisitor>(write: &RecordWrite, visitor: V) -> Result<V::Output, Rejection> {
    struct Put<V>(V, WriteConditions);
    impl<V: ChangeVisitor> RecordVisitor for Put<V> {
        type Output = V::Output;

        fn visit<T: Kind>(self, record: &T) -> V::Output {
            self.0.put(record, self.1, T::Options::default())
        }
    }
    struct Delete<'w, V>(V, &'w TenantId, &'w str, Option<u64>);
    impl<V: ChangeVisitor> KindVisitor for Delete<'_, V> {
        type Output = Option<V::Output>;

        fn visit<T: Kind>(self) -> Option<V::Output> {
            let Self(visitor, tenant, name, if_revision) = self;
            Some(visitor.delete::<T>(&T::Key::parse(tenant, name)?, if_revision))
        }
    }
    match write {
        RecordWrite::Put { record, if_revision } => Ok(visit_record(
            record,
            Put(visitor, WriteConditions { must: WriteMode::Either, if_revision: *if_revision }),
        )),
        RecordWrite::Delete { kind, tenant, name, if_revision } => {
            let visited = visit_kind(kind, Delete(visitor, tenant, name, *if_revision)).flatten();
            visited.ok_or_else(|| not_found(kind, name))
        }
    }
}

/// Carries out one write.
struct Run<'r, 'c> {
    change: &'r mut Change<'c>,
    changes: &'r Changes,
}

impl ChangeVisitor for Run<'_, '_> {
    type Output = Result<Report, Rejection>;

    fn put<T: Kind>(self, record: &T, how: WriteConditions, options: T::Options) -> Self::Output {
        let name = RecordName::of::<T>(&record.key(), record.tenant());
        let is_new = !T::records(self.change.state).contains_key(&record.key());
        let stored = self.change.state.storage_bytes(record.tenant());
        let report = write::put(self.change, record, how, &options)?;
        storage::within_quota(self.change, record.tenant(), stored)?;
        source::claim(self.change, self.changes, name, is_new)?;
        Ok(report.source(self.changes.source.as_ref()))
    }

    fn delete<T: Kind>(self, key: &T::Key, if_revision: Option<u64>) -> Self::Output {
        if let Some(stored) = T::records(self.change.state).get(key) {
            let name = RecordName::of::<T>(key, stored.value.tenant());
            source::check(self.change, self.changes, &name)?;
        }
        let report = write::delete::<T>(self.change, key, if_revision)?;
        Ok(report.source(self.changes.source.as_ref()))
    }
}

/// Creates, changes or deletes one record.
pub(crate) fn apply_one(change: &mut Change<'_>, command: &RecordCommand) -> Result<Report, Rejection> {
    struct One<'r, 'c>(&'r mut Change<'c>);
    impl ChangeVisitor for One<'_, '_> {
        type Output = Result<Report, Rejection>;

        fn put<T: Kind>(self, record: &T, how: WriteConditions, options: T::Options) -> Self::Output {
            write::put(self.0, record, how, &options)
        }

        fn delete<T: Kind>(self, key: &T::Key, if_revision: Option<u64>) -> Self::Output {
            write::delete::<T>(self.0, key, if_revision)
        }
    }
    let report = visit_command(command, One(&mut *change))?;
    Ok(match command {
        RecordCommand::CreateTenant(tenant) => inspection_rule::add_default(change, &tenant.id, report),
        _ => report,
    })
}

/// Whether the command changes records of `system` that can grant or revoke administrator access.
pub(crate) fn concerns_administrators(command: &RecordCommand) -> bool {
    struct Concerns;
    impl ChangeVisitor for Concerns {
        type Output = bool;

        fn put<T: Kind>(self, record: &T, _how: WriteConditions, _options: T::Options) -> bool {
            T::GIVES_AUTHORITY && record.tenant().is_system()
        }

        fn delete<T: Kind>(self, key: &T::Key, _if_revision: Option<u64>) -> bool {
            T::GIVES_AUTHORITY && key.tenant().is_some_and(TenantId::is_system)
        }
    }
    visit_command(command, Concerns)
}
