//! Local authentication: passwords and second factors. Nodes verify them; `apply` counts failures and locks accounts.

use crate::ids::{ApiKeyId, Digest, PrincipalId, RecordId, TenantId};
use crate::model::Confidential;

/// An enum that is stored by the names of its values. Append only.
macro_rules! named {
    ($(#[$doc:meta])* $kind:ident { $($(#[$value_doc:meta])* $value:ident = $name:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum $kind {
            $($(#[$value_doc])* $value,)*
        }

        impl $kind {
            pub const ALL: &'static [Self] = &[$(Self::$value,)*];

            pub fn name(self) -> &'static str {
                match self { $(Self::$value => $name,)* }
            }

            pub fn parse(name: &str) -> Option<Self> {
                Self::ALL.iter().copied().find(|value| value.name() == name)
            }
        }
    };
}

pub(crate) use named;

named! {
    /// An authentication method.
    Method {
        Password = "password",
        Totp = "totp",
        WebAuthn = "webauthn",
        Sms = "sms",
        BackupCode = "backup_code",
    }
}

impl Method {
    /// The second factors that a user can set up. Backup codes come with them.
    pub const FACTORS: [Self; 3] = [Self::WebAuthn, Self::Totp, Self::Sms];
}

named! {
    /// A failure counter with its own lockout.
    Counter {
        /// Wrong passwords from anywhere: the only one that an unauthenticated caller can lock.
        Password = "password",
        /// Wrong passwords from browsers in which the user has logged in before.
        KnownBrowser = "known_browser",
        SecondFactor = "second_factor",
        /// Text messages that were sent and not answered.
        Messages = "messages",
        /// Text messages to numbers that are not the user's yet. No success clears it.
        NewNumbers = "new_numbers",
    }
}

named! {
    /// An authentication step.
    AuthStep {
        Failed = "fail",
        Passed = "pass",
        /// Asked for a code by text message.
        AskedForCode = "send_code",
        /// Accepted an invitation and chose a password or a passkey.
        Accepted = "accept",
        /// Enrolled and verified a second factor.
        Added = "add",
        /// Chose another password, or got new backup codes.
        Changed = "change",
        Removed = "remove",
        /// Continued a login that was waiting for a second factor.
        Finished = "finish",
    }
}

/// An authentication step, as verified by a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Proof {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    pub provider: RecordId,
    pub step: AuthStep,
    pub method: Option<Method>,
    /// `None` for methods that cannot be guessed.
    pub counter: Option<Counter>,
    /// The credential version that the node verified against. This makes a code single-use across the cluster.
    pub version: u64,
    /// The login within which it happens.
    pub login: Option<ApiKeyId>,
    /// What the credential holds afterwards; `None`: the same.
    pub kept: Option<StoredSecrets>,
}

/// The fields of [`crate::model::Credential`] that nodes write.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredSecrets {
    pub secrets: Confidential,
    pub methods: Vec<String>,
    pub names: Vec<String>,
}

/// An administrator's reset of a user's credentials. It always clears all lockouts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reset {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    /// Removes all second factors and ends all logins. With an invitation, the password is removed too.
    pub factors: bool,
    /// The id and the keyed hash of a secret with which the user chooses a password.
    pub invitation: Option<(ApiKeyId, Digest)>,
    /// See [`crate::model::Invitation`].
    pub address: String,
    pub is_unseen: bool,
}
