//! Code generated from the list of kinds in `model/record.rs`: where each kind is stored, and visitors over all kinds.

use imbl::OrdMap;

use crate::apply::records::Kind;
use crate::model::AnyRecord;
use crate::row::{RowKey, RowValue};
use crate::state::Versioned;

macro_rules! kinds {
    (
        tables { $($variant:ident($kind:ty: $key:ty) in $map:ident = $table:ident;)* }
        plain { $($(#[$doc:meta])* $new:ident($new_kind:ty) in $new_map:ident;)* }
    ) => {
        $(kinds!(@kind ($kind: $key) in $map = $table);)*
        $(kinds!(@kind ($new_kind: (TenantId, RecordId)) in plain.$new_map = PlainRecords);)*

        impl KindInfo {
            /// The declarations of all kinds, in list order.
            pub fn all() -> &'static [Self] {
                static ALL: &[KindInfo] = &[$(<$kind>::INFO,)* $(<$new_kind>::INFO,)*];
                ALL
            }
        }

        impl AnyRecord {
            /// The declaration of the record's kind.
            pub fn info(&self) -> &'static KindInfo {
                match self {
                    $(Self::$variant(_) => &<$kind>::INFO,)*
                    $(Self::$new(_) => &<$new_kind>::INFO,)*
                }
            }

            /// Calls `visitor` with the record.
            pub(in crate::apply) fn visit<V: RecordVisitor>(&self, visitor: V) -> V::Output {
                match self {
                    $(Self::$variant(record) => visitor.visit(record),)*
                    $(Self::$new(record) => visitor.visit(record),)*
                }
            }
        }

        /// Calls `visitor` with the kind of that name.
        pub(in crate::apply) fn visit_kind<V: KindVisitor>(name: &str, visitor: V) -> Option<V::Output> {
            $(if name == <$kind>::NAME { return Some(visitor.visit::<$kind>()); })*
            $(if name == <$new_kind>::NAME { return Some(visitor.visit::<$new_kind>()); })*
            None
        }

        /// Calls `visitor` with every kind, in list order.
        pub(in crate::apply) fn each_kind(visitor: &mut impl EachKind) {
            $(visitor.visit::<$kind>();)*
            $(visitor.visit::<$new_kind>();)*
        }

        impl State {
            /// Stores a record that was read from its row.
            pub(in crate::apply) fn restore(&mut self, Versioned { revision, value }: Versioned<AnyRecord>) {
                match value {
                    $(AnyRecord::$variant(value) => self.set(Versioned { revision, value }),)*
                    $(AnyRecord::$new(value) => self.set(Versioned { revision, value }),)*
                }
            }

            /// Returns the rows of all records in that table, in the order of their keys.
            pub(in crate::apply) fn record_rows(
                &self,
                table: Table,
            ) -> Box<dyn Iterator<Item = RowValue> + Send + '_> {
                match table {
                    $(Table::$table => Box::new(rows(&self.$map)),)*
                    Table::PlainRecords => Box::new(std::iter::empty()$(.chain(rows(&self.plain.$new_map)))*),
                    _ => Box::new(std::iter::empty()),
                }
            }
        }
    };
    (@kind ($kind:ty: $key:ty) in $($map:ident).+ = $table:ident) => {
        impl Stored for $kind {
            type Key = $key;
            const TABLE: Table = Table::$table;

            fn records(state: &State) -> &OrdMap<Self::Key, Versioned<Self>> {
                &state.$($map).+
            }

            fn records_mut(state: &mut State) -> &mut OrdMap<Self::Key, Versioned<Self>> {
                &mut state.$($map).+
            }
        }
    };
}

pub(in crate::apply) use kinds;

/// A visitor over a record of any kind.
pub(in crate::apply) trait RecordVisitor {
    type Output;

    fn visit<T: Kind>(self, record: &T) -> Self::Output;
}

/// A visitor that is called for every kind.
pub(in crate::apply) trait EachKind {
    fn visit<T: Kind>(&mut self);
}

/// A visitor over one kind.
pub(in crate::apply) trait KindVisitor {
    type Output;

    fn visit<T: Kind>(self) -> Self::Output;
}

pub(in crate::apply) fn rows<T>(
    map: &OrdMap<T::Key, Versioned<T>>,
) -> impl Iterator<Item = RowValue> + Send + '_
where
    T: Kind + Send + Sync,
    T::Key: Send + Sync,
{
    map.values().cloned().map(RowValue::from)
}

impl<T: Into<AnyRecord>> From<Versioned<T>> for RowValue {
    fn from(Versioned { revision, value }: Versioned<T>) -> Self {
        Self::Record(Box::new(Versioned { revision, value: value.into() }))
    }
}

impl AnyRecord {
    /// The feature level from which there are such records.
    pub fn since_level(&self) -> u32 {
        struct LevelVisitor;
        impl RecordVisitor for LevelVisitor {
            type Output = u32;

            fn visit<T: Kind>(self, record: &T) -> u32 {
                record.required_level()
            }
        }
        self.visit(LevelVisitor)
    }

    /// The feature level from which there are records of the kind with this name.
    pub fn first_level_of(kind: &str) -> Option<u32> {
        struct FirstLevelVisitor;
        impl KindVisitor for FirstLevelVisitor {
            type Output = u32;

            fn visit<T: Kind>(self) -> u32 {
                T::SINCE_LEVEL
            }
        }
        crate::apply::kinds::visit_kind(kind, FirstLevelVisitor)
    }

    /// The key of the record's row.
    pub fn row_key(&self) -> RowKey {
        struct RowKeyVisitor;
        impl RecordVisitor for RowKeyVisitor {
            type Output = RowKey;

            fn visit<T: Kind>(self, record: &T) -> RowKey {
                T::row_key(&record.key())
            }
        }
        self.visit(RowKeyVisitor)
    }
}
