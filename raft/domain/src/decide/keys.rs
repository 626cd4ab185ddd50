//! The API keys, found by a hash of their ids: the state's map compares a dozen texts that lie all over the memory.

use std::hash::{BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use imbl::shared_ptr::DefaultSharedPtr;
use imbl::{GenericHashMap, OrdMap};

use crate::decide::changes::sides;
use crate::decide::index::hash;
use crate::ids::ApiKeyId;
use crate::model::ApiKey;
use crate::state::{State, Versioned};

#[derive(Clone, Debug, Default)]
pub(super) struct Keys {
    /// The state's own map, shared.
    records: OrdMap<ApiKeyId, Versioned<ApiKey>>,
    /// Of keys with equal hashes at most one is here.
    by_hash: GenericHashMap<u64, Arc<ApiKey>, BuildHasherDefault<DefaultHasher>, DefaultSharedPtr>,
}

impl Keys {
    /// Returns the keys of `state`, at a cost that depends on how many differ from these.
    pub(super) fn following(&self, state: &State) -> Self {
        let mut by_hash = self.by_hash.clone();
        for (id, _, new) in self.records.diff(&state.api_keys).map(sides) {
            match new {
                Some(key) => by_hash.insert(hash(id.as_str()), Arc::new(key.value.clone())),
                None => by_hash.remove(&hash(id.as_str())),
            };
        }
        Self { records: state.api_keys.clone(), by_hash }
    }

    pub(super) fn get(&self, id: &ApiKeyId) -> Option<&ApiKey> {
        let near = self.by_hash.get(&hash(id.as_str())).map(|key| &**key).filter(|key| key.id == *id);
        near.or_else(|| self.records.get(id).map(|record| &record.value))
    }
}
