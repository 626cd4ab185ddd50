//! What a person shows to the gateway itself: passwords and second factors. Nodes check them; `apply` counts and locks.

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
    /// How a person proves itself.
    Method {
        Password = "password",
        Totp = "totp",
        WebAuthn = "webauthn",
        Sms = "sms",
        BackupCode = "backup_code",
    }
}

impl Method {
    /// The second factors that a person can set up. Backup codes come with them.
    pub const FACTORS: [Self; 3] = [Self::WebAuthn, Self::Totp, Self::Sms];
}

named! {
    /// What is counted, and locked, by itself.
    Counter {
        /// Wrong passwords from anywhere: the only one that a stranger can lock.
        Password = "password",
        /// Wrong passwords from browsers in which the person has logged in before.
        KnownBrowser = "known_browser",
        SecondFactor = "second_factor",
        /// Text messages that were sent and not answered.
        Messages = "messages",
        /// Text messages to numbers that are not the person's yet. No success clears it.
        NewNumbers = "new_numbers",
    }
}

named! {
    /// What a person did.
    Step {
        Failed = "fail",
        Passed = "pass",
        /// Asked for a code by text message.
        AskedForCode = "send_code",
        /// Followed an invitation, and chose a password or a passkey.
        Accepted = "accept",
        /// Set up a second factor, and showed that it works.
        Added = "add",
        /// Chose another password, or got new backup codes.
        Changed = "change",
        Removed = "remove",
        /// Went on with a login that waited for a second factor.
        Finished = "finish",
    }
}

/// A step of a person, as a node has verified it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Proof {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    pub provider: RecordId,
    pub step: Step,
    pub method: Option<Method>,
    /// `None` for what cannot be guessed.
    pub counter: Option<Counter>,
    /// The version of the credential that the node judged by. So a code counts once in the whole cluster.
    pub version: u64,
    /// The login within which it happens.
    pub login: Option<ApiKeyId>,
    /// What the credential holds afterwards; `None`: the same.
    pub kept: Option<Kept>,
}

/// The fields of [`crate::model::Credential`] that nodes write.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Kept {
    pub secrets: Confidential,
    pub methods: Vec<String>,
    pub names: Vec<String>,
}

/// An administrator helps a person in. It always lifts all locks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reset {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    /// Takes all second factors away, and ends all logins. With an invitation, the password goes too.
    pub factors: bool,
    /// The id and the keyed hash of a secret with which the person chooses a password.
    pub invitation: Option<(ApiKeyId, Digest)>,
}
