//! The challenge of a page. It is encrypted into the form, so any node can verify the response. It is bound to one
//! request, which yields one login, so it cannot be replayed.

use only1mcp_domain::model::{Method, Provider, Sender};
use only1mcp_factors::{Passkey, RelyingParty, Totp};
use serde::{Deserialize, Serialize};

use super::{Credentials, StepError};
use crate::auth_request::AuthRequest;
use crate::cipher::Purpose;
use crate::form::Form;
use crate::http_request::HttpRequest;
use crate::site::Site;

const PASSKEYS_MAX: usize = 8;

#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Challenge {
    Passkey(String),
    NewPasskey(String),
    NewTotp(Totp),
    /// A text message was sent.
    Sent {
        phone: String,
        code: String,
        until: u64,
    },
}

impl Challenge {
    pub(super) fn put_into(&self, form: Form, site: &Site, asked: &AuthRequest) -> Form {
        form.hidden(
            "challenge",
            &site.cipher.seal(Purpose::Challenge, &(&asked.id, self)).unwrap_or_default(),
        )
    }

    pub(super) fn of(site: &Site, asked: &AuthRequest, request: &HttpRequest) -> Option<Self> {
        let (request_id, challenge): (String, Self) =
            site.cipher.open(Purpose::Challenge, request.get("challenge"))?;
        (request_id == asked.id).then_some(challenge)
    }
}

impl Site {
    /// `None` where there are no passkeys: the tenant wants none, or the gateway's address has no host name.
    pub(super) fn relying_party(&self, provider: &Provider) -> Option<RelyingParty> {
        let is_wanted = self.state.second_factors(provider).contains(&Method::WebAuthn);
        RelyingParty::new(&provider.address, self.name()).filter(|_| is_wanted)
    }

    /// Whether the provider's people can use the second factor.
    pub(super) fn offers(&self, provider: &Provider, method: Method) -> bool {
        let wanted = self.state.second_factors(provider);
        match method {
            Method::Password => false,
            Method::Totp => wanted.contains(&method),
            Method::WebAuthn => self.relying_party(provider).is_some(),
            Method::Sms => {
                wanted.contains(&method) && self.state.sender(&self.tenant.id, Sender::SMS).is_some()
            }
            Method::BackupCode => !wanted.is_empty(),
        }
    }

    /// Makes the form request one of the `known` passkeys, or any passkey if the person is not identified yet.
    pub(super) fn ask_passkey(
        &self,
        form: Form,
        (provider, asked): (&Provider, &AuthRequest),
        known: &[Passkey],
    ) -> Option<Form> {
        let ceremony = self.relying_party(provider)?.begin_login(known).ok()?;
        Some(Challenge::Passkey(ceremony.state).put_into(form, self, asked).passkey("get", &ceremony.options))
    }
}

pub(super) fn out_of_date() -> StepError {
    StepError::message("That page is out of date. Try again.")
}

impl Credentials<'_> {
    pub(super) fn ask_new_passkey(&self, form: Form, asked: &AuthRequest) -> Option<Form> {
        let party = self.site.relying_party(self.provider)?;
        let ceremony = party.begin_registration(self.handle(), self.name(), &self.secrets.passkeys).ok()?;
        Some(
            Challenge::NewPasskey(ceremony.state)
                .put_into(form, self.site, asked)
                .passkey("create", &ceremony.options),
        )
    }

    pub(super) fn add_passkey(&mut self, state: &str) -> Result<(), StepError> {
        let party = self.site.relying_party(self.provider).ok_or_else(out_of_date)?;
        let new = party.finish_registration(state, self.request.get("answer"))?;
        self.secrets.passkeys.retain(|known| known.id() != new.id());
        if self.secrets.passkeys.len() >= PASSKEYS_MAX {
            return Err(StepError::message("You already have eight passkeys. Remove one first."));
        }
        self.secrets.passkeys.push(new);
        Ok(())
    }

    /// Passkeys cannot be guessed, so lockouts do not apply.
    pub(super) fn check_passkey(&mut self, state: &str) -> Result<(), only1mcp_factors::FactorError> {
        let party = self.site.relying_party(self.provider).ok_or(only1mcp_factors::FactorError::Wrong)?;
        party.finish_login(state, self.request.get("answer"), &mut self.secrets.passkeys)
    }
}
