//! The login page: the tenant's providers or a field for the organization, and a field for an API key.

use http::request::Parts;
use maud::{Markup, html};
use only1mcp_design::{Field, Standalone, THEME_COOKIE, Tone, callout, divider};
use only1mcp_domain::ids::TenantId;
use only1mcp_login::LoginOptions;

use super::target::Target;
use crate::context::cookie;
use crate::dispatch::{Console, ROOT};
use crate::layout;
use crate::origin::host;
use crate::session::CSRF_FIELD;

const TITLE: &str = "Log in to the console";

/// Why the login page is shown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Notice {
    Idle,
    Ended,
    LoggedOut,
    /// The cookies are deleted, but the cluster did not revoke the login.
    NotRevoked,
    /// The login page or the code was too old, or of another browser.
    Stale,
    OtherTenant,
}

impl Notice {
    const ALL: [Self; 6] =
        [Self::Idle, Self::Ended, Self::LoggedOut, Self::NotRevoked, Self::Stale, Self::OtherTenant];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Idle => "idle",
            Self::Ended => "ended",
            Self::LoggedOut => "logged-out",
            Self::NotRevoked => "not-revoked",
            Self::Stale => "stale",
            Self::OtherTenant => "other-tenant",
        }
    }

    pub(super) fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|notice| notice.name() == name)
    }

    fn callout(self) -> Markup {
        match self {
            Self::Idle => callout(Tone::Info, "You were logged out because of inactivity."),
            Self::Ended => callout(Tone::Info, "Your session has ended. Log in again to continue."),
            Self::LoggedOut => callout(Tone::Success, "You are logged out."),
            Self::NotRevoked => callout(
                Tone::Warning,
                "This browser is logged out, but the cluster did not respond. The login stays listed until it expires or you end it.",
            ),
            Self::Stale => {
                callout(Tone::Warning, "That login has expired or was started in another browser. Try again.")
            }
            Self::OtherTenant => callout(
                Tone::Warning,
                html! {
                    "You are logged in to another tenant, which has no access to this page. "
                    a href={ (ROOT) "/" } { "Go to your start page" } "."
                },
            ),
        }
    }
}

pub(super) struct LoginPage<'a> {
    pub(super) target: Target,
    pub(super) notice: Option<Notice>,
    /// Why the API key was rejected; empty if none was.
    pub(super) key_error: &'a str,
}

impl LoginPage<'_> {
    pub(super) fn render(&self, console: &Console, request: &Parts, csrf_token: &str) -> Markup {
        let Self { target, notice, key_error } = self;
        let options = console.logins.options(&target.tenant);
        // A tenant without a login page or a domain looks like one that does not exist.
        let is_public = !options.providers.is_empty() || options.custom_domain.is_some();
        let appearance = console.port.appearance(&target.tenant).filter(|_| is_public).unwrap_or_default();
        let links = self.provider_links(console, request, &options);
        let prefers_key = links.is_empty() && !target.tenant.is_empty();
        let key = Field::input("password", "key", "API key").error(key_error).required();
        let content = html! {
            @if let Some(notice) = notice { (notice.callout()) }
            @if links.is_empty() {
                (self.organization_form(&options))
            } @else {
                div.choices {
                    @for (position, (title, url)) in links.iter().enumerate() {
                        a.button.primary[position == 0] href=(url) { "Continue with " (title) }
                    }
                }
            }
            (divider("or"))
            form.stack method="post" action={ (ROOT) "/-/login" } {
                input type="hidden" name=(CSRF_FIELD) value=(csrf_token);
                input type="hidden" name="tenant" value=(target.tenant);
                input type="hidden" name="return" value=(target.page);
                (key)
                button.button.primary[prefers_key] { "Log in" }
            }
            @if !links.is_empty() && options.custom_domain.as_deref() != Some(host(request)) {
                p.login-other { a href={ (ROOT) "/-/login" } { "Use another tenant" } }
            }
        };
        let logo_url = appearance.logo_url.as_deref();
        let body = Standalone { name: &appearance.name, logo_url, title: TITLE, outcome: None, content };
        layout::document("Log in", &appearance, cookie(&request.headers, THEME_COOKIE), body)
    }

    /// They are links, because `form-action` would forbid a form's redirect to another site.
    fn provider_links<'o>(
        &self,
        console: &Console,
        request: &Parts,
        options: &'o LoginOptions,
    ) -> Vec<(&'o str, String)> {
        let links = options.providers.iter().filter_map(|provider| {
            let origin = console.origins.of_login(host(request), options, provider)?;
            let path = self.target.url("provider", &[("provider", &provider.id)]);
            Some((provider.title.as_str(), format!("{origin}{path}")))
        });
        links.collect()
    }

    fn organization_form(&self, options: &LoginOptions) -> Markup {
        let tenant = &self.target.tenant;
        let is_operator = tenant == TenantId::system().as_str();
        let explanation = match (options.has_dedicated_cluster, &options.custom_domain) {
            (true, Some(domain)) => Some(html! {
                "This tenant has its own console at " a href={ "https://" (domain) (ROOT) "/" } { (domain) } "."
            }),
            (true, None) => {
                Some(html! { "This tenant has its own console. Ask your administrator for its address." })
            }
            _ if !options.providers.is_empty() => Some(html! {
                "Single sign-on is not available at this address. Use an API key, or ask an operator to set "
                code { "console.url" } "."
            }),
            _ if tenant.is_empty() || is_operator => None,
            _ => Some(
                html! { "There is no single sign-on under this name. Check the spelling, or use an API key." },
            ),
        };
        let field = Field::text("tenant", "Tenant").value(if is_operator { "" } else { tenant });
        html! {
            @if let Some(explanation) = explanation { (callout(Tone::Neutral, explanation)) }
            form.stack method="get" action={ (ROOT) "/-/login" } {
                (field.hint("Its short name, as in /t/NAME/mcp.").required())
                button.button.primary[tenant.is_empty()] { "Continue" }
            }
        }
    }
}
