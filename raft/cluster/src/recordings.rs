//! The recorded content of calls, as the recorder encrypts it and administration reads it.

use std::fmt;
use std::pin::Pin;

use only1mcp_domain::ids::CallId;
use only1mcp_domain::model::{CallPart, EncryptedSlot};
use only1mcp_domain::time::TimestampMs;

/// The plaintext of one recording. It names its call and part, so that it cannot be passed off as another's.
#[derive(Clone, PartialEq, Eq)]
pub struct RecordedText {
    pub call: CallId,
    pub part: CallPart,
    pub text: String,
    /// The size of the text before it was truncated.
    pub bytes: u64,
    /// Whether masks changed it after its digest was taken.
    pub is_masked: bool,
}

impl RecordedText {
    pub fn is_truncated(&self) -> bool {
        (self.text.len() as u64) < self.bytes
    }

    /// Calls `encrypt` with the fields of its slot. Their names are persisted.
    pub fn with_fields<T>(&self, encrypt: impl FnOnce(&[(&str, &str)]) -> T) -> T {
        let (call, bytes) = (self.call.to_string(), self.bytes.to_string());
        encrypt(&[
            ("call", call.as_str()),
            ("part", self.part.name()),
            ("bytes", bytes.as_str()),
            ("masked", if self.is_masked { "true" } else { "false" }),
            ("text", self.text.as_str()),
        ])
    }

    /// Reads decrypted fields; `None` unless they are the recording of this part of this call.
    pub fn from_fields(call: CallId, part: CallPart, fields: Vec<(String, String)>) -> Option<Self> {
        let mut fields: std::collections::BTreeMap<String, String> = fields.into_iter().collect();
        if *fields.get("call")? != call.to_string() || fields.get("part")? != part.name() {
            return None;
        }
        let (bytes, is_masked) = (fields.get("bytes")?.parse().ok()?, fields.get("masked")?.parse().ok()?);
        Some(Self { call, part, text: fields.remove("text")?, bytes, is_masked })
    }
}

impl fmt::Debug for RecordedText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RecordedText({}, {}, {} bytes)", self.call, self.part.name(), self.bytes)
    }
}

/// The outcome of looking for a recording on all members.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RecordingSearch {
    Found(EncryptedSlot),
    /// Every member answered, and none has it.
    Missing,
    /// It was not found, but a member did not answer or cannot read its files.
    Incomplete,
}

/// Finds recordings, wherever they are stored.
pub trait RecordingsPort: Send + Sync + 'static {
    /// `admitted_at` is the admitting node's clock, as in the admission's event.
    fn find(
        &self,
        call: CallId,
        admitted_at: TimestampMs,
        part: CallPart,
    ) -> Pin<Box<dyn Future<Output = RecordingSearch> + Send + '_>>;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_read_only_as_their_own_call_and_part() {
        let (call, part) = (CallId([1; 16]), CallPart::Result);
        let recorded = RecordedText { call, part, text: "{\"a".to_owned(), bytes: 9, is_masked: true };
        let fields: Vec<(String, String)> = recorded.with_fields(|fields| {
            fields.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
        });
        assert_eq!(RecordedText::from_fields(call, part, fields.clone()).as_ref(), Some(&recorded));
        assert_eq!(RecordedText::from_fields(CallId([2; 16]), part, fields.clone()), None);
        assert_eq!(RecordedText::from_fields(call, CallPart::Arguments, fields), None);
        assert!(recorded.is_truncated() && !format!("{recorded:?}").contains("{\""));
    }
}
