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
    /// The `sid` of the ID token. Feature level 18.
    pub(crate) id: Option<String>,
}

impl ProviderSession {
    pub(crate) fn of(person: &Person, feature_level: u32) -> Self {
        let id = person.session_id.clone().filter(|_| feature_level >= limits::FEATURE_LEVEL_INTEROP);
        let refresh_token =
            person.refresh_token.clone().filter(|_| feature_level < limits::FEATURE_LEVEL_DEFAULTS);
        Self { refresh_token, id }
    }

    /// Shape: without an id, the refresh token alone as a JSON string, which older nodes read too.
    pub(crate) fn seal(&self, cipher: &Cipher) -> Option<Vec<u8>> {
        let sealed = match &self.id {
            Some(_) => cipher.seal(Purpose::ProviderToken, self),
            None => cipher.seal(Purpose::ProviderToken, self.refresh_token.as_ref()?),
        };
        sealed.map(String::into_bytes)
    }

    pub(crate) fn open(cipher: &Cipher, login: &Login) -> Self {
        let sealed = std::str::from_utf8(&login.provider_token).unwrap_or_default();
        let token_alone = || Self { refresh_token: cipher.open(Purpose::ProviderToken, sealed), id: None };
        cipher.open(Purpose::ProviderToken, sealed).unwrap_or_else(token_alone)
    }
}
