//! Runs generic code for a record of any kind, for a kind that is named at run time, or for every kind.

use std::sync::Arc;

use crate::model::*;
use crate::price::{Discount, ExchangeRate, Metering, PriceEntry};
use crate::records::Record;

/// Defines the visitors of kinds that implement the trait `$bound`. Pass it to [`for_all_kinds`](crate::for_all_kinds).
#[macro_export]
macro_rules! kind_visitors {
    (
        $bound:ident
        tables { $($variant:ident($kind:ty) in $map:ident = $table:ident;)* }
        plain { $($(#[$doc:meta])* $new:ident($new_kind:ty) in $new_map:ident;)* }
    ) => {
        /// A visitor over a record of any kind.
        pub(crate) trait RecordVisitor {
            type Output;

            fn visit<T: $bound>(self, record: &T) -> Self::Output;
        }

        /// A visitor over one kind.
        pub(crate) trait KindVisitor {
            type Output;

            fn visit<T: $bound>(self) -> Self::Output;
        }

        /// A visitor that is called for every kind.
        pub(crate) trait EachKind {
            fn visit<T: $bound>(&mut self);
        }

        /// Calls `visitor` with the record.
        pub(crate) fn visit_record<V: RecordVisitor>(record: &AnyRecord, visitor: V) -> V::Output {
            match record {
                $(AnyRecord::$variant(record) => visitor.visit(record),)*
                $(AnyRecord::$new(record) => visitor.visit(record),)*
            }
        }

        /// Calls `visitor` with the kind of that name.
        pub(crate) fn visit_kind<V: KindVisitor>(name: &str, visitor: V) -> Option<V::Output> {
            $(if name == <$kind>::NAME { return Some(visitor.visit::<$kind>()); })*
            $(if name == <$new_kind>::NAME { return Some(visitor.visit::<$new_kind>()); })*
            None
        }

        /// Calls `visitor` with every kind, in list order.
        pub(crate) fn each_kind(visitor: &mut impl EachKind) {
            $(visitor.visit::<$kind>();)*
            $(visitor.visit::<$new_kind>();)*
        }
    };
}

crate::for_all_kinds!(kind_visitors, Record);
