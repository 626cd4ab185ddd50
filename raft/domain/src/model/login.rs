//! Logins: a person who proved itself at an identity provider acts here for a while, through one client.

use std::fmt;

use crate::ids::{ApiKeyId, RecordId, RoleId, TenantId};
use crate::model::{ApiKey, Principal};
use crate::time::TimestampMs;

/// What makes an API key a login. Such a key has no secret: tokens of this cluster prove it, and end early.
#[derive(Clone, PartialEq, Eq)]
pub struct Login {
    pub provider: RecordId,
    /// The client, as it calls itself.
    pub client: String,
    /// Whether the person showed a second factor, at the provider or here.
    pub second_factor: bool,
    /// The refresh tokens that were used up.
    pub renewals: u64,
    pub renewed_at: TimestampMs,
    /// The provider's refresh token, which nodes have sealed; empty if it gave none.
    pub provider_token: Vec<u8>,
    /// No client gets it before the person has shown a second factor here. The proposer sets it where a browser can be
    /// asked, and `apply` clears it where none is needed.
    pub waits: bool,
    /// It ends when it has not been used for so long; 0: never. `apply` sets it.
    pub idle_ms: u64,
    /// The only granted roles that count, because a token's scopes give them. Empty: all.
    pub roles: Vec<RoleId>,
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login")
            .field("provider", &self.provider)
            .field("renewals", &self.renewals)
            .finish_non_exhaustive()
    }
}

/// A person has proven itself at an identity provider, as a node has verified.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NewLogin {
    /// The person's link there: the id of an [`crate::model::Link`].
    pub link: RecordId,
    /// The person's groups that the provider's record names.
    pub groups: Vec<String>,
    /// The record of a person who has none yet, or whose name, address or attributes have changed.
    pub person: Option<Principal>,
    /// The login itself, as a key of the person.
    pub key: ApiKey,
}

/// A client has used up a refresh token.
#[derive(Clone, PartialEq, Eq)]
pub struct Renewal {
    pub tenant: TenantId,
    pub key: ApiKeyId,
    /// The number of tokens that were used up before this one.
    pub renewals: u64,
    /// The person's groups as the provider tells them now; `None` if it was not asked.
    pub groups: Option<Vec<String>>,
    /// The provider was asked, and lets the person in no more. Feature level 11.
    pub refused: bool,
    /// Replaces [`Login::provider_token`].
    pub provider_token: Vec<u8>,
}

impl fmt::Debug for Renewal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Renewal({} of {}, {})", self.renewals, self.key, self.tenant)
    }
}

impl ApiKey {
    /// Whether a secret proves the key, and no token.
    pub fn has_secret(&self) -> bool {
        self.token.is_none() && self.login.is_none()
    }

    /// Whether whoever comes by this key has shown a second factor.
    pub fn shows_second_factor(&self) -> bool {
        self.login.as_ref().is_some_and(|login| login.second_factor)
    }
}
