//! The person's steps: they enter the code, authenticate, and then approve or deny the device's login.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use axum::extract::{Path, State};
use http::StatusCode;
use maud::html;
use only1mcp_design::Tone;
use only1mcp_design::format::time;
use only1mcp_domain::limits::FAILURES_MAX;

use super::UserCode;
use crate::answer::Answer;
use crate::auth_request::AuthRequest;
use crate::authorize::{access, with_providers};
use crate::browser::BrowserFlow;
use crate::continue_login::PendingLogin;
use crate::form::{Form, Input};
use crate::http_request::HttpRequest;
use crate::own::StepError;
use crate::site::Site;
use crate::token::RenewalError;

const TITLE: &str = "Log in a device";
const WARNING: &str = "Continue only if you started this login yourself, and your own screen shows the code. If somebody \
                       sent you the code or this link, they would get access as you.";
const TYPED_CHARS_MAX: usize = 64;

pub(crate) async fn enter_code(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = flow.store.active_site(&tenant, &request)?;
    let typed: String = request.get("user_code").chars().take(TYPED_CHARS_MAX).collect();
    if typed.is_empty() {
        return Ok(site.code_page(""));
    }
    let guesses = flow.guesses.get_or_default(&format!("user code {:?}", request.source)).await;
    // A refusal would lock out everybody behind the address. This way, each further guess costs a login.
    let page = if guesses.load(Relaxed) >= FAILURES_MAX {
        let text = "Too many wrong codes came from your address, so this one is checked after you log in.";
        site.page(TITLE).status(StatusCode::TOO_MANY_REQUESTS).text(text)
    } else {
        let code = site.user_code(&typed).inspect_err(|_| _ = guesses.fetch_add(1, Relaxed))?;
        site.page(TITLE)
            .text("Log in, and then approve the device that shows this code.")
            .codes(&[code.text(&site)])
    };
    let asked = AuthRequest { device: Some(typed), ..AuthRequest::new(&site)? };
    Ok(asked.keep(&site, with_providers(page.callout(Tone::Warning, WARNING), &site, &asked).done()))
}

impl Site {
    fn code_page(&self, alert: &str) -> Answer {
        let form = Form::to(&self.path("device")).field("Code", Input::UserCode).button("Continue");
        let page = self.page(TITLE).alert(alert).text("Enter the code that your device shows.");
        page.callout(Tone::Warning, WARNING).form(form).done()
    }

    /// Errors: the page that says what is wrong.
    pub(crate) fn user_code(&self, typed: &str) -> Result<UserCode, Answer> {
        self.check_device_grant().map_err(|why| self.refused(&format!("You cannot log in: {why}.")))?;
        UserCode::parse(self, typed).ok_or_else(|| self.code_page("The code is wrong or has expired."))
    }

    /// Like [`Site::user_code`], for a code with which nobody has logged in.
    pub(crate) fn unused_user_code(&self, typed: &str) -> Result<UserCode, Answer> {
        let code = self.user_code(typed)?;
        if self.state.api_keys.contains_key(&code.login_id(self)) {
            return Err(self.code_page("The code was already used. Start the login on your device again."));
        }
        Ok(code)
    }
}

impl PendingLogin<'_> {
    /// Shown at every device login, because a session at the provider can complete all earlier steps unseen.
    pub(crate) fn device_page(&self, typed: &str) -> Result<Answer, Answer> {
        self.check_network()?;
        let (site, code) = (&self.site, self.site.user_code(typed)?);
        let holder = self.holder().map_err(|stop| stop.answer(site))?;
        let ((wants, access), browser) = (access(code.administers), self.request.source);
        let facts = [
            ("Logs in as", html! { bdi { (holder.name()) } }),
            ("Access", html! { (access) }),
            ("Requested from", html! { (code.source()) }),
            ("Requested at", time(code.asked_at().0)),
            ("This browser", html! { @if let Some(address) = browser { (address) } }),
        ];
        Ok(site
            .page(&format!("A device wants to {wants} {}", site.name()))
            .text("If you approve, the device that shows this code acts on your behalf until the login expires or you end it.")
            .codes(&[code.text(site)])
            .markup(only1mcp_design::facts(facts))
            .callout(Tone::Warning, WARNING)
            .form(self.form("approve", None).button("Approve"))
            .form(self.form("deny", None).plain_button("Deny"))
            .done())
    }

    pub(crate) async fn decide_device(&self, typed: &str, is_approved: bool) -> Result<Answer, StepError> {
        let Self { flow, site, key, request, .. } = self;
        let page = if is_approved {
            if let Err(page) = self.check_network().and_then(|()| site.user_code(typed)) {
                return Ok(page);
            }
            match flow.token_issuer.commit_renewal(site, key.id.as_str(), 0, request).await {
                Ok(_) => site
                    .page("The device is approved")
                    .outcome(Tone::Success)
                    .text("You can close this page."),
                Err(RenewalError::Ended | RenewalError::Rejected(_)) => return Ok(site.expired()),
                Err(RenewalError::Unavailable(_)) => return Err(StepError::Unavailable),
            }
        } else {
            flow.store.end(key, request).await.map_err(|_| StepError::Unavailable)?;
            let advice =
                "It has no access. If somebody sent you the code, report that to your security team.";
            site.page("The device is denied").outcome(Tone::Warning).text(advice)
        };
        Ok(self.asked.forget(site, page.done()))
    }
}
