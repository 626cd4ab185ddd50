//! The rules that each record kind defines. A new kind has its type in `model`, one line in `model/record.rs`, and an
//! implementation of [`Kind`] in its own file in `apply/kinds/`.

use std::fmt::Debug;

use imbl::OrdMap;

use crate::apply::audit::Report;
use crate::apply::authority::Required;
use crate::apply::change::Change;
use crate::apply::kinds::tenant::ensure_open;
use crate::apply::records::references::Refers;
use crate::apply::validate::{Check, at_most};
use crate::audit::EventKind;
use crate::ids::{ApiKeyId, TenantId};
use crate::limits;
use crate::lookup::{Lifetime, Lookup, records_of_tenant};
use crate::model::{AnyRecord, CallConditions, KindInfo, Permission, Quota, ResourceQuotas};
use crate::outcome::Rejection;
use crate::row::{RowKey, Table};
use crate::state::{State, Versioned};

/// The key of a record in its map, and of its row.
pub(in crate::apply) trait Key: Ord + Clone {
    /// The tenant that the key names. Its records can be deleted only while it is not closed.
    fn tenant(&self) -> Option<&TenantId>;

    /// Names the record among those of its kind and tenant.
    fn name(&self) -> String;

    /// Reads the key of a tenant's record from its name.
    fn parse(tenant: &TenantId, name: &str) -> Option<Self>;

    /// The id of the record in events.
    fn id(&self) -> String {
        self.name()
    }

    /// The id of the record in refusals.
    fn missing(&self) -> String {
        self.id()
    }

    /// Adds the key to that of its table.
    fn row(&self, table: RowKey) -> RowKey;

    /// Returns a superset of the tenant's records.
    fn of_tenant<'m, V>(
        map: &'m OrdMap<Self, Versioned<V>>,
        _tenant: &'m TenantId,
    ) -> Box<dyn Iterator<Item = (&'m Self, &'m Versioned<V>)> + 'm> {
        Box::new(map.iter())
    }
}

/// Where the records of a kind are stored. The table of kinds implements it for each.
pub(in crate::apply) trait Stored: Sized {
    type Key: Key;
    const TABLE: Table;

    fn records(state: &State) -> &OrdMap<Self::Key, Versioned<Self>>;
    fn records_mut(state: &mut State) -> &mut OrdMap<Self::Key, Versioned<Self>>;
}

/// The maximum number of records per tenant at a feature level, and their name in the error for exceeding it.
pub(in crate::apply) type CountBound = (fn(u32) -> usize, &'static str);

/// The rules of one record kind.
pub(in crate::apply) trait Kind:
    Stored + Refers + Into<AnyRecord> + Clone + PartialEq + Debug
{
    /// Its name, console wording and replay impact.
    const INFO: KindInfo;
    /// A shorthand, which no kind overrides.
    const NAME: &'static str = Self::INFO.name;
    /// Names the kind in refusals.
    const TITLE: &'static str = Self::NAME;
    /// Names the kind of resource in events.
    const RESOURCE: &'static str = Self::NAME;
    const PUT_EVENT: EventKind = EventKind::ConfigurationChange;
    const DELETE_EVENT: EventKind = EventKind::ConfigurationChange;
    /// The suffix of the action of a deletion event.
    const DELETE_VERB: &'static str = "delete";
    /// The permission to create, change and delete the records of a tenant.
    const PERMISSION: Permission;
    const BOUND: CountBound;
    /// The feature level from which a record must fit into a row.
    const SIZED_FROM_LEVEL: u32 = limits::FEATURE_LEVEL_RECORDS;
    /// The feature level from which there are such records.
    const SINCE_LEVEL: u32 = 0;
    /// Whether such records can grant or revoke administrator access.
    const GIVES_AUTHORITY: bool = false;
    /// The fields that take secrets, and so references to them.
    const SECRETS: super::SecretFields<Self> = None;

    /// Write options that are not part of the record.
    type Options: Default;

    fn key(&self) -> Self::Key;

    /// The feature level that this record needs, which is a later one than its kind's if it uses newer fields.
    fn since_level(&self) -> u32 {
        Self::SINCE_LEVEL
    }

    /// [`Kind::since_level`], raised by call conditions that were introduced at a later level.
    fn required_level(&self) -> u32 {
        let of_conditions = self.call_conditions().map(CallConditions::since_level);
        let of_conditions = of_conditions.filter(|level| *level > crate::limits::FEATURE_LEVEL_POLICY);
        self.since_level().max(of_conditions.unwrap_or(0))
    }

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

    /// The tenant that the record belongs to. Records for all tenants belong to `system`.
    fn tenant(&self) -> &TenantId;

    /// The bytes of all texts in the record, with what the encoding adds.
    fn size_bytes(&self) -> usize;

    /// Describes the record as JSON for events, without secrets. `level`: the feature level in force.
    fn describe(&self, level: u32) -> String;

    /// The fields that [`Kind::describe`] redacts, each with whether it differs from `old`.
    fn redacted_changes(&self, _old: &Self) -> Vec<(&'static str, bool)> {
        Vec::new()
    }

    /// The authority that is needed to create or change the record.
    fn needed_to_put(&self, _state: &State, _must: super::WriteMode) -> Required {
        Required::within(self.tenant(), Self::PERMISSION)
    }

    /// The least authority that is needed to create a record in `tenant`.
    fn needed_to_create(tenant: &TenantId) -> Required {
        Required::within(tenant, Self::PERMISSION)
    }

    fn needed_to_delete(tenant: &TenantId) -> Required {
        Required::within(tenant, Self::PERMISSION)
    }

    /// The authority to delete one record, for kinds in which it depends on the record.
    fn needed_to_delete_key(_state: &State, key: &Self::Key) -> Required {
        Self::needed_to_delete(key.tenant().unwrap_or(&TenantId::system()))
    }

    /// Checks what must hold before the stored record is looked at.
    fn check_place(&self, state: &State, _options: &Self::Options) -> Check {
        ensure_open(state, self.tenant())
    }

    /// Refuses records that are built in.
    fn check_key(_key: &Self::Key) -> Check {
        Ok(())
    }

    /// Checks the fields, what they refer to, and what may not change. `old` is the stored record.
    fn check(&self, state: &State, old: Option<&Self>, options: &Self::Options) -> Check;

    /// The number of records that count towards [`Kind::BOUND`].
    fn count(state: &State, tenant: &TenantId) -> usize {
        state.count_of::<Self>(tenant)
    }

    /// Checks that a tenant may have `count` records of the kind.
    fn check_bound(state: &State, count: usize) -> Check {
        let (max, what) = Self::BOUND;
        at_most(count, max(state.feature_level()), what)
    }

    /// The quota of the tenant that bounds the records as well, and its name in the refusal of one more.
    fn quota(_quotas: &ResourceQuotas) -> Option<(Quota, &'static str)> {
        None
    }

    /// Returns the record as it is stored: with the fields that stay, or that the mechanism sets.
    fn accept(
        &self,
        _change: &mut Change<'_>,
        _old: Option<&Self>,
        _options: &Self::Options,
    ) -> Result<Self, Rejection> {
        Ok(self.clone())
    }

    /// Applies the side effects of the stored change, and adds to its event.
    fn after_put(
        &self,
        _change: &mut Change<'_>,
        _old: Option<&Self>,
        _options: &Self::Options,
        report: Report,
    ) -> Result<Report, Rejection> {
        Ok(report)
    }

    /// Refuses to delete a record that is still in use.
    fn check_unused(&self, _state: &State) -> Check {
        Ok(())
    }

    /// Deletes what depends on the deleted record, and adds to the event.
    fn after_delete(&self, _change: &mut Change<'_>, report: Report) -> Report {
        report
    }

    /// How the record ends by itself, after which it is swept; `None` if it stays until it is deleted.
    fn lifetime(&self) -> Option<Lifetime> {
        None
    }

    /// Deletes what only the swept record needed.
    fn after_sweep(&self, _change: &mut Change<'_>) {}

    /// Announces a change to decisions that depend on such records.
    fn announce(change: &mut Change<'_>, tenant: &TenantId) {
        change.policy_changed(Some(tenant));
    }

    /// Updates the lookups that are derived from such records.
    fn index(_lookup: &mut Lookup, _old: Option<&Self>, _new: Option<&Self>) {}
}

macro_rules! text_keys {
    ($($id:ident)*) => {$(
        impl Key for (TenantId, crate::ids::$id) {
            fn tenant(&self) -> Option<&TenantId> {
                Some(&self.0)
            }

            fn name(&self) -> String {
                self.1.as_str().to_owned()
            }

            fn parse(tenant: &TenantId, name: &str) -> Option<Self> {
                Some((tenant.clone(), crate::ids::$id::new(name).ok()?))
            }

            fn row(&self, table: RowKey) -> RowKey {
                table.text(&self.0).text(&self.1)
            }

            fn of_tenant<'m, V>(
                map: &'m OrdMap<Self, Versioned<V>>,
                tenant: &'m TenantId,
            ) -> Box<dyn Iterator<Item = (&'m Self, &'m Versioned<V>)> + 'm> {
                Box::new(records_of_tenant(map, tenant))
            }
        }
    )*};
}

text_keys! {
    BudgetId DiscountId GrantId MeteringId PriceId PrincipalId RecordId RoleId RuleId UpstreamId WebhookId
}

impl Key for TenantId {
    fn tenant(&self) -> Option<&TenantId> {
        None
    }

    fn name(&self) -> String {
        self.as_str().to_owned()
    }

    fn parse(_tenant: &TenantId, name: &str) -> Option<Self> {
        Self::new(name).ok()
    }

    fn row(&self, table: RowKey) -> RowKey {
        table.text(self)
    }
}

impl Key for ApiKeyId {
    fn tenant(&self) -> Option<&TenantId> {
        None
    }

    fn name(&self) -> String {
        self.as_str().to_owned()
    }

    fn parse(_tenant: &TenantId, name: &str) -> Option<Self> {
        Self::new(name).ok()
    }

    fn row(&self, table: RowKey) -> RowKey {
        table.text(self)
    }
}
