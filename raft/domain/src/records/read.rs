//! Reads records of any kind from the state.

use std::collections::BTreeMap;
use std::ops::Bound;

use imbl::ordmap::DiffItem;

use crate::ids::TenantId;
use crate::model::{AnyRecord, KindInfo, RecordName};
use crate::records::{
    EachKind, Key as _, KindVisitor, Record, RecordVisitor, each_kind, visit_kind, visit_record,
};
use crate::row::RowKey;
use crate::state::{State, Versioned};

/// The records of one kind and tenant, by name.
pub type NamedRecords = BTreeMap<String, Versioned<AnyRecord>>;

impl AnyRecord {
    pub fn name(&self) -> RecordName {
        struct Name;
        impl RecordVisitor for Name {
            type Output = RecordName;

            fn visit<T: Record>(self, record: &T) -> RecordName {
                RecordName::of::<T>(&record.key(), record.tenant())
            }
        }
        visit_record(self, Name)
    }

    /// The key of the record's row.
    pub fn row_key(&self) -> RowKey {
        struct RowKeyVisitor;
        impl RecordVisitor for RowKeyVisitor {
            type Output = RowKey;

            fn visit<T: Record>(self, record: &T) -> RowKey {
                T::row_key(&record.key())
            }
        }
        visit_record(self, RowKeyVisitor)
    }

    /// The names of all kinds.
    pub fn kinds() -> Vec<&'static str> {
        KindInfo::all().iter().map(|info| info.name).collect()
    }
}

fn any<T: Record>(record: &Versioned<T>) -> Versioned<AnyRecord> {
    Versioned { revision: record.revision, value: record.value.clone().into() }
}

impl State {
    pub fn record(&self, name: &RecordName) -> Option<Versioned<AnyRecord>> {
        struct Find<'s>(&'s State, &'s RecordName);
        impl KindVisitor for Find<'_> {
            type Output = Option<Versioned<AnyRecord>>;

            fn visit<T: Record>(self) -> Self::Output {
                let Self(state, RecordName { tenant, name, .. }) = self;
                let found = T::records(state).get(&T::Key::parse(tenant, name)?)?;
                (found.value.tenant() == tenant).then(|| any(found))
            }
        }
        visit_kind(&name.kind, Find(self, name)).flatten()
    }

    /// Returns the records of a tenant. `None` if there is no such kind.
    pub fn records_of_kind(&self, kind: &str, tenant: &TenantId) -> Option<NamedRecords> {
        struct List<'s>(&'s State, &'s TenantId);
        impl KindVisitor for List<'_> {
            type Output = NamedRecords;

            fn visit<T: Record>(self) -> NamedRecords {
                let Self(state, tenant) = self;
                let found = T::Key::of_tenant(T::records(state), tenant);
                let own = found.filter(|(_, record)| record.value.tenant() == tenant);
                // `collect` would compile a sort for every kind.
                let mut records = NamedRecords::new();
                records.extend(own.map(|(key, record)| (key.name(), any(record))));
                records
            }
        }
        visit_kind(kind, List(self, tenant))
    }

    /// Returns at most `count` records of a tenant that follow the name `after`, in the order of their keys. Only these are
    /// copied.
    pub fn records_after(
        &self,
        kind: &str,
        tenant: &TenantId,
        after: Option<&str>,
        count: usize,
    ) -> Vec<(String, Versioned<AnyRecord>)> {
        struct Page<'s>(&'s State, &'s TenantId, Option<&'s str>, usize);
        impl KindVisitor for Page<'_> {
            type Output = Vec<(String, Versioned<AnyRecord>)>;

            fn visit<T: Record>(self) -> Self::Output {
                let Self(state, tenant, after, count) = self;
                let map = T::records(state);
                let records: Box<dyn Iterator<Item = (&T::Key, &Versioned<T>)> + '_> =
                    match after.and_then(|name| T::Key::parse(tenant, name)) {
                        Some(after) => Box::new(map.range((Bound::Excluded(after), Bound::Unbounded))),
                        None => T::Key::of_tenant(map, tenant),
                    };
                let mut page = Vec::new();
                for (key, record) in records {
                    if page.len() == count || key.tenant().is_some_and(|owner| owner != tenant) {
                        break;
                    }
                    if record.value.tenant() == tenant {
                        page.push((key.name(), any(record)));
                    }
                }
                page
            }
        }
        visit_kind(kind, Page(self, tenant, after, count)).unwrap_or_default()
    }

    /// Returns the records that differ from those of an earlier state, and `None` for each that is gone. As states share
    /// their equal parts, the cost depends on the changes and not on the size of the state.
    pub fn records_changed_since(&self, before: &Self) -> Vec<(RecordName, Option<Versioned<AnyRecord>>)> {
        struct Changed<'s>(&'s State, &'s State, Vec<(RecordName, Option<Versioned<AnyRecord>>)>);
        impl EachKind for Changed<'_> {
            fn visit<T: Record>(&mut self) {
                let Self(before, now, out) = self;
                out.extend(T::records(before).diff(T::records(now)).map(|item| match item {
                    DiffItem::Add(key, record) | DiffItem::Update { new: (key, record), .. } => {
                        (RecordName::of::<T>(key, record.value.tenant()), Some(any(record)))
                    }
                    DiffItem::Remove(key, record) => (RecordName::of::<T>(key, record.value.tenant()), None),
                }));
            }
        }
        let mut changed = Changed(before, self, Vec::new());
        each_kind(&mut changed);
        changed.2
    }
}
