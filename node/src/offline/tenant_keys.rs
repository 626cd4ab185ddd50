//! Checks that a restored node can unwrap the keys of its region's tenants.

use only1mcp_domain::State;
use only1mcp_keys::{KeyError, TenantKeys};

use crate::config::NodeConfig;
use crate::print;

/// The tenants whose keys were not unwrapped.
#[derive(Default)]
pub(super) struct Unopened {
    /// The configured provider refuses the key.
    pub refused: Vec<String>,
    /// This host has no provider, or cannot reach it.
    pub unchecked: Vec<String>,
    pub in_other_regions: Vec<String>,
}

impl Unopened {
    fn add(&mut self, tenant: String, error: &KeyError, has_provider: bool) {
        if has_provider && matches!(error, KeyError::Refused { .. } | KeyError::Wrong { .. }) {
            self.refused.push(tenant);
        } else {
            self.unchecked.push(tenant);
        }
    }
}

/// Only warns, because the other tenants are worth restoring, and the key can be supplied later.
pub(super) async fn warn_of_locked(config: &NodeConfig, state: &State) -> Unopened {
    let mut unopened = Unopened::default();
    let tenants = Vec::from_iter(state.tenants.values().map(|tenant| &tenant.value));
    let mut source = None;
    for tenant in tenants {
        let Some(key) = tenant.key.as_ref() else { continue };
        if tenant.data_region != config.region {
            unopened.in_other_regions.push(tenant.id.to_string());
            continue;
        }
        let keys = match source.take() {
            Some(keys) => keys,
            None => TenantKeys::of(&config.keys).await,
        };
        let problem = match &keys {
            Ok(keys) => keys.open(&tenant.id, key).await.err(),
            Err(error) => Some(error.clone()),
        };
        if let Ok(keys) = &keys
            && keys.needs_previous(&tenant.id, key).await
        {
            print::progress(format!(
                "warning: only keys.previous opens the key of tenant {} (PREVIOUS_KEYS_IN_USE)",
                tenant.id
            ));
        }
        let has_provider = keys.as_ref().is_ok_and(TenantKeys::is_configured);
        source = Some(keys);
        if let Some(error) = problem {
            unopened.add(tenant.id.to_string(), &error, has_provider);
            print::progress(format!(
                "warning: tenant {} is unusable until `keys` or `keys.previous` provides the key {}: {error} \
                 (TENANT_KEY_LOCKED)",
                tenant.id, key.by
            ));
        }
    }
    unopened
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_configured_provider_can_refuse() {
        let refusal = KeyError::Refused { provider: "Vault", detail: String::new() };
        let no_file = KeyError::File { path: String::new(), detail: String::new() };
        let mut unopened = Unopened::default();
        unopened.add("retired".to_owned(), &refusal, true);
        unopened.add("no-provider".to_owned(), &refusal, false);
        unopened.add("no-file".to_owned(), &no_file, true);
        assert_eq!(unopened.refused, ["retired"]);
        assert_eq!(unopened.unchecked, ["no-provider", "no-file"]);
    }
}
