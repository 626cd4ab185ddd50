//! Caches the lists and instructions that an upstream returned while it knew only a client's capabilities. They are shared
//! within a tenant among sessions with the same capabilities, and among all sessions without any. INVARIANT: P7

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use only1mcp_domain::ids::{Digest, TenantId};
use only1mcp_mcp_protocol::{ListKind, Listed};
use parking_lot::Mutex;
use tokio::time::Instant;

/// Beyond this number, the audiences without a connection are dropped.
const AUDIENCES_MAX: usize = 64;

/// Identifies the sessions that may share cached metadata.
#[derive(Clone, Copy)]
pub struct Audience<'a> {
    pub tenant: &'a TenantId,
    /// The digest of the client's protocol era and stated capabilities. `None` for an older client without any.
    pub capabilities: Option<Digest>,
}

#[derive(Default)]
pub struct Audiences {
    /// The upstream knows who asks, so nothing is kept for others.
    is_personal: bool,
    pub everybody: Arc<MetadataCache>,
    others: Mutex<BTreeMap<(TenantId, Digest), Arc<MetadataCache>>>,
}

impl Audiences {
    pub(crate) fn new(is_personal: bool) -> Self {
        Self { is_personal, ..Self::default() }
    }

    /// Returns what is known for the connections that `owner` has of its own.
    pub fn of(&self, owner: Option<Audience<'_>>) -> Arc<MetadataCache> {
        if self.is_personal {
            return Arc::default();
        }
        let Some(Audience { tenant, capabilities: Some(capabilities) }) = owner else {
            return self.everybody.clone();
        };
        let key = (tenant.clone(), capabilities);
        let mut others = self.others.lock();
        if others.len() >= AUDIENCES_MAX && !others.contains_key(&key) {
            // A listing connection fills its cache only once, for all later sessions.
            others.retain(|_, cache| Arc::strong_count(cache) > 1);
        }
        let new =
            || Arc::new(MetadataCache { cached: Mutex::default(), fallback: Some(self.everybody.clone()) });
        others.entry(key).or_insert_with(new).clone()
    }
}

#[derive(Default)]
pub struct MetadataCache {
    cached: Mutex<CachedMetadata>,
    fallback: Option<Arc<Self>>,
}

#[derive(Default)]
struct CachedMetadata {
    lists: BTreeMap<ListKind, Arc<Listed>>,
    /// The lists whose last request timed out.
    late: BTreeSet<ListKind>,
    /// Empty if it has none.
    instructions: Option<Arc<str>>,
    first_needed: Option<Instant>,
    asks_client: bool,
}

impl MetadataCache {
    pub fn list(&self, kind: ListKind) -> Option<Arc<Listed>> {
        self.cached.lock().lists.get(&kind).cloned().or_else(|| self.fallback.as_ref()?.list(kind))
    }

    /// Whether [`Self::list`] is that of a client with the same capabilities.
    pub fn has_own_list(&self, kind: ListKind) -> bool {
        self.cached.lock().lists.contains_key(&kind)
    }

    pub(crate) fn set_list(&self, kind: ListKind, list: Arc<Listed>) {
        self.cached.lock().lists.insert(kind, list);
    }

    pub fn is_late(&self, kind: ListKind) -> bool {
        self.cached.lock().late.contains(&kind)
    }

    pub fn set_late(&self, kind: ListKind, is_late: bool) {
        let late = &mut self.cached.lock().late;
        if is_late {
            late.insert(kind)
        } else {
            late.remove(&kind)
        };
    }

    /// Whether the upstream sends requests to such a client before any call. Its lists may depend on the answers.
    pub fn asks_client(&self) -> bool {
        self.cached.lock().asks_client
    }

    pub fn set_asks_client(&self) {
        self.cached.lock().asks_client = true;
    }

    pub fn instructions(&self) -> Option<Arc<str>> {
        self.cached.lock().instructions.clone().or_else(|| self.fallback.as_ref()?.instructions())
    }

    /// Returns when this was first called.
    pub fn needed_since(&self) -> Instant {
        *self.cached.lock().first_needed.get_or_insert_with(Instant::now)
    }

    pub(crate) fn set_instructions(&self, text: &str) {
        self.cached.lock().instructions = Some(text.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_audiences_without_a_connection_are_dropped_beyond_audiences_max() {
        let (audiences, tenant) = (Audiences::default(), TenantId::new("acme").unwrap());
        let of = |number: usize| {
            let capabilities = Some(only1mcp_domain::hash::Sha3::digest(number.to_be_bytes()));
            audiences.of(Some(Audience { tenant: &tenant, capabilities }))
        };
        let _connected = of(0);
        (0..AUDIENCES_MAX).for_each(|number| of(number).set_asks_client());
        assert!(of(1).asks_client());
        of(AUDIENCES_MAX);
        assert!(of(0).asks_client() && !of(1).asks_client());
    }
}
