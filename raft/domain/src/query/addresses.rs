//! Where people reach a tenant.

use crate::ids::TenantId;
use crate::state::State;

impl State {
    /// Returns the configured origin of the tenant's gateway. That of its login comes first, because a login works
    /// nowhere else.
    pub fn public_address(&self, tenant: &TenantId) -> Option<String> {
        let of_login = self.browser_providers(tenant).next().map(|provider| provider.address.clone());
        let of_catalog = || self.catalog(tenant).map(|one| one.address.clone()).filter(|one| !one.is_empty());
        let of_domain = || {
            let domain = self.tenants.get(tenant)?.value.custom_domain.as_ref()?;
            Some(format!("https://{domain}"))
        };
        of_login.or_else(of_catalog).or_else(of_domain)
    }

    /// Returns the URL of the tenant's page for developers; only its path if no address is configured.
    pub fn start_page(&self, tenant: &TenantId) -> String {
        format!("{}/t/{tenant}/start", self.public_address(tenant).unwrap_or_default())
    }
}
