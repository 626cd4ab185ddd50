//! What a login keeps of the person's session at the provider, encrypted in `Login::provider_token`.

use only1mcp_domain::limits;
use only1mcp_domain::model::Login;
use only1mcp_identity::Person;
use serde::{Deserialize, Serialize};

use crate::cipher::{Cipher, Purpose};

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct ProviderSession {
    /// From feature level 37 it is in the lease instead.
    pub(crate) refresh_token: Option<String>,
    /// The `sid` of the ID token.
    pub(crate) id: Option<String>,
}

impl ProviderSession {
    pub(crate) fn of(person: &Person, feature_level: u32) -> Self {
        let refresh_token =
            person.refresh_token.clone().filter(|_| feature_level < limits::FEATURE_LEVEL_DEFAULTS);
        Self { refresh_token, id: person.session_id.clone() }
    }

    pub(crate) fn seal(&self, cipher: &Cipher) -> Option<Vec<u8>> {
        if self.id.is_none() && self.refresh_token.is_none() {
            return None;
        }
        cipher.seal(Purpose::ProviderToken, self).map(String::into_bytes)
    }

    /// Logins of earlier releases may have the refresh token alone, as a JSON string.
    pub(crate) fn open(cipher: &Cipher, login: &Login) -> Self {
        let sealed = std::str::from_utf8(&login.provider_token).unwrap_or_default();
        let token_alone = || Self { refresh_token: cipher.open(Purpose::ProviderToken, sealed), id: None };
        cipher.open(Purpose::ProviderToken, sealed).unwrap_or_else(token_alone)
    }
}
