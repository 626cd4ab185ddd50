//! Assigns each tenant a part of a secret manager that no other tenant, present or future, can reach.

use std::collections::BTreeMap;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::secret_reference::Reference;

const TENANT: &str = "{tenant}";

pub(crate) struct Prefixes<'c> {
    pub(crate) pattern: Option<&'c str>,
    pub(crate) tenants: &'c BTreeMap<String, String>,
}

/// Returns the part of `path` below the directory `prefix`.
pub(crate) fn below<'p>(prefix: &str, path: &'p str) -> Option<&'p str> {
    path.strip_prefix(prefix.trim_end_matches('/'))?.strip_prefix('/')
}

fn segments(prefix: &str) -> impl Iterator<Item = &str> {
    prefix.trim_end_matches('/').split('/')
}

impl Prefixes<'_> {
    pub(crate) fn of(&self, tenant: &str) -> Option<String> {
        let prefix = self.tenants.get(tenant).map(String::as_str).or(self.pattern)?;
        Some(prefix.trim_end_matches('/').replace(TENANT, tenant))
    }

    pub(crate) fn check(&self) -> Result<(), String> {
        match self.pattern {
            None if self.tenants.is_empty() => {
                return Err("give `prefix` or `tenants`, which say what each tenant may reference".to_owned());
            }
            Some(pattern) => {
                let others: Vec<_> = segments(pattern).filter(|one| !Reference::is_valid_path(one)).collect();
                if others != [TENANT] {
                    return Err(format!("`prefix` must be a path with {TENANT} as one of its segments"));
                }
            }
            None => {}
        }
        self.tenants.iter().try_for_each(|(tenant, prefix)| {
            self.check_tenant(tenant, prefix).map_err(|problem| format!("`tenants.{tenant}` {problem}"))
        })
    }

    fn check_tenant(&self, tenant: &str, prefix: &str) -> Result<(), String> {
        if TenantId::new(tenant).is_err() || !segments(prefix).all(Reference::is_valid_path) {
            return Err("must map a tenant's id to a path".to_owned());
        }
        let overlaps = |other: &str| {
            let mut pairs = segments(prefix).zip(segments(other));
            pairs.all(|(own, other)| own == other || (other == TENANT && own != tenant))
        };
        if self.pattern.is_some_and(overlaps) {
            return Err("overlaps what `prefix` gives to other tenants: choose a path outside it".to_owned());
        }
        let found = self.tenants.iter().find(|(other, prefix)| *other != tenant && overlaps(prefix));
        found.map_or(Ok(()), |(other, _)| {
            Err(format!("overlaps the prefix of {other}: choose separate paths"))
        })
    }
}
