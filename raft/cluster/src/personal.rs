//! The port for protecting personal data: generations of personal keys, and the keys of tenants whose data stays in a
//! region. It hides both from all other crates; most clusters use neither.

use std::borrow::Cow;
use std::pin::Pin;

use only1mcp_domain::State;
use only1mcp_domain::activity::{Caller, Record};
use only1mcp_domain::audit::{AuditEvent, DigestKey};
use only1mcp_domain::command::Entry;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::erasable::{self, Erasable};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::{EncryptedSlot, SlotPart, Tags, Upstream};

/// The result of decrypting part of a record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Opened {
    Open {
        /// Names and values.
        fields: Vec<(String, String)>,
        /// Attributes of a principal whose data stays in a region. Those of other principals are not encrypted.
        attributes: Tags,
    },
    /// The key was destroyed, so nobody can read the data anymore.
    Erased,
    /// The data stays in the named region, and this node is in another one.
    Elsewhere(String),
    /// This node lacks the key.
    Sealed,
}

impl Opened {
    /// Returns the state as the API names it.
    pub fn status(&self) -> Cow<'static, str> {
        match self {
            Self::Open { .. } => "open".into(),
            Self::Erased => "erased".into(),
            Self::Elsewhere(region) => format!("sealed:{region}").into(),
            Self::Sealed => "sealed".into(),
        }
    }
}

/// The key of the current generation, wrapped for a recovery key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WrappedGenerationKey {
    pub generation: u32,
    pub wrapped: Vec<u8>,
}

/// Why an entry's personal data could not be encrypted. The entry must not be proposed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum NotEncrypted {
    #[error("the tenant's data stays in region {region}")]
    Elsewhere { region: String },
    #[error("{detail}")]
    TenantKey { detail: String },
    #[error("this node has no key for personal data at the moment")]
    NoKey,
}

/// Resolves once an entry is encrypted.
pub type Encrypting<'a> = Pin<Box<dyn Future<Output = Result<(), NotEncrypted>> + Send + 'a>>;

/// Encrypts personal data before it is written, and decrypts it for authorized readers.
pub trait PersonalPort: Send + Sync + 'static {
    /// Encrypts the caller's address and user agent. They are removed if records have to be encrypted and these
    /// cannot be.
    fn seal(&self, caller: &mut Caller);

    /// Turns the free text that a caller chose, such as a resource's URI, into erasable text.
    fn encrypt_texts(&self, _record: &mut Record) {}

    /// Returns the [stored form](only1mcp_domain::agent_session) of the id that `caller` sends in `tenant`.
    fn stored_session(&self, _caller: (&TenantId, &PrincipalId), _tenant: &TenantId, id: &str) -> String {
        id.to_owned()
    }

    /// Encrypts the personal data in an entry that is to be proposed.
    fn seal_entry<'a>(&'a self, entry: &'a mut Entry) -> Encrypting<'a>;

    /// Checks whether this node may serve a tenant's calls. It may not if the tenant's data stays in another region.
    fn serves(&self, state: &State, tenant: &TenantId) -> Result<(), Reason>;

    /// Returns the attributes of a principal if they are encrypted in its record.
    fn attributes(&self, state: &State, tenant: &TenantId, principal: &PrincipalId) -> Option<Tags>;

    /// Decrypts a part with the keys of `state`. Data that is erased in that state cannot be decrypted.
    fn open(&self, state: &State, part: SlotPart, slot: &EncryptedSlot) -> Opened;

    /// Decrypts an erasable text of `tenant`, or returns why it cannot, such as `[erased]`.
    fn open_erasable(&self, _state: &State, _tenant: &TenantId, text: Erasable<'_>) -> String {
        text.to_string()
    }

    /// Returns a text of `tenant` with its erasable parts decrypted.
    fn reveal(&self, state: &State, tenant: &TenantId, text: &str) -> String {
        erasable::replace(text, |found| self.open_erasable(state, tenant, found))
    }

    /// Returns an event with its erasable texts decrypted. Its digest covers only the original.
    fn reveal_event<'e>(&self, state: &State, event: &'e AuditEvent) -> Cow<'e, AuditEvent> {
        event.replace_erasable(|found| self.open_erasable(state, &event.tenant_of_texts(), found))
    }

    /// Returns the key for the digests of a person's calls; `None` if the person has none, or this node cannot open it.
    fn digest_key(&self, _state: &State, _tenant: &TenantId, _principal: &PrincipalId) -> Option<DigestKey> {
        None
    }

    /// Returns the key for pseudonyms of erasable texts; `None` if this node lacks it.
    fn pseudonym_key(&self, state: &State, tenant: &TenantId) -> Option<DigestKey> {
        DigestKey::of_pseudonyms(state, tenant)
    }

    /// Returns the upstream with readable secrets, or `None` if this node cannot open them.
    fn upstream(&self, state: &State, record: &Upstream) -> Option<Upstream>;

    /// Wraps the key of the current generation for the recovery key `recovery_public`, which is in PEM.
    /// Errors: why that fails, as text for the caller.
    fn wrap_generation_key(
        &self,
        state: &State,
        recovery_public: &str,
    ) -> Result<WrappedGenerationKey, String>;
}

/// Encrypts nothing. For clusters without encrypted records.
pub struct NoEncryption;

impl PersonalPort for NoEncryption {
    fn seal(&self, _: &mut Caller) {}

    fn seal_entry<'a>(&'a self, _: &'a mut Entry) -> Encrypting<'a> {
        Box::pin(async { Ok(()) })
    }

    fn serves(&self, _: &State, _: &TenantId) -> Result<(), Reason> {
        Ok(())
    }

    fn attributes(&self, _: &State, _: &TenantId, _: &PrincipalId) -> Option<Tags> {
        None
    }

    fn open(&self, _: &State, _: SlotPart, _: &EncryptedSlot) -> Opened {
        Opened::Sealed
    }

    fn upstream(&self, _: &State, record: &Upstream) -> Option<Upstream> {
        record.secrets.is_none().then(|| record.clone())
    }

    fn wrap_generation_key(&self, _: &State, _: &str) -> Result<WrappedGenerationKey, String> {
        Err("personal data is not encrypted in this cluster".to_owned())
    }
}
