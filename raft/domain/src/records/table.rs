//! Code generated from the list of kinds in `model/record.rs`: where each kind is stored.

use std::sync::Arc;

use imbl::OrdMap;

use crate::ids::*;
use crate::model::*;
use crate::price::{Discount, ExchangeRate, Metering, PriceEntry};
use crate::records::{Keyed, Record, Stored};
use crate::row::{RowValue, Table};
use crate::state::{State, Versioned};

/// Implements [`Keyed`] for kinds with the fields `tenant` and `id`.
macro_rules! keyed {
    ($($kind:ty: $id:ty),*) => {$(
        impl Keyed for $kind {
            type Key = (TenantId, $id);

            fn key(&self) -> Self::Key {
                (self.tenant.clone(), self.id.clone())
            }

            fn tenant(&self) -> &TenantId {
                &self.tenant
            }
        }
    )*};
}

macro_rules! kinds {
    (
        tables { $($variant:ident($kind:ty) in $map:ident = $table:ident;)* }
        plain { $($(#[$doc:meta])* $new:ident($new_kind:ty) in $new_map:ident;)* }
    ) => {
        $(kinds!(@kind ($kind) in $map = $table);)*
        $(kinds!(@kind ($new_kind) in plain.$new_map = PlainRecords);)*

        keyed!($($new_kind: RecordId),*);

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
        }

        impl State {
            /// Stores a record that was read from its row.
            pub(crate) fn restore(&mut self, Versioned { revision, value }: Versioned<AnyRecord>) {
                match value {
                    $(AnyRecord::$variant(value) => self.set(Versioned { revision, value }),)*
                    $(AnyRecord::$new(value) => self.set(Versioned { revision, value }),)*
                }
            }

            /// Returns the rows of all records in that table, in the order of their keys.
            pub(crate) fn record_rows(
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
    (@kind ($kind:ty) in $($map:ident).+ = $table:ident) => {
        impl Stored for $kind {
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

crate::for_all_kinds!(kinds);

keyed! {
    Principal: PrincipalId, Role: RoleId, Grant: GrantId, ToolRestriction: RuleId, DenyRule: RuleId, Upstream: UpstreamId,
    Budget: BudgetId, Arc<PriceEntry>: PriceId, Arc<Metering>: MeteringId, Arc<Discount>: DiscountId, Webhook: WebhookId
}

fn rows<T>(map: &OrdMap<T::Key, Versioned<T>>) -> impl Iterator<Item = RowValue> + Send + '_
where
    T: Record + Send + Sync,
    T::Key: Send + Sync,
{
    map.values().cloned().map(RowValue::from)
}

impl<T: Into<AnyRecord>> From<Versioned<T>> for RowValue {
    fn from(Versioned { revision, value }: Versioned<T>) -> Self {
        Self::Record(Box::new(Versioned { revision, value: value.into() }))
    }
}
