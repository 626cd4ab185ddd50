//! The agent session of a call: an id that the caller sends with the model and tool calls of one run.
//!
//! It only labels events and cost records: no decision reads it, and the state has no row for it. A UUID is stored as it
//! is. Any other id is [erasable text](crate::erasable), with the same ciphertext in every call of its principal.

use crate::limits::NAME_BYTES_MAX;

/// The detail of an event that names the session.
pub const AGENT_SESSION_DETAIL: &str = "agent_session";
/// Enough for the longest id as erasable text.
pub const STORED_BYTES_MAX: usize = 640;
/// Describes [`is_valid`] in error messages.
pub const ID_FORM: &str =
    "1 to 128 letters, digits or characters of `-_.:@`, starting with a letter or digit";

/// Whether a caller may send this id. It cannot pass for markup, a formula, erasable text or a principal's prefix.
pub fn is_valid(id: &str) -> bool {
    id.len() <= NAME_BYTES_MAX
        && id.starts_with(|c: char| c.is_ascii_alphanumeric())
        && id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:@".contains(&byte))
}

/// Whether the id is a UUID, and so not free text.
pub fn is_uuid(id: &str) -> bool {
    id.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && id.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit())
}
