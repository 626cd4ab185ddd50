//! What the state needs to know about each record kind.

use std::fmt::Debug;

use imbl::OrdMap;

use crate::ids::TenantId;
use crate::lookup::{Lifetime, Lookup};
use crate::model::{AnyRecord, CallConditions, KindInfo};
use crate::records::{Key, Reference};
use crate::row::{RowKey, Table};
use crate::state::{State, Versioned};

/// The maximum number of records per tenant at a feature level, and their name in the error for exceeding it.
pub type CountBound = (fn(u32) -> usize, &'static str);

/// Identifies a record. The table of kinds implements it for each plain kind.
pub trait Keyed {
    type Key: Key;

    fn key(&self) -> Self::Key;

    /// The tenant that the record belongs to. Records for all tenants belong to `system`.
    fn tenant(&self) -> &TenantId;
}

/// Where the records of a kind are stored. The table of kinds implements it for each.
pub trait Stored: Keyed + Sized {
    const TABLE: Table;

    fn records(state: &State) -> &OrdMap<Self::Key, Versioned<Self>>;
    fn records_mut(state: &mut State) -> &mut OrdMap<Self::Key, Versioned<Self>>;
}

/// How the records of one kind are named, bounded and indexed. Their rules are the trait `Kind` of `only1mcp-apply`.
pub trait Record: Stored + Into<AnyRecord> + Clone + PartialEq + Debug {
    /// Its name, console wording and replay impact.
    const INFO: KindInfo;
    /// A shorthand, which no kind overrides.
    const NAME: &'static str = Self::INFO.name;
    const BOUND: CountBound;

    /// Its conditions on calls, which the mechanism checks and counts.
    fn call_conditions(&self) -> Option<&CallConditions> {
        None
    }

    /// The key of the row of the record with that key.
    fn row_key(key: &Self::Key) -> RowKey {
        let table = RowKey::of(Self::TABLE);
        // Kinds without a table of their own are distinguished by their names.
        key.row(if Self::TABLE == Table::PlainRecords { table.text(Self::NAME) } else { table })
    }

    /// The bytes of all texts in the record, with what the encoding adds.
    fn size_bytes(&self) -> usize;

    /// The number of records that count towards [`Record::BOUND`].
    fn count(state: &State, tenant: &TenantId) -> usize {
        state.count_of::<Self>(tenant)
    }

    /// How the record ends by itself, after which it is swept; `None` if it stays until it is deleted.
    fn lifetime(&self) -> Option<Lifetime> {
        None
    }

    /// The principals and roles that it affects or observes, and whose deletion it outlasts. `apply` hashes what follows
    /// from them, so they cannot be derived from the `+ref` markers. `proto/files/tests/it/references.rs` compares both.
    fn references(&self) -> Vec<Reference> {
        Vec::new()
    }

    /// Updates the lookups that are derived from such records.
    fn index(_lookup: &mut Lookup, _old: Option<&Self>, _new: Option<&Self>) {}
}
