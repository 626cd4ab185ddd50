//! Checks that a restored node can unwrap the keys of its region's tenants.

use only1mcp_domain::State;
use only1mcp_keys::TenantKeys;

use crate::config::NodeConfig;
use crate::print;

/// Only warns, because the other tenants are worth restoring, and the key can be supplied later.
pub(super) async fn warn_of_locked(config: &NodeConfig, state: &State) {
    let tenants = Vec::from_iter(state.tenants.values().map(|tenant| &tenant.value));
    let mut source = None;
    for tenant in tenants {
        let Some(key) = tenant.key.as_ref().filter(|_| tenant.data_region == config.region) else { continue };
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
        source = Some(keys);
        if let Some(error) = problem {
            print::progress(format!(
                "warning: tenant {} is unusable until `keys` or `keys.previous` provides the key {}: {error} \
                 (TENANT_KEY_LOCKED)",
                tenant.id, key.by
            ));
        }
    }
}
