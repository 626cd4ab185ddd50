//! The account page: a person's logins, second factors and impersonation history.

use std::sync::Arc;

use axum::extract::{Path, State};
use maud::html;
use only1mcp_design::Tone;
use only1mcp_design::format::time;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::limits;
use only1mcp_domain::model::ApiKey;
use only1mcp_identity::Person;

use crate::answer::{Answer, see_other};
use crate::auth_request::AuthRequest;
use crate::authorize::with_providers;
use crate::browser::BrowserFlow;
use crate::cipher::Purpose;
use crate::continue_login::PendingLogin;
use crate::cookies::COOKIE_BYTES_MAX;
use crate::http_request::HttpRequest;
use crate::own::StepError;
use crate::page::Page;
use crate::site::Site;
use crate::tenant_gate::check_tenant;

const ID_TOKEN: &str = "only1mcp-id-token";
/// The cookie that names the last run-as key that was reported in this browser.
const NOTED: &str = "only1mcp-noted";
/// How long an impersonation is reported at login. Units: seconds.
const NOTICE_S: u64 = 90 * 24 * 3_600;

pub(crate) async fn begin(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = flow.store.active_site(&tenant, &request)?;
    let asked = AuthRequest::new(&site)?;
    let page = site.page("Log in to your account").text("Manage your logins and second factors.");
    Ok(asked.keep(&site, with_providers(page, &site, &asked).done()))
}

/// Stores the ID token in a cookie, because the provider needs it at logout.
pub(crate) fn keep_id_token(site: &Site, person: &Person, answer: Answer) -> Answer {
    let sealed = person.id_token.as_ref().and_then(|token| site.cipher.seal(Purpose::IdToken, token));
    let sealed = sealed.filter(|sealed| sealed.len() <= COOKIE_BYTES_MAX).unwrap_or_default();
    site.with_cookie(answer, (ID_TOKEN, &sealed), limits::LOGIN_STEPS_MS / 1_000)
}

impl PendingLogin<'_> {
    fn keys(&self) -> impl Iterator<Item = &ApiKey> {
        self.site.state.keys_of(&self.key.tenant, &self.key.principal)
    }

    fn other_logins(&self) -> Vec<&ApiKey> {
        self.keys()
            .filter(|key| key.login.is_some() && key.check(self.site.now).is_ok() && key.id != self.key.id)
            .collect()
    }

    /// A login works from anywhere, because a hosted client calls from another network than its user's browser. The
    /// account page does not.
    pub(crate) fn check_network(&self) -> Result<(), Answer> {
        match check_tenant(&*self.flow.port, &self.key, self.request) {
            Err(reason @ Reason::IpNotAllowed) => Err(self.site.refused_for(reason)),
            _ => Ok(()),
        }
    }

    pub(crate) fn account_page(&self, alert: &str) -> Result<Answer, Answer> {
        self.check_network()?;
        let Self { site, key, .. } = self;
        let holder = self.holder().map_err(|stop| stop.answer(site))?;
        let console =
            self.flow.console_url(site, &self.request.host, "").filter(|_| self.flow.has_public_console());
        let mut page = site
            .page("Your account")
            .text(&format!("You are logged in as {}.", only1mcp_text::isolated(holder.name())))
            .alert(alert)
            .markup(html! { @if let Some(url) = console { a.button href=(url) { "Open the console" } } })
            .heading("Gateway address")
            .note("Add this URL to your MCP client.")
            .codes(&[format!("{}/mcp", site.issuer)])
            .heading("Logins")
            .row("This page", html! { "Since " (time(key.created_at.0)) }, None);
        for other in self.other_logins() {
            let other = other
                .clone()
                .with_revealed_client(|client| self.flow.port.reveal(&site.state, &key.tenant, client));
            let name = if other.label.is_empty() { "Unnamed application" } else { &other.label };
            let form = self.form("end", None).hidden("login", other.id.as_str()).row_button("End", name);
            page = page.row(name, html! { "Since " (time(other.created_at.0)) }, form);
        }
        page = self
            .with_factors(page.form(self.form("logout", None).plain_button("Log out everywhere")), &holder);
        if let Some(at) = site.state.login_deadline(&key.tenant, &key.principal).filter(|at| *at > site.now) {
            let detail =
                html! { (time(at.0)) ", or your API keys lose the access of your groups until you do." };
            page = page.heading("API keys").row("Log in again by", detail, None);
        }
        if self.keys().any(|key| key.run_as.is_some()) {
            page = self.with_impersonators(page.heading("Impersonation history"));
        }
        Ok(page.done())
    }

    fn with_impersonators<'s>(&self, page: Page<'s>) -> Page<'s> {
        self.keys().filter_map(|key| Some((key, key.run_as.as_ref()?))).fold(page, |page, (key, by)| {
            let until = key.revoked_at.or(key.expires_at).map(|at| time(at.0)).unwrap_or_default();
            let reason = self.flow.port.reveal(&self.site.state, &key.tenant, &by.reason);
            let detail = html! { (time(key.created_at.0)) " to " (until) ". Reason: " (reason) };
            page.row(by.principal.as_str(), detail, None)
        })
    }

    fn latest_run_as(&self) -> Option<&ApiKey> {
        let is_recent = |key: &&ApiKey| self.site.now.since_ms(key.created_at) < NOTICE_S * 1_000;
        self.keys().filter(|key| key.run_as.is_some()).max_by_key(|key| key.created_at).filter(is_recent)
    }

    /// Notifies the person of an impersonation, once per browser.
    pub(crate) fn notice(&self) -> Option<Answer> {
        self.latest_run_as().filter(|key| self.request.cookie(NOTED) != Some(key.id.as_str()))?;
        let page = self
            .with_impersonators(self.site.page("An administrator acted in your name").outcome(Tone::Warning));
        Some(
            page.text("If you did not expect this, contact your security team.")
                .form(self.form("noted", None).button("Continue"))
                .done(),
        )
    }

    pub(crate) fn noted(&self) -> Answer {
        self.site.with_cookie(
            self.again(),
            (NOTED, self.latest_run_as().map_or("", |key| key.id.as_str())),
            NOTICE_S,
        )
    }

    pub(crate) async fn end_one(&self) -> Result<Answer, StepError> {
        if let Some(key) =
            self.other_logins().into_iter().find(|key| key.id.as_str() == self.request.get("login"))
        {
            self.flow.store.end(key, self.request).await.map_err(|_| StepError::Unavailable)?;
        }
        Ok(self.again())
    }

    /// Ends all logins here, and then the one at the provider if it has an address for that.
    pub(crate) async fn log_out(&self) -> Result<Answer, StepError> {
        let Self { flow, site, request, .. } = self;

        flow.store.end_sessions(&self.key, request).await.map_err(|_| StepError::Unavailable)?;
        for key in self.other_logins().into_iter().chain([&self.key]) {
            flow.store.end(key, request).await.map_err(|_| StepError::Unavailable)?;
        }
        let id_token: Option<String> =
            request.cookie(ID_TOKEN).and_then(|kept| site.cipher.open(Purpose::IdToken, kept));
        let is_its = |text: &&str| {
            only1mcp_identity::Token::parse(text)
                .is_some_and(|token| *token.issuer() == self.provider.realm())
        };
        let voucher = flow.providers.open(&self.provider).await.ok();
        let answer =
            match voucher.and_then(|voucher| voucher.logout_address(id_token.as_deref().filter(is_its))) {
                Some(address) => see_other(&address),
                None => site
                    .page("You are logged out")
                    .outcome(Tone::Success)
                    .text("All your logins at this gateway have ended.")
                    .done(),
            };
        Ok(site.with_cookie(self.asked.forget(site, answer), (ID_TOKEN, ""), 0))
    }
}
