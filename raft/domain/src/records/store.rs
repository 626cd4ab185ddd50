//! Writes records to the state. All writes go through here, because each must also update the derived lookups.

use imbl::OrdMap;

use crate::ids::TenantId;
use crate::model::RecordName;
use crate::records::Record;
use crate::state::{State, Versioned};

/// What a stored record takes beside its texts: its numbers, times and field names. It counts towards the tenant's
/// quota.
const OVERHEAD_BYTES: usize = 128;

impl State {
    pub fn set<T: Record>(&mut self, record: Versioned<T>) {
        let new = record.value.clone();
        let old = T::records_mut(self).insert(new.key(), record);
        self.update_lookups(old.as_ref().map(|old| &old.value), Some(&new));
    }

    pub fn unset<T: Record>(&mut self, key: &T::Key) {
        if let Some(old) = T::records_mut(self).remove(key) {
            self.update_lookups(Some(&old.value), None);
        }
    }

    fn update_lookups<T: Record>(&mut self, old: Option<&T>, new: Option<&T>) {
        let Some(tenant) = new.or(old).map(|record| record.tenant().clone()) else { return };
        let bytes = |record: Option<&T>| {
            let size = record.map_or(0, |record| record.size_bytes().saturating_add(OVERHEAD_BYTES));
            u64::try_from(size).unwrap_or(u64::MAX)
        };
        let stored = self.storage_bytes(&tenant).saturating_sub(bytes(old)).saturating_add(bytes(new));
        set_or_forget(&mut self.lookup.bytes_in, tenant.clone(), stored);
        let number = |record: Option<&T>| u64::from(record.is_some());
        let count = u64::try_from(self.count_of::<T>(&tenant)).unwrap_or(u64::MAX);
        let count = count.saturating_sub(number(old)).saturating_add(number(new));
        for (record, adds) in [(old, false), (new, true)] {
            if record.and_then(T::call_conditions).is_some_and(|conditions| conditions.asks_for_hints()) {
                crate::lookup::count(&mut self.lookup.hinted_in, &tenant, adds);
            }
        }
        set_or_forget(&mut self.lookup.records_in, (T::NAME, tenant), count);
        let (old_lifetime, new_lifetime) = (old.and_then(T::lifetime), new.and_then(T::lifetime));
        if old_lifetime != new_lifetime {
            for (record, lifetime, is_stored) in [(old, old_lifetime, false), (new, new_lifetime, true)] {
                let Some((record, lifetime)) = record.zip(lifetime) else { continue };
                let name = RecordName::of::<T>(&record.key(), record.tenant());
                self.lookup.lifetimes.update(name, lifetime, is_stored);
            }
        }
        super::references::index(&mut self.lookup, old, new);
        T::index(&mut self.lookup, old, new);
    }

    /// The number of a tenant's records of this kind.
    pub fn count_of<T: Record>(&self, tenant: &TenantId) -> usize {
        let count = self.lookup.records_in.get(&(T::NAME, tenant.clone())).copied();
        usize::try_from(count.unwrap_or(0)).unwrap_or(usize::MAX)
    }

    /// Returns the bytes that the records of `tenant` take.
    pub fn storage_bytes(&self, tenant: &TenantId) -> u64 {
        self.lookup.bytes_in.get(tenant).copied().unwrap_or(0)
    }
}

/// Sets a number. A zero has no entry, so that equal records make equal lookups.
fn set_or_forget<K: Ord + Clone>(numbers: &mut OrdMap<K, u64>, key: K, number: u64) {
    if number == 0 {
        numbers.remove(&key);
    } else {
        numbers.insert(key, number);
    }
}
