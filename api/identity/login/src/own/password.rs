//! Login by password (built-in or LDAP) or by passkey. Responses reveal neither which accounts exist nor which are
//! locked.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use axum::extract::{Path, State};
use only1mcp_domain::hex;
use only1mcp_domain::limits::FAILURES_MAX;
use only1mcp_domain::model::{AuthStep, Method, Principal, Protocol, Provider};
use only1mcp_factors::{FactorError, RelyingParty};
use only1mcp_identity::{Person, ProviderError};
use tokio::time::{Duration, Instant, sleep_until};

use super::challenge::Challenge;
use super::credentials::login_name;
use super::{Credentials, StepError};
use crate::answer::Answer;
use crate::auth_request::AuthRequest;
use crate::authorize::title;
use crate::browser::BrowserFlow;
use crate::form::Input;
use crate::http_request::HttpRequest;
use crate::site::Site;

/// The minimum duration of a failed attempt, so that timing does not reveal whether the account exists.
const REFUSAL_TIME: Duration = Duration::from_millis(500);
const WRONG: &str = "The username or password is wrong.";
const WRONG_CAUSE: &str = "wrong name or password";
const MAY_BE_LOCKED: &str = "After five failed attempts, wait 15 minutes, or use a passkey or a browser in which you \
                             have logged in before.";

pub(crate) fn page(site: &Site, asked: &AuthRequest, provider: &Provider, alert: &str) -> Answer {
    let form = asked.form(site, "password").hidden("provider", provider.id.as_str());
    let is_own = provider.protocol() == Protocol::Password;
    let passkey = is_own.then(|| site.ask_passkey(form.clone(), (provider, asked), &[])).flatten();
    let form = form.field(if is_own { "Email or username" } else { "Username" }, Input::Name);
    site.page(&format!("Log in with {}", title(provider)))
        .alert(alert)
        .form(form.field("Password", Input::Password).button("Log in"))
        .alternative(passkey.is_some())
        .form(passkey.map(|form| form.plain_button("Use a passkey")))
        .note("Forgot your password? Ask your administrator.")
        .done()
}

pub(crate) async fn check(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let (site, began) = (flow.store.active_site(&tenant, &request)?, Instant::now());
    let asked = site.asked(&request, request.get("request"))?;
    let provider = site.provider(request.get("provider")).ok_or_else(|| site.expired())?;
    let found = match (provider.protocol(), Challenge::of(&site, &asked, &request)) {
        (Protocol::Ldap, _) => flow.by_directory(&site, &asked, provider, &request).await?,
        (Protocol::Password, Some(Challenge::Passkey(state))) => {
            flow.by_passkey(&site, provider, &state, &request).await
        }
        (Protocol::Password, _) => {
            flow.by_password(&site, provider, &request).await.map_err(|stop| match stop {
                StepError::Message(_) => StepError::Message(format!("{WRONG} {MAY_BE_LOCKED}")),
                StepError::Unavailable => StepError::Unavailable,
            })
        }
        _ => return Err(site.expired()),
    };
    match found {
        Ok(person) => Box::pin(flow.begin_login(&site, &asked, (provider, &person), &request)).await,
        Err(StepError::Unavailable) => Err(site.unavailable()),
        Err(StepError::Message(what)) => {
            sleep_until(began + REFUSAL_TIME).await;
            Err(page(&site, &asked, provider, &what))
        }
    }
}

impl Credentials<'_> {
    /// A passkey is two factors: the device, and what unlocks it.
    pub(super) fn authenticated_by(&self, method: Method) -> Person {
        Person {
            subject: self.person.id.to_string(),
            second_factor: method == Method::WebAuthn,
            ..Person::default()
        }
    }
}

impl BrowserFlow {
    async fn by_directory(
        &self,
        site: &Site,
        asked: &AuthRequest,
        provider: &Provider,
        request: &HttpRequest,
    ) -> Result<Result<Person, StepError>, Answer> {
        let name = request.get("name").trim();
        let by = format!("{} {:?}", login_name(site, name), request.source);
        let guesses = self.guesses.get_or_default(&by).await;
        if guesses.fetch_add(1, Relaxed) >= FAILURES_MAX {
            self.port.failed(Some(provider), request.source, "too many attempts");
            return Err(page(site, asked, provider, "There were too many attempts. Wait a minute."));
        }
        let (cause, message) = match self
            .providers
            .directories
            .ask(provider, name, Some(request.get("password")))
            .await
        {
            Ok(Some(person)) => {
                guesses.store(0, Relaxed);
                return Ok(Ok(person));
            }
            Ok(None) => (WRONG_CAUSE.to_owned(), WRONG.to_owned()),
            Err(ProviderError::Denied { cause, .. }) => (cause, WRONG.to_owned()),
            Err(ProviderError::Refused(why)) => {
                tracing::warn!(code = "LOGIN_FAILED", provider = %provider.id, error = why, "login failed");
                (why.clone(), format!("You cannot log in: {why}."))
            }
            Err(error) => return Err(self.unreachable(site, provider, request, &error)),
        };
        self.port.failed(Some(provider), request.source, &cause);
        Ok(Err(StepError::Message(message)))
    }

    /// Returns the only enabled person whose user name has this hash.
    fn named<'h>(
        &'h self,
        (site, provider): (&'h Site, &'h Provider),
        hash: &str,
        request: &'h HttpRequest,
    ) -> Result<Option<Credentials<'h>>, StepError> {
        let mut ids = site.state.lookup.named(&site.tenant.id, hash);
        ids.retain(|id| {
            site.state
                .principals
                .get(&(site.tenant.id.clone(), id.clone()))
                .is_some_and(|one| one.value.enabled)
        });
        if ids.len() > 1 {
            // A person keeps its earlier address until it logs in again, unless somebody else has got it.
            let has_it = |person: Principal| login_name(site, &person.email) == hash;
            ids.retain(|id| self.store.person(&site.state, &site.tenant.id, id).is_some_and(has_it));
        }
        let [id] = &*ids else { return Ok(None) };
        Credentials::open(self, (site, provider), id, request).map(Some)
    }

    async fn by_password(
        &self,
        site: &Site,
        provider: &Provider,
        request: &HttpRequest,
    ) -> Result<Person, StepError> {
        let holder = self.named((site, provider), &login_name(site, request.get("name")), request)?;
        let hash = holder.as_ref().and_then(|holder| holder.secrets.password.as_deref());
        let found = self.passwords.verify(request.get("password"), hash).await;
        let Some(holder) = holder else {
            self.port.failed(Some(provider), request.source, WRONG_CAUSE);
            return Err(found.err().unwrap_or(FactorError::Wrong).into());
        };
        holder.judge(Method::Password, holder.password_counter(), found).await?;
        Ok(holder.authenticated_by(Method::Password))
    }

    async fn by_passkey(
        &self,
        site: &Site,
        provider: &Provider,
        state: &str,
        request: &HttpRequest,
    ) -> Result<Person, StepError> {
        let handle = RelyingParty::handle_of(request.get("answer"))
            .map(|handle| hex::encode(&handle))
            .unwrap_or_default();
        if let Some(mut holder) = self.named((site, provider), &handle, request)?
            && holder.check_passkey(state).is_ok()
        {
            holder.record_step(AuthStep::Passed, Some(Method::WebAuthn), None).await?;
            return Ok(holder.authenticated_by(Method::WebAuthn));
        }
        self.port.failed(Some(provider), request.source, "unknown passkey");
        Err(StepError::message("That passkey is not registered here."))
    }
}
