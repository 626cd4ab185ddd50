//! The dated versions of a price or discount.
//!
//! The version that was written last has the record's id. Each other one is a record `ID@revVERSION`.

use std::sync::Arc;

use sha3::{Digest as _, Sha3_256};

use crate::ids::{DiscountId, PriceId, TenantId};
use crate::price::{Discount, PriceEntry};
use crate::records::{Key as _, Record};
use crate::state::{State, Versioned};
use crate::time::TimestampMs;
use crate::{hex, limits};

const MARK: &str = "@rev";
/// Leaves room for the mark and any version.
const STEM_BYTES_MAX: usize = limits::NAME_BYTES_MAX - MARK.len() - 20;

/// When a price or discount applies, besides its start.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Validity {
    /// The end, exclusive.
    pub until: Option<TimestampMs>,
    /// Whether its author chose the start, which is otherwise the time of the write. `None` before release 36.
    pub is_dated: Option<bool>,
}

/// A price or a discount.
pub trait Dated: Record + 'static {
    fn id(&self) -> &str;
    fn version(&self) -> u64;
    fn valid_from(&self) -> TimestampMs;
    fn validity(&self) -> Validity;
    /// Names what it is for. A later record of the same series replaces it.
    fn series(&self) -> String;
    /// Returns a copy with another id and times; `None` if the id is invalid.
    fn with(&self, id: &str, valid_from: TimestampMs, validity: Validity) -> Option<Self>;
    /// Whether both differ at most in their ids, times and versions.
    fn has_terms_of(&self, other: &Self) -> bool;
    /// Whether it applies before `other`, whatever their times.
    fn outranks(&self, other: &Self) -> bool;

    /// The id that all its versions share, and that cost records state.
    fn shared_id(&self) -> &str {
        let split = self.id().rsplit_once(MARK).filter(|(_, version)| version.parse::<u64>().is_ok());
        split.map_or(self.id(), |(id, _)| id)
    }

    /// Whether a later write has taken its id.
    fn is_retained(&self) -> bool {
        self.shared_id().len() < self.id().len()
    }

    /// Returns it under the id that it has once it is retained.
    fn retained(&self, validity: Validity) -> Option<Self> {
        let id = format!("{}{MARK}{}", stem(self.id()), self.version());
        self.with(if self.is_retained() { self.id() } else { &id }, self.valid_from(), validity)
    }

    fn has_ended(&self, at: TimestampMs) -> bool {
        self.validity().until.is_some_and(|until| until <= at)
    }

    fn is_valid_at(&self, at: TimestampMs) -> bool {
        self.valid_from() <= at && !self.has_ended(at)
    }
}

macro_rules! dated {
    ($($kind:ty: $id:ty, $is_imported:expr);*) => {$(
        impl Dated for Arc<$kind> {
            fn id(&self) -> &str {
                self.id.as_str()
            }

            fn version(&self) -> u64 {
                self.version
            }

            fn valid_from(&self) -> TimestampMs {
                self.valid_from
            }

            fn validity(&self) -> Validity {
                self.validity
            }

            fn series(&self) -> String {
                self.series_name()
            }

            fn with(&self, id: &str, valid_from: TimestampMs, validity: Validity) -> Option<Self> {
                let mut copy = <$kind>::clone(self);
                (copy.id, copy.valid_from, copy.validity) = (<$id>::new(id).ok()?, valid_from, validity);
                Some(Arc::new(copy))
            }

            fn has_terms_of(&self, other: &Self) -> bool {
                self.terms() == other.terms()
            }

            fn outranks(&self, other: &Self) -> bool {
                let is_imported: fn(&$kind) -> bool = $is_imported;
                is_imported(other) && !is_imported(self)
            }
        }
    )*};
}

dated!(PriceEntry: PriceId, PriceEntry::is_imported; Discount: DiscountId, |_| false);

fn stem(id: &str) -> String {
    if id.len() <= STEM_BYTES_MAX { id.to_owned() } else { hex::encode(&Sha3_256::digest(id)) }
}

/// Returns the version that applies at `at`.
pub fn version_at<'a, T: Dated>(versions: impl Iterator<Item = &'a T>, at: TimestampMs) -> Option<&'a T> {
    versions.filter(|one| one.is_valid_at(at)).max_by_key(|one| (one.valid_from(), one.version()))
}

impl State {
    /// Returns the record with this id, if there is one, and then its retained versions.
    pub fn versions_of<'a, T: Dated>(
        &'a self,
        tenant: &TenantId,
        id: &str,
    ) -> impl Iterator<Item = &'a Versioned<T>> + use<'a, T> {
        let (records, tenant, stem) = (T::records(self), tenant.clone(), stem(id));
        let own = T::Key::parse(&tenant, id).and_then(|key| records.get(&key));
        let prefix = format!("{stem}{MARK}");
        let later = T::Key::parse(&tenant, &prefix).into_iter().flat_map(|first| records.range(first..));
        let near = later
            .map(|(_, record)| record)
            .take_while(move |one| *one.value.tenant() == tenant && one.value.id().starts_with(&prefix));
        own.into_iter().chain(near.filter(move |one| one.value.shared_id() == stem))
    }

    /// Returns the records of a tenant that are for the same subject as `record`, by their start.
    pub fn series_of<'a, T: Dated>(&'a self, record: &T) -> impl Iterator<Item = &'a T> + use<'a, T> {
        let series = (T::NAME.to_owned(), record.tenant().clone(), record.series());
        let keys = self
            .lookup
            .lifetimes
            .valid_from(&series, TimestampMs(0))
            .filter_map(|(_, id)| T::Key::parse(&series.1, id));
        keys.filter_map(|key| Some(&T::records(self).get(&key)?.value)).collect::<Vec<_>>().into_iter()
    }

    /// Whether the record is a retained version that will not apply again.
    pub fn is_past<T: Dated>(&self, record: &T) -> bool {
        let (now, from) = (self.log_time, record.valid_from());
        let replaces = |later: &T| {
            from < later.valid_from() && later.valid_from() <= now && later.validity().until.is_none()
        };
        let mut versions =
            record.is_retained().then(|| self.versions_of(record.tenant(), record.shared_id()));
        versions.as_mut().is_some_and(|all| record.has_ended(now) || all.any(|one| replaces(&one.value)))
    }

    /// Returns a tenant's prices without their past versions.
    pub fn current_prices<'a>(&'a self, tenant: &'a TenantId) -> impl Iterator<Item = &'a Arc<PriceEntry>> {
        crate::lookup::of_tenant(&self.prices, tenant).filter(|price| !self.is_past(*price))
    }

    /// Returns the price that a quote or a cost record of `tenant` names.
    pub fn price_version(
        &self,
        tenant: &TenantId,
        id: &PriceId,
        version: u64,
    ) -> Option<&Versioned<Arc<PriceEntry>>> {
        let is_it = |price: &&Versioned<Arc<PriceEntry>>| price.value.version == version;
        let owners = [tenant.clone(), TenantId::system()];
        let newest =
            owners.iter().filter_map(|owner| self.prices.get(&(owner.clone(), id.clone()))).find(is_it);
        let has_history = self.feature_level() >= limits::RELEASE_36;
        let older = || owners.iter().flat_map(|owner| self.versions_of(owner, id.as_str())).find(is_it);
        newest.or_else(|| has_history.then(older).flatten())
    }
}
