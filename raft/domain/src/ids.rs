//! Typed identifiers. Their form is checked once, when they are created. A short text lies in the value itself, so
//! that comparing or copying it reads no other memory.

use std::fmt;

use crate::{hex, limits};

/// Why a piece of text is not an identifier.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum IdError {
    #[error("{kind} is empty")]
    Empty { kind: &'static str },
    #[error("{kind} is {len} bytes long; at most {max} are allowed")]
    TooLong { kind: &'static str, len: usize, max: usize },
    #[error("{kind} contains {found:?}; allowed are {allowed}")]
    BadCharacter { kind: &'static str, found: char, allowed: &'static str },
}

/// Which characters a kind of identifier may hold.
#[derive(Clone, Copy)]
enum Alphabet {
    /// `a-z`, `0-9`, `-`, starting with a letter or digit: safe in URLs, host names and tool prefixes.
    Slug,
    /// Printable ASCII without spaces, quotes, backslash: email addresses, roles, generated ids.
    Name,
}

impl Alphabet {
    fn allows(self, c: char, first: bool) -> bool {
        match self {
            Alphabet::Slug => c.is_ascii_lowercase() || c.is_ascii_digit() || (c == '-' && !first),
            Alphabet::Name => {
                c.is_ascii_alphanumeric() || (!first && matches!(c, '-' | '_' | '.' | '@' | ':' | '+' | '/'))
            }
        }
    }

    fn describe(self) -> &'static str {
        match self {
            Alphabet::Slug => "a-z, 0-9 and, not first, '-'",
            Alphabet::Name => "letters, digits and, not first, any of -_.@:+/",
        }
    }
}

#[inline]
fn check(kind: &'static str, text: &str, alphabet: Alphabet, max: usize) -> Result<(), IdError> {
    if text.is_empty() {
        return Err(IdError::Empty { kind });
    }
    if text.len() > max {
        return Err(IdError::TooLong { kind, len: text.len(), max });
    }
    // All allowed characters are ASCII, so the first other byte begins a character.
    let bad = text.bytes().enumerate().position(|(at, byte)| !alphabet.allows(char::from(byte), at == 0));
    match bad.and_then(|at| text.get(at..)?.chars().next()) {
        Some(found) => Err(IdError::BadCharacter { kind, found, allowed: alphabet.describe() }),
        None => Ok(()),
    }
}

macro_rules! text_id {
    ($(#[$doc:meta])* $name:ident, $kind:literal, $alphabet:ident, $max:expr) => {
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(smol_str::SmolStr);

        impl $name {
            /// Checks and wraps `text`.
            /// Errors: `IdError` when empty, too long, or holding a character outside its alphabet.
            pub fn new(text: impl AsRef<str>) -> Result<Self, IdError> {
                let text = text.as_ref();
                check($kind, text, Alphabet::$alphabet, $max)?;
                Ok(Self(text.into()))
            }

            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}", self.0)
            }
        }

        impl AsRef<str> for $name {
            fn as_ref(&self) -> &str {
                &self.0
            }
        }

        impl std::borrow::Borrow<str> for $name {
            fn borrow(&self) -> &str {
                &self.0
            }
        }
    };
}

text_id!(
    /// A tenant, the boundary of isolation and billing. `system` belongs to the operators.
    TenantId, "tenant id", Slug, limits::SLUG_BYTES_MAX);
text_id!(
    /// A record of a kind without an id type of its own.
    RecordId, "record id", Name, limits::NAME_BYTES_MAX);
text_id!(
    /// Who applies records: a directory or repository of files.
    SourceId, "source", Name, limits::NAME_BYTES_MAX);
text_id!(
    /// A user or service account, unique within its tenant.
    PrincipalId, "principal id", Name, limits::NAME_BYTES_MAX);
text_id!(
    /// A role, unique within its tenant; built-in ids (`admin`, `developer`, `viewer`, `auditor`) are everywhere.
    RoleId, "role id", Name, limits::NAME_BYTES_MAX);
text_id!(
    /// One assignment of a role to a principal.
    GrantId, "grant id", Name, limits::NAME_BYTES_MAX);
text_id!(
    /// The public part of an API key. It identifies the record and proves nothing.
    ApiKeyId, "key id", Name, limits::NAME_BYTES_MAX);
text_id!(
    /// A tool restriction or an explicit deny.
    RuleId, "rule id", Name, limits::NAME_BYTES_MAX);
text_id!(
    /// A budget, unique within its tenant.
    BudgetId, "budget id", Name, limits::NAME_BYTES_MAX);
text_id!(
    /// An MCP server behind the gateway: the prefix of its tools' names.
    UpstreamId, "upstream id", Slug, limits::SLUG_BYTES_MAX);
text_id!(
    /// A project within a tenant.
    ProjectId, "project id", Name, limits::NAME_BYTES_MAX);
text_id!(
    /// One entry of the price book.
    PriceId, "price id", Name, limits::NAME_BYTES_MAX);
text_id!(
    /// One discount on prices.
    DiscountId, "discount id", Name, limits::NAME_BYTES_MAX);
text_id!(
    /// How the usage of some tools is measured.
    MeteringId, "metering id", Name, limits::NAME_BYTES_MAX);
text_id!(
    /// A webhook, unique within its tenant.
    WebhookId, "webhook id", Name, limits::NAME_BYTES_MAX);

/// Records about one user have its id. Both kinds of ids have the same form.
impl From<&PrincipalId> for RecordId {
    fn from(id: &PrincipalId) -> Self {
        Self(id.0.clone())
    }
}

/// Records about one key have its id. Both kinds of ids have the same form.
impl From<&ApiKeyId> for RecordId {
    fn from(id: &ApiKeyId) -> Self {
        Self(id.0.clone())
    }
}

impl RecordId {
    /// Names a record that belongs to an upstream or an alert, and to a name of any form: `OWNER/DIGEST`.
    pub fn under(owner: &impl std::fmt::Display, name: &str) -> Self {
        let digest = Digest(<sha3::Sha3_256 as sha3::Digest>::digest(name).into());
        Self(format!("{owner}/{digest}").into())
    }
}

/// Masks and offers are rules too. Both kinds of ids have the same form.
impl From<&RecordId> for RuleId {
    fn from(id: &RecordId) -> Self {
        Self(id.0.clone())
    }
}

impl From<&RuleId> for RecordId {
    fn from(id: &RuleId) -> Self {
        Self(id.0.clone())
    }
}

impl From<&RecordId> for PrincipalId {
    fn from(id: &RecordId) -> Self {
        Self(id.0.clone())
    }
}

/// The id of the operators' tenant.
pub const SYSTEM_TENANT: &str = "system";

impl TenantId {
    pub fn system() -> Self {
        static SYSTEM: std::sync::LazyLock<TenantId> =
            std::sync::LazyLock::new(|| TenantId(SYSTEM_TENANT.into()));
        SYSTEM.clone()
    }

    pub fn is_system(&self) -> bool {
        &*self.0 == SYSTEM_TENANT
    }
}

impl PrincipalId {
    /// The name under which a cluster member acts for itself.
    pub fn of_node(node: NodeId) -> Self {
        Self(format!("node-{node}").into())
    }
}

macro_rules! number_id {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
        pub struct $name(pub u64);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}", self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{}", self.0)
            }
        }
    };
}

number_id!(
    /// A cluster member. Its number comes from the log and is never reused.
    NodeId);
number_id!(
    /// One life of a node's journal, from one start to the next. Its number comes from the log and is larger than all
    /// before it.
    Incarnation);
number_id!(
    /// Position in the audit chain, from 1.
    AuditIndex);
number_id!(
    /// Index of the log entry that last changed what decisions depend on.
    Revision);

macro_rules! bytes_id {
    ($(#[$doc:meta])* $name:ident, $len:literal) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
        pub struct $name(pub [u8; $len]);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(hex::encode_into(&self.0, &mut [0; 2 * $len]).map_err(|_| fmt::Error)?)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{self}")
            }
        }

        impl $name {
            /// Returns what `Display` writes, without the cost of a formatter.
            pub fn to_hex(&self) -> String {
                hex::encode(&self.0)
            }

            /// Reads the hexadecimal text that `Display` writes; `None` when it is anything else.
            pub fn parse_hex(text: &str) -> Option<Self> {
                hex::decode_into(text, &mut [0; $len]).ok()?.try_into().ok().map(Self)
            }
        }
    };
}

bytes_id!(
    /// Identifies one administrative write, so that retrying it is safe.
    CommandId, 16);
bytes_id!(
    /// The keyed hash of the id of a patient or customer.
    SubjectHash, 16);
bytes_id!(
    /// Identifies one call through the gateway.
    CallId, 16);
bytes_id!(
    /// A keyed digest of a prompt, its caller and its model.
    PromptId, 16);
bytes_id!(
    /// Identifies one decision. A refused caller quotes it when asking why.
    DecisionId, 16);
bytes_id!(
    /// Identifies one MCP session (the token's inner id, not the token).
    McpSessionId, 16);
bytes_id!(
    /// Identifies the key under which one user's data is encrypted.
    SubjectKeyId, 16);
bytes_id!(
    /// A SHA3-256 digest or hash, or one of the Merkle tree's.
    Digest, 32);
bytes_id!(
    /// An ed25519 public key.
    PublicKey, 32);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slug_bytes_max_and_alphabet() {
        assert!(TenantId::new("a".repeat(limits::SLUG_BYTES_MAX)).is_ok());
        let over = UpstreamId::new("a".repeat(limits::SLUG_BYTES_MAX + 1));
        assert!(matches!(over, Err(IdError::TooLong { kind: "upstream id", len: 33, max: 32 })));
        for good in ["a", "0", "a-b", "a-", "x9"] {
            assert!(TenantId::new(good).is_ok(), "{good}");
        }
        for bad in ["", "-a", "A", "a_b", "a.b", "a b", "ä", "a\0", "a/b"] {
            assert!(TenantId::new(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn name_bytes_max_and_alphabet() {
        assert!(PrincipalId::new("a".repeat(limits::NAME_BYTES_MAX)).is_ok());
        assert!(RoleId::new("a".repeat(limits::NAME_BYTES_MAX + 1)).is_err());
        for good in ["ann@example.com", "A", "team/a:b+c", "x_y-z.0"] {
            assert!(PrincipalId::new(good).is_ok(), "{good}");
        }
        for bad in ["", "@a", "-a", "a b", "a\"b", "a\\b", "a\n", "é"] {
            assert!(PrincipalId::new(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn generated_ids_are_valid() {
        assert_eq!(TenantId::new(SYSTEM_TENANT).unwrap(), TenantId::system());
        assert!(TenantId::system().is_system() && !TenantId::new("systems").unwrap().is_system());
        let node = PrincipalId::of_node(NodeId(u64::MAX));
        assert_eq!(PrincipalId::new(node.as_str()).unwrap(), node);
    }

    #[test]
    fn hexadecimal_id_is_read_back_from_its_text() {
        let id = CommandId([0, 1, 0x7f, 0x80, 0xff, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15]);
        assert_eq!(id.to_string(), "00017f80ff05060708090a0b0c0d0e0f");
        assert_eq!(id.to_hex(), id.to_string());
        assert_eq!(CommandId::parse_hex(&id.to_string()), Some(id));
        for bad in [
            "",
            "00",
            &"0".repeat(31),
            &"0".repeat(33),
            &"g".repeat(32),
            &"é".repeat(16),
            &"+1".repeat(16),
            &"AB".repeat(16),
        ] {
            assert_eq!(CommandId::parse_hex(bad), None, "{bad}");
        }
    }
}
