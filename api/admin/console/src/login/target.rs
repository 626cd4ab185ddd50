//! What a login is for: a tenant, and the page that the person wanted.

use only1mcp_domain::ids::TenantId;
use url::{Position, Url};

use crate::dispatch::ROOT;
use crate::params::{Params, with_query};

/// A longer page loses its query, because it passes through the URLs and cookies of the login.
const PAGE_BYTES_MAX: usize = 2_000;
/// Longer than any tenant's id.
const TENANT_CHARS_MAX: usize = 128;

#[derive(Clone, Default)]
pub(super) struct Target {
    /// As it was typed, so it may name no tenant.
    pub(super) tenant: String,
    /// A path below a tenant of this console, with its query; or empty.
    pub(super) page: String,
}

impl Target {
    pub(super) fn new(tenant: &str, page: &str) -> Self {
        let tenant = tenant.chars().take(TENANT_CHARS_MAX).flat_map(char::to_lowercase).collect();
        Self { tenant, page: local_page(page).unwrap_or_default() }
    }

    pub(super) fn of(params: &Params) -> Self {
        Self::new(params.get("tenant"), params.get("return"))
    }

    /// Returns the path of a step of the login, which carries this target on.
    pub(super) fn url(&self, step: &str, more: &[(&str, &str)]) -> String {
        let own = [("tenant", self.tenant.as_str()), ("return", self.page.as_str())];
        with_query(&format!("{ROOT}/-/{step}"), own.into_iter().chain(more.iter().copied()))
    }

    /// Returns where a member of `tenant` goes after the login. Only operators can open other tenants' pages.
    pub(super) fn destination(&self, tenant: &str) -> String {
        let may_open = tenant_of(&self.page) == Some(tenant) || tenant == TenantId::system().as_str();
        if may_open && !self.page.is_empty() { self.page.clone() } else { format!("{ROOT}/{tenant}/") }
    }
}

fn tenant_of(path: &str) -> Option<&str> {
    let tenant = path.strip_prefix(ROOT)?.strip_prefix('/')?.split(['/', '?']).next()?;
    TenantId::new(tenant).is_ok().then_some(tenant)
}

/// Resolves `page` as a browser would. Returns `None` unless it stays on this site and below a tenant.
fn local_page(page: &str) -> Option<String> {
    let base = Url::parse("http://console.invalid/").ok()?;
    let url = base.join(page).ok().filter(|url| url.origin() == base.origin())?;
    tenant_of(url.path())?;
    let forms = [&url[Position::BeforePath..Position::AfterQuery], url.path()];
    forms.into_iter().find(|form| form.len() <= PAGE_BYTES_MAX).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_leads_only_to_a_page_of_this_console() {
        for page in [
            "https://other.example/console/acme/",
            "//other.example/console/acme/",
            "/\\other.example/console/acme/",
            "/\t/other.example/console/acme/",
            "/console/acme/../../t/acme/authorize",
            "/console/acme/%2e%2e/%2E%2E/mcp",
            "/console/-/logout",
            "/consoleacme/",
            "javascript:alert(1)",
            "",
        ] {
            assert_eq!(Target::new("acme", page).destination("system"), "/console/system/", "{page}");
        }
        let target = Target::new("acme", "/console/acme/audit?item=a b\r\n");
        assert_eq!(target.destination("acme"), "/console/acme/audit?item=a%20b");
        assert_eq!(target.destination("system"), target.page);
        assert_eq!(target.destination("globex"), "/console/globex/");
    }

    #[test]
    fn a_long_page_loses_its_query() {
        let page = |bytes: usize| format!("{:x<bytes$}", "/console/acme/sql?q=");
        assert_eq!(Target::new("", &page(PAGE_BYTES_MAX)).page, page(PAGE_BYTES_MAX));
        assert_eq!(Target::new("", &page(PAGE_BYTES_MAX + 1)).page, "/console/acme/sql");
    }
}
