//! The keys of records.

use imbl::OrdMap;

use crate::ids::{ApiKeyId, TenantId};
use crate::lookup::records_of_tenant;
use crate::model::RecordName;
use crate::price::Currency;
use crate::records::Record;
use crate::row::RowKey;
use crate::state::Versioned;
use crate::time::TimestampMs;

/// The key of a record in its map, and of its row.
pub trait Key: Ord + Clone {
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

impl Key for (Currency, TimestampMs) {
    fn tenant(&self) -> Option<&TenantId> {
        None
    }

    fn name(&self) -> String {
        format!("{}/{}", self.0, self.1.0)
    }

    fn parse(_tenant: &TenantId, name: &str) -> Option<Self> {
        let (currency, valid_from) = name.split_once('/')?;
        Some((Currency::parse(currency).ok()?, TimestampMs(valid_from.parse().ok()?)))
    }

    fn id(&self) -> String {
        self.0.to_string()
    }

    fn missing(&self) -> String {
        format!("{} from {}", self.0, self.1.0)
    }

    fn row(&self, table: RowKey) -> RowKey {
        table.text(self.0.to_string()).number(self.1.0)
    }
}

impl RecordName {
    pub fn of<T: Record>(key: &T::Key, tenant: &TenantId) -> Self {
        Self { kind: T::NAME.to_owned(), tenant: tenant.clone(), name: key.name() }
    }
}
