//! Continues a login after authentication: a second factor if one is required, any notices, and then the redirect to
//! the client, the console or the account page.

use std::sync::Arc;

use axum::extract::{Path, State};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, AuthStep, Login, Method, Protocol, Provider};
use only1mcp_identity::Person;

use crate::account;
use crate::answer::{Answer, see_other};
use crate::auth_request::AuthRequest;
use crate::browser::BrowserFlow;
use crate::cipher::Purpose;
use crate::complete_login::{LoginAttempt, LoginError, login_id};
use crate::form::Form;
use crate::http_request::HttpRequest;
use crate::own::{Credentials, StepError};
use crate::site::Site;
use crate::token::{CODE_MS, Code};

/// A request of an authenticated person whose login is not yet handed to a client.
pub(crate) struct PendingLogin<'g> {
    pub(crate) flow: &'g BrowserFlow,
    pub(crate) request: &'g HttpRequest,
    pub(crate) site: Site,
    pub(crate) asked: AuthRequest,
    pub(crate) provider: Provider,
    pub(crate) key: ApiKey,
    pub(crate) login: Login,
}

impl BrowserFlow {
    /// Begins the login of a person who has authenticated in a browser.
    pub(crate) async fn begin_login(
        &self,
        site: &Site,
        asked: &AuthRequest,
        (provider, person): (&Provider, &Person),
        request: &HttpRequest,
    ) -> Result<Answer, Answer> {
        // The provider may have just provisioned the person through another node.
        if !self.port.catch_up().await {
            return Err(site.unavailable());
        }
        if let Some(report) = self.finish_test(site, asked, (provider, person)) {
            return Ok(report);
        }
        let (id, client) = match &asked.device {
            Some(typed) => {
                let code = site.unused_user_code(typed)?;
                (code.login_id(site), format!("Device login from {}", code.source()))
            }
            None => (login_id(&site.state, &format!("request\n{}", asked.id)), asked.client.clone()),
        };
        let is_for_client = asked.is_for_client();
        let lasts_ms = if is_for_client { site.state.session_ms(provider) } else { limits::LOGIN_STEPS_MS };
        let attempt = LoginAttempt {
            provider,
            person,
            client: &client,
            lasts_ms,
            id: &id,
            has_browser: true,
            roles: Vec::new(),
            tools: Vec::new(),
            agent: asked.agent(),
        };
        self.store.complete_login(&attempt, request).await.map_err(|why| match why {
            LoginError::Refused(why) => site.refused(&format!("You cannot log in here: {why}.")),
            LoginError::Unavailable => site.unavailable(),
        })?;
        let asked = AuthRequest {
            login: Some(id.to_string()),
            until: site.now.0 + limits::LOGIN_STEPS_MS,
            ..asked.clone()
        };
        let pending = self.pending(site.tenant.id.as_str(), asked, request)?;
        if is_for_client
            && pending.asked.device.is_none()
            && !pending.login.waits
            && pending.notice().is_none()
        {
            return Box::pin(pending.continue_login()).await;
        }
        let answer = pending.asked.keep(site, pending.again());
        Ok(if is_for_client { answer } else { account::keep_id_token(site, person, answer) })
    }

    pub(crate) fn pending<'g>(
        &'g self,
        tenant: &str,
        asked: AuthRequest,
        request: &'g HttpRequest,
    ) -> Result<PendingLogin<'g>, Answer> {
        let site = self.store.active_site(tenant, request)?;
        // Once a client has the login, the browser has it no more.
        let found =
            asked.login.as_ref().and_then(|id| site.login(id)).filter(|(_, login)| login.renewals == 0);
        let found = found.and_then(|(key, login)| {
            Some((key.clone(), login.clone(), site.provider(login.provider.as_str())?.clone()))
        });
        let (key, login, provider) = found.ok_or_else(|| site.expired())?;
        Ok(PendingLogin { flow: self, request, site, asked, provider, key, login })
    }

    async fn resume_login<'g>(
        &'g self,
        tenant: &str,
        request: &'g HttpRequest,
    ) -> Result<PendingLogin<'g>, Answer> {
        let site = self.store.active_site(tenant, request)?;
        let asked = site.kept(request, request.get("request")).filter(|asked| asked.login.is_some());
        let asked = asked.ok_or_else(|| site.expired())?;
        // The step before may have been on another node. INVARIANT: P4
        if self.port.catch_up().await {
            self.pending(tenant, asked, request)
        } else {
            Err(site.unavailable())
        }
    }
}

pub(crate) async fn show(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    Box::pin(flow.resume_login(&tenant, &request).await?.continue_login()).await
}

pub(crate) async fn act(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let pending = flow.resume_login(&tenant, &request).await?;
    if !pending.login.waits && !pending.asked.is_for_client() {
        pending.check_network()?;
    }
    match Box::pin(pending.act()).await {
        Ok(answer) => Ok(answer),
        Err(StepError::Unavailable) => Err(pending.site.unavailable()),
        Err(StepError::Message(what)) if pending.login.waits => pending.factor_page(&what),
        Err(StepError::Message(what)) => pending.account_page(&what),
    }
}

impl PendingLogin<'_> {
    pub(crate) fn holder(&self) -> Result<Credentials<'_>, StepError> {
        let holder =
            Credentials::open(self.flow, (&self.site, &self.provider), &self.key.principal, self.request)?;
        Ok(Credentials { login: Some(self.key.id.clone()), ..holder })
    }

    /// A form that does `what`, see [`PendingLogin::act`].
    pub(crate) fn form(&self, what: &str, method: Option<Method>) -> Form {
        self.asked.form(&self.site, "me").hidden("do", what).hidden("method", method.map_or("", Method::name))
    }

    /// Redirects the browser to the next step.
    pub(crate) fn again(&self) -> Answer {
        see_other(&self.site.path(&format!("me?request={}", self.asked.id)))
    }

    async fn act(&self) -> Result<Answer, StepError> {
        let has_factor =
            self.site.state.credential(&self.key.tenant, &self.key.principal).has_second_factor();
        let in_account = !self.login.waits && !self.asked.is_for_client();
        let may_add = in_account || (self.login.waits && !has_factor);
        let method = Method::parse(self.request.get("method"));
        match (self.request.get("do"), method) {
            ("show", Some(method)) if self.login.waits => self.show_factor(method).await,
            ("send", _) if self.login.waits => self.send_code().await,
            ("begin", Some(method)) if may_add => self.begin_factor(method).await,
            ("add", Some(method)) if may_add => self.add_factor(method).await,
            ("change", Some(method)) if in_account => self.change(method).await,
            ("remove", Some(method)) if in_account => self.remove(method).await,
            ("end", _) if in_account => self.end_one().await,
            ("logout", _) if in_account => self.log_out().await,
            (decision @ ("approve" | "deny"), _)
                if !self.login.waits
                    && let Some(typed) = &self.asked.device =>
            {
                self.decide_device(typed, decision == "approve").await
            }
            ("noted", _) => Ok(self.noted()),
            _ => Ok(self.again()),
        }
    }

    async fn continue_login(&self) -> Result<Answer, Answer> {
        let Self { site, asked, login, .. } = self;
        if login.waits && !login.second_factor {
            return self.factor_page("");
        }
        if login.waits {
            let finished = async { self.holder()?.record_step(AuthStep::Finished, None, None).await };
            finished.await.map_err(|stop| stop.answer(site))?;
        }
        let answer = match (self.notice(), &asked.redirect) {
            (Some(notice), _) => notice,
            (None, None) if let Some(back) = &asked.console => self.to_console(back)?,
            (None, None) if let Some(typed) = &asked.device => self.device_page(typed)?,
            (None, None) if asked.upstream.is_some() => {
                Box::pin(self.flow.upstream_tokens.send_to_upstream(site, asked, &self.key)).await?
            }
            (None, None) if let Some(id) = &asked.approval => self.to_approval(id),
            (None, None) => self.account_page("")?,
            (None, Some(redirect)) => {
                let (state, now) = self.flow.port.state();
                let code = Code {
                    key: self.key.id.to_string(),
                    client_id: asked.client_id.clone(),
                    redirect: redirect.to_string(),
                    challenge: asked.challenge.clone(),
                    resource: asked.resource.clone(),
                    until: now.0 + CODE_MS,
                    index: state.last_applied,
                };
                asked.back(
                    site,
                    &[("code", &site.cipher.seal(Purpose::Code, &code).ok_or_else(|| site.unavailable())?)],
                )
            }
        };
        match self.holder() {
            Ok(holder) if self.provider.protocol() == Protocol::Password => {
                Ok(holder.remember_browser(answer))
            }
            _ => Ok(answer),
        }
    }
}
