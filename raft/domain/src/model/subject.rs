//! Personal data and its keys. Each user has a key, which is wrapped by the key of a generation. That one is in no log,
//! row or backup. When a user's key is destroyed, everything encrypted under it becomes unreadable, wherever it was
//! copied to.
//!
//! This crate never sees a plaintext key. The proposer creates slots, wrapped keys and checks, and passes them as
//! values.

use std::fmt;

use imbl::OrdMap;

use crate::ids::{Digest, NodeId, PrincipalId, SubjectKeyId, TenantId};
use crate::time::TimestampMs;

/// Encrypted personal data. The proposer encrypts it once, and it is never encrypted again.
#[derive(Clone, PartialEq, Eq)]
pub struct EncryptedSlot {
    pub key: SubjectKeyId,
    /// The HMAC of the content under the user's key. Without that key it reveals and proves nothing.
    pub commitment: Digest,
    pub ciphertext: Vec<u8>,
}

impl fmt::Debug for EncryptedSlot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Slot({}, {} bytes)", self.key, self.ciphertext.len())
    }
}

/// A text about a user that `apply` stores and never reads. The proposer encrypts it under the user's key, so it is
/// erased with the user.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Confidential {
    /// Empty once it is encrypted.
    pub text: String,
    pub slot: Option<EncryptedSlot>,
}

impl Confidential {
    pub fn new(text: String) -> Self {
        Self { text, slot: None }
    }

    pub fn size_bytes(&self) -> usize {
        self.text.len().saturating_add(self.slot.as_ref().map_or(0, |slot| slot.ciphertext.len()))
    }
}

impl fmt::Debug for Confidential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Confidential({} bytes)", self.size_bytes())
    }
}

/// The kind of content of a slot. Numbers are persisted: append only.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum SlotPart {
    /// The actor's address and user agent.
    Context,
    /// The personal data of the changed record before the change.
    Before,
    /// The personal data of the changed record after the change.
    After,
    /// Secrets of an upstream or a user. They are in a record, and in no event.
    Secrets,
}

impl SlotPart {
    pub const ALL: [Self; 4] = [Self::Context, Self::Before, Self::After, Self::Secrets];

    /// The persisted number.
    pub fn number(self) -> u8 {
        match self {
            Self::Context => 1,
            Self::Before => 2,
            Self::After => 3,
            Self::Secrets => 4,
        }
    }

    pub fn from_number(number: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|part| part.number() == number)
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Context => "context",
            Self::Before => "before",
            Self::After => "after",
            Self::Secrets => "secrets",
        }
    }
}

/// A user's key, wrapped by the key of a generation.
#[derive(Clone, PartialEq, Eq)]
pub struct WrappedKey {
    pub id: SubjectKeyId,
    pub generation: u32,
    pub bytes: Vec<u8>,
}

impl fmt::Debug for WrappedKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "WrappedKey({}, generation {})", self.id, self.generation)
    }
}

/// The key of a tenant whose data stays in one region. Data that is encrypted under it, or under keys that it wraps,
/// can be opened only by the nodes of that region.
#[derive(Clone, PartialEq, Eq)]
pub struct TenantKey {
    pub id: SubjectKeyId,
    /// The name of the key that wraps it, as the key's provider uses it. The tenant's `encryption_key_id` refers to it.
    pub by: String,
    pub bytes: Vec<u8>,
}

impl fmt::Debug for TenantKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "TenantKey({}, by {})", self.id, self.by)
    }
}

/// The encrypted part of a principal's record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Personal {
    pub slot: EncryptedSlot,
    /// The wrapped key of a new user, in the command that creates the user. It is then stored in the user's own row.
    pub key: Option<WrappedKey>,
    /// In a command: the email address is not the one to which the open invitation went.
    pub ends_invitation: bool,
}

/// A wrapped key and the user it belongs to, see [`crate::State::subjects`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SubjectKey {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    pub key: WrappedKey,
}

/// What is kept about a user beside their record, and what no file sets. It outlives the principal.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Subject {
    pub key: Option<WrappedKey>,
    /// The reason of a legal hold, which keeps the user from being erased. Empty if there is none.
    pub hold: String,
    pub erased: Option<Erased>,
    /// When the id last lost its holder, by deletion or by adoption.
    pub vacated_at: Option<TimestampMs>,
    /// Console sessions and external tokens from before this time are refused.
    pub sessions_ended_at: Option<TimestampMs>,
    /// Fingerprints of the groups that the latest login or refresh reported.
    pub login_groups: Vec<u64>,
    /// SCIM matched the user by address alone, and no login has confirmed the match yet.
    pub is_match_unconfirmed: bool,
    /// How often the id was created again after a deletion.
    pub earlier_holders: u32,
    /// The principal of the same tenant who disabled it, unless that was an administrator.
    pub disabled_by: Option<PrincipalId>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Erased {
    /// Log time.
    pub at: TimestampMs,
    /// The generation that last wrapped the user's key. Once that generation is destroyed, copies of the wrapped key
    /// are worthless.
    pub generation: u32,
    /// The log time from which every member has destroyed that generation. It is in the future if a key-encryption key
    /// can still be restored at its provider until then.
    pub unrecoverable_since: Option<TimestampMs>,
}

/// The generations of keys that wrap users' keys.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Erasure {
    /// 0 before the first.
    pub generation: u32,
    /// Identifies the key of the generation. `None` if no member has it, as after a restore.
    pub check: Option<Digest>,
    /// Log time at which it began.
    pub since: TimestampMs,
    pub offer: Option<GenerationOffer>,
    /// An operator asked for the next generation.
    pub wanted: bool,
    /// The last report of each member.
    pub held: OrdMap<NodeId, HeldGenerations>,
}

/// A generation that begins once enough members hold its key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct GenerationOffer {
    pub generation: u32,
    pub check: Digest,
    /// The node that made the key.
    pub node: NodeId,
}

/// The generation keys that a member has on its disk, as it reports them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HeldGenerations {
    /// The oldest generation whose key it holds. It will never hold an older one.
    pub oldest: u32,
    pub newest: u32,
    /// Identifies the key of the newest generation.
    pub check: Digest,
    /// The time until which the key-encryption key of the destroyed ones can still be restored at its provider; zero if
    /// it is destroyed permanently.
    pub destroyed_at: TimestampMs,
}
