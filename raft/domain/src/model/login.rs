//! Logins: the time-limited session of a user who authenticated at an identity provider, for one client.

use std::fmt;

use crate::agent::AgentId;
use crate::ids::{ApiKeyId, RecordId, RoleId, TenantId};
use crate::model::{ApiKey, Confidential, Principal};
use crate::time::TimestampMs;

/// The login part of an API key. Such a key has no secret: it is used through short-lived tokens of this cluster.
#[derive(Clone, PartialEq, Eq)]
pub struct Login {
    pub provider: RecordId,
    /// The client's self-reported name. Since release 35 it is erasable text, and the key then has no label.
    pub client: String,
    /// Whether the user showed a second factor, at the provider or here.
    pub second_factor: bool,
    /// The refresh tokens that were used up.
    pub renewals: u64,
    pub renewed_at: TimestampMs,
    /// The provider's session id, encrypted by a node. Below feature level 37 it includes the refresh token.
    pub provider_token: Vec<u8>,
    /// No client gets the login until the user passes MFA here. The proposer sets this if a browser can be prompted,
    /// and `apply` clears it if MFA is not required.
    pub waits: bool,
    /// The idle timeout; 0: none. Set by `apply`.
    pub idle_ms: u64,
    /// The only granted roles that count, because a token's scopes give them. Empty: all.
    pub roles: Vec<RoleId>,
    /// The agent to which the login was issued.
    pub agent: Option<AgentId>,
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login")
            .field("provider", &self.provider)
            .field("renewals", &self.renewals)
            .finish_non_exhaustive()
    }
}

/// A user's authentication at an identity provider, as verified by a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NewLogin {
    /// The id of the user's [`crate::model::Link`] at that provider.
    pub link: RecordId,
    /// The user's groups that the provider's record names.
    pub groups: Vec<String>,
    /// The record of a user who has none yet, or whose name, address or attributes have changed.
    pub person: Option<Principal>,
    /// The login itself, as a key of the user.
    pub key: ApiKey,
    /// For the user's [`crate::model::Lease`], if the provider can be asked. Feature level 37.
    pub secrets: Option<Confidential>,
    /// The provider failed to report the groups, so `groups` says nothing. Feature level 37.
    pub lacks_groups: bool,
}

/// A client has used up a refresh token.
#[derive(Clone, PartialEq, Eq)]
pub struct Renewal {
    pub tenant: TenantId,
    pub key: ApiKeyId,
    /// The number of tokens that were used up before this one.
    pub renewals: u64,
    /// The user's current groups at the provider; `None` if it was not queried.
    pub groups: Option<Vec<String>>,
    /// The provider was queried and no longer accepts the user.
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
    /// Returns the key for display. A login whose client's name is encrypted gets that name back, also as its label.
    pub fn with_revealed_client(mut self, reveal: impl FnOnce(&str) -> String) -> Self {
        if let Some(login) = &mut self.login
            && self.label.is_empty()
        {
            login.client = reveal(&login.client);
            self.label.clone_from(&login.client);
        }
        self
    }

    /// Whether the key is used with a secret rather than a token.
    pub fn has_secret(&self) -> bool {
        self.token.is_none() && self.login.is_none()
    }

    /// Whether callers with this key have passed MFA.
    pub fn shows_second_factor(&self) -> bool {
        self.login.as_ref().is_some_and(|login| login.second_factor)
            || self.run().is_some_and(|run| run.second_factor)
    }
}
