//! A person's credentials, decrypted for one request, and the recording of attempts to use them.

use only1mcp_domain::command::Command;
use only1mcp_domain::hex;
use only1mcp_domain::ids::{ApiKeyId, PrincipalId};
use only1mcp_domain::model::{
    AuthStep, Confidential, Counter, Credential, Method, Principal, Proof, Provider, StoredSecrets,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_factors::{BackupCodes, FactorError, Passkey, Totp};
use serde::{Deserialize, Serialize};

use crate::answer::Answer;
use crate::browser::BrowserFlow;
use crate::http_request::HttpRequest;
use crate::people;
use crate::port::ProposalError;
use crate::site::Site;

const KNOWN_BROWSER: &str = "only1mcp-browser";
const KNOWN_BROWSER_S: u64 = 365 * 24 * 3_600;
const LOCKED: &str =
    "There were too many attempts. Try again later, or ask your administrator to unlock your account.";

/// Why a step did not succeed.
pub(crate) enum StepError {
    /// A message for the person, in full sentences.
    Message(String),
    Unavailable,
}

impl StepError {
    pub(crate) fn message(what: &str) -> Self {
        Self::Message(what.to_owned())
    }

    pub(crate) fn answer(self, site: &Site) -> Answer {
        match self {
            Self::Message(what) => site.refused(&what),
            Self::Unavailable => site.unavailable(),
        }
    }
}

impl From<FactorError> for StepError {
    fn from(error: FactorError) -> Self {
        match error {
            FactorError::Wrong => Self::message("That is incorrect or was already used. Try again."),
            FactorError::Invalid(what) => Self::Message(what),
            FactorError::Busy => Self::Unavailable,
        }
    }
}

/// Stored as JSON: fields are added, and never renamed.
#[derive(Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Secrets {
    /// Its hash.
    pub(crate) password: Option<String>,
    pub(crate) totp: Option<Totp>,
    pub(crate) passkeys: Vec<Passkey>,
    pub(crate) phone: Option<String>,
    pub(crate) backup_codes: BackupCodes,
}

impl Secrets {
    pub(crate) fn has(&self, method: Method) -> bool {
        match method {
            Method::Password => self.password.is_some(),
            Method::Totp => self.totp.is_some(),
            Method::WebAuthn => !self.passkeys.is_empty(),
            Method::Sms => self.phone.is_some(),
            Method::BackupCode => self.backup_codes.left() > 0,
        }
    }

    pub(crate) fn remove(&mut self, method: Method) {
        match method {
            Method::Password => self.password = None,
            Method::Totp => self.totp = None,
            Method::WebAuthn => self.passkeys.clear(),
            Method::Sms => self.phone = None,
            Method::BackupCode => self.backup_codes = BackupCodes::default(),
        }
    }
}

/// The lookup hash of a user name.
pub(crate) fn login_name(site: &Site, name: &str) -> String {
    site.state.login_name(&site.tenant.id, name)
}

pub(crate) struct Credentials<'h> {
    pub(crate) flow: &'h BrowserFlow,
    pub(crate) site: &'h Site,
    pub(crate) provider: &'h Provider,
    pub(crate) request: &'h HttpRequest,
    pub(crate) person: Principal,
    pub(crate) credential: Credential,
    /// Changes are stored by [`Credentials::record_step`].
    pub(crate) secrets: Secrets,
    /// The login within which the person acts.
    pub(crate) login: Option<ApiKeyId>,
}

impl<'h> Credentials<'h> {
    pub(crate) fn open(
        flow: &'h BrowserFlow,
        (site, provider): (&'h Site, &'h Provider),
        id: &PrincipalId,
        request: &'h HttpRequest,
    ) -> Result<Self, StepError> {
        let stored = &site
            .state
            .principals
            .get(&(site.tenant.id.clone(), id.clone()))
            .ok_or(StepError::Unavailable)?
            .value;
        let person = flow.port.open_person(&site.state, stored).unwrap_or_else(|| stored.clone());
        let credential = site.state.credential(&site.tenant.id, id);
        let mut secrets: Secrets =
            match &*flow.port.open(&site.state, &credential.secrets).ok_or(StepError::Unavailable)? {
                "" => Secrets::default(),
                text => serde_json::from_str(text).map_err(|_| StepError::Unavailable)?,
            };
        // An administrator removes factors without decrypting them.
        Method::ALL
            .iter()
            .filter(|method| !credential.has(**method))
            .for_each(|method| secrets.remove(*method));
        Ok(Self { flow, site, provider, request, person, credential, secrets, login: None })
    }

    /// The account name shown to the person.
    pub(crate) fn name(&self) -> &str {
        let names = [&self.person.email, &self.person.display_name];
        names.into_iter().find(|name| !name.is_empty()).map_or(self.person.id.as_str(), String::as_str)
    }

    /// The WebAuthn user handle.
    pub(crate) fn handle(&self) -> [u8; 16] {
        let handle =
            people::hash(&self.site.state, &format!("handle\n{} {}", self.person.tenant, self.person.id));
        handle.first_chunk().copied().unwrap_or_default()
    }

    /// Shows that a browser has been through a whole login with the present password.
    fn browser_mark(&self) -> String {
        let password = self.secrets.password.as_deref().unwrap_or_default();
        hex::encode(&people::hash(
            &self.site.state,
            &format!("browser\n{} {password}", hex::encode(&self.handle())),
        ))
    }

    pub(crate) fn remember_browser(&self, answer: Answer) -> Answer {
        self.site.with_cookie(answer, (KNOWN_BROWSER, &self.browser_mark()), KNOWN_BROWSER_S)
    }

    /// Where wrong passwords from this browser count.
    pub(crate) fn password_counter(&self) -> Counter {
        let mark = self.request.cookie(KNOWN_BROWSER).unwrap_or_default();
        let is_known = aws_lc_rs::constant_time::verify_slices_are_equal(
            mark.as_bytes(),
            self.browser_mark().as_bytes(),
        );
        if is_known.is_ok() { Counter::KnownBrowser } else { Counter::Password }
    }

    /// Records an attempt in the cluster. Its result is revealed only after it was counted.
    pub(crate) async fn judge(
        &self,
        method: Method,
        counter: Counter,
        found: Result<(), FactorError>,
    ) -> Result<(), StepError> {
        if matches!(found, Err(FactorError::Busy)) {
            return Err(StepError::Unavailable);
        }
        self.record_step(
            if found.is_ok() { AuthStep::Passed } else { AuthStep::Failed },
            Some(method),
            Some(counter),
        )
        .await?;
        Ok(found?)
    }

    pub(crate) async fn record_step(
        &self,
        step: AuthStep,
        method: Option<Method>,
        counter: Option<Counter>,
    ) -> Result<(), StepError> {
        let Self { flow, site, provider, request, person, credential, .. } = self;
        // `apply` would refuse it too, with an event for each attempt.
        if !person.enabled || counter.is_some_and(|counter| credential.is_locked(counter, site.now)) {
            flow.port.failed(Some(provider), request.source, "the account is locked or disabled");
            return Err(StepError::message(LOCKED));
        }
        let changes = match step {
            AuthStep::Failed | AuthStep::AskedForCode | AuthStep::Finished => false,
            AuthStep::Passed => {
                method != Some(Method::Password) || self.kept(step)?.names != credential.names
            }
            AuthStep::Accepted | AuthStep::Added | AuthStep::Changed | AuthStep::Removed => true,
        };
        let proof = Proof {
            tenant: person.tenant.clone(),
            principal: person.id.clone(),
            provider: provider.id.clone(),
            step,
            method,
            counter,
            version: credential.version,
            login: self.login.clone(),
            kept: changes.then(|| self.kept(step)).transpose()?,
        };
        match flow
            .port
            .propose(flow.store.entry(&person.tenant, &person.id, request, Command::Prove(Box::new(proof))))
            .await
        {
            Ok(_) => Ok(()),
            Err(ProposalError::Rejected(Rejection::Invalid { field, .. })) if field == "credential" => {
                Err(StepError::message(LOCKED))
            }
            Err(ProposalError::Rejected(Rejection::RevisionMismatch { .. })) => {
                Err(FactorError::Wrong.into())
            }
            Err(ProposalError::Rejected(why)) => Err(StepError::Message(format!("That was refused: {why}."))),
            Err(ProposalError::Unavailable(why)) => {
                tracing::warn!(code = "LOGIN_WAITS", why, "a step of a login was not committed");
                Err(StepError::Unavailable)
            }
        }
    }

    fn kept(&self, step: AuthStep) -> Result<StoredSecrets, StepError> {
        let text = serde_json::to_string(&self.secrets).map_err(|_| StepError::Unavailable)?;
        let methods = Method::ALL
            .iter()
            .filter(|method| self.secrets.has(**method))
            .map(|method| method.name().to_owned());
        let mut names = Vec::new();
        // Only an invitation permits a login without the identity provider.
        if step == AuthStep::Accepted || !self.credential.names.is_empty() {
            let typed =
                [self.person.id.as_str(), &self.person.email].into_iter().filter(|name| !name.is_empty());
            names.extend(typed.map(|name| login_name(self.site, name)).chain([hex::encode(&self.handle())]));
        }
        Ok(StoredSecrets { secrets: Confidential::new(text), methods: methods.collect(), names })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_secrets_keep_their_names() {
        let stored = serde_json::to_value(Secrets::default()).unwrap();
        let names: Vec<&String> = stored.as_object().unwrap().keys().collect();
        assert_eq!(names, ["password", "totp", "passkeys", "phone", "backup_codes"]);
    }
}
