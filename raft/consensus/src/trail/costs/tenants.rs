//! Remembers which tenants have records in the cost files that were read, so that the others skip those files.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher as _};

use only1mcp_domain::ids::{Digest, TenantId};

/// The cache is emptied at this size. A file counts as `FILE_WEIGHT` plus its tenants. Units: 8 bytes.
const WEIGHT_MAX: usize = 1 << 20;
const FILE_WEIGHT: usize = 12;

#[derive(Default)]
pub(super) struct TenantsOfFiles {
    files: BTreeMap<Digest, Box<[u64]>>,
    weight: usize,
}

fn fingerprint(tenant: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(tenant);
    hasher.finish()
}

impl TenantsOfFiles {
    pub fn insert(&mut self, file: Digest, tenants: &[&[u8]]) {
        if self.files.contains_key(&file) {
            return;
        }
        let weight = FILE_WEIGHT.saturating_add(tenants.len());
        if self.weight.saturating_add(weight) > WEIGHT_MAX {
            *self = Self::default();
        }
        self.weight = self.weight.saturating_add(weight);
        self.files.insert(file, tenants.iter().copied().map(fingerprint).collect());
    }

    /// Returns false only if the file is known to have no record of `tenant`.
    pub fn may_contain(&self, file: &Digest, tenant: &TenantId) -> bool {
        self.files.get(file).is_none_or(|known| known.contains(&fingerprint(tenant.as_str().as_bytes())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_files_rule_a_tenant_out_and_the_cache_is_bounded() {
        let [acme, globex] = ["acme", "globex"].map(|name| TenantId::new(name).unwrap());
        let (mut cache, file) = (TenantsOfFiles::default(), Digest([1; 32]));
        assert!(cache.may_contain(&file, &globex));
        cache.insert(file, &[b"acme"]);
        cache.insert(Digest([2; 32]), &vec![&b"x"[..]; WEIGHT_MAX - 2 * FILE_WEIGHT - 1]);
        assert!(cache.may_contain(&file, &acme) && !cache.may_contain(&file, &globex));
        cache.insert(Digest([3; 32]), &[]);
        assert!(cache.may_contain(&file, &globex), "the cache was emptied");
    }
}
