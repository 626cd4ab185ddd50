//! Where people reach a tenant.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::ids::{BudgetId, TenantId};
use crate::ledger::{AccountKey, LimitId};
use crate::limits::FEATURE_LEVEL_DEFAULTS;
use crate::model::Dimension;
use crate::state::State;

/// Returns the page that asks for more of a budget, relative to the tenant's `approvals/`.
pub fn increase_path(budget: &BudgetId, subject: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_');
    let [budget, subject] =
        [budget.as_str(), subject].map(|text| utf8_percent_encode(text, ESCAPED).to_string());
    format!("new?budget={budget}{}{subject}", if subject.is_empty() { "" } else { "&subject=" })
}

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

    /// Returns the URL at which people ask for more of an account; `None` unless it is a budget's.
    pub fn increase_page(&self, AccountKey { tenant, limit, subject, .. }: &AccountKey) -> Option<String> {
        let LimitId::Budget(id) = limit else { return None };
        let budget = self.budgets.get(&(tenant.clone(), id.clone()));
        let budget = budget.filter(|_| self.feature_level() >= FEATURE_LEVEL_DEFAULTS)?;
        let path =
            increase_path(id, if budget.value.per == Some(Dimension::Principal) { "" } else { subject });
        Some(format!("{}/t/{tenant}/approvals/{path}", self.public_address(tenant).unwrap_or_default()))
    }

    /// Returns the URL of the tenant's page for developers; only its path if no address is configured.
    pub fn start_page(&self, tenant: &TenantId) -> String {
        format!("{}/t/{tenant}/start", self.public_address(tenant).unwrap_or_default())
    }
}
