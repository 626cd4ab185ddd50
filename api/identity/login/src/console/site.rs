//! Where the login pages find the console.

use crate::browser::BrowserFlow;
use crate::site::Site;

/// The place of a node's console.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ConsoleSite {
    /// Whether it shares the port of the login pages, so that everyone who reaches these reaches it.
    pub is_on_http_port: bool,
    /// `console.url`; `None` if the console is off.
    pub origin: Option<String>,
}

impl BrowserFlow {
    /// Returns the URL of a page in the tenant's console, if one is known.
    pub(crate) fn console_url(&self, site: &Site, host: &str, page: &str) -> Option<String> {
        let console = self.console.get()?;
        let is_own_domain =
            site.tenant.custom_domain.as_deref().is_some_and(|own| own.eq_ignore_ascii_case(host));
        let origin = match console.origin.as_deref() {
            origin if console.is_on_http_port && (is_own_domain || origin.is_none()) => "",
            origin => origin?,
        };
        Some(format!("{origin}/console/{}/{page}", site.tenant.id))
    }

    pub(crate) fn has_public_console(&self) -> bool {
        self.console.get().is_some_and(|console| console.is_on_http_port)
    }
}
