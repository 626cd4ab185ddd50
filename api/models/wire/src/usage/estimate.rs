//! Estimates output tokens from the text that has passed. Hidden reasoning cannot be seen.

use crate::json::{Cursor, Malformed, Value};

pub const BYTES_PER_TOKEN: u64 = 4;
/// Members that the model did not write.
const METADATA: [&str; 9] = [
    "type",
    "role",
    "id",
    "call_id",
    "status",
    "finish_reason",
    "logprobs",
    "signature",
    "encrypted_content",
];

#[derive(Clone, Copy, Debug, Default)]
pub struct OutputEstimate {
    bytes: u64,
    pieces: u64,
}

impl OutputEstimate {
    /// Counts a delta or a whole output. Returns whether it has any text.
    pub fn add(&mut self, output: Value<'_>) -> bool {
        let before = self.bytes;
        let has_text = self.count(&mut output.cursor()).is_ok() && self.bytes > before;
        self.pieces += u64::from(has_text);
        has_text
    }

    /// A delta has at least one token.
    pub fn tokens(self) -> u64 {
        self.bytes.div_ceil(BYTES_PER_TOKEN).max(self.pieces)
    }

    fn count(&mut self, cursor: &mut Cursor<'_>) -> Result<(), Malformed> {
        match cursor.peek() {
            Some(b'[') => cursor.array(|cursor| self.count(cursor)),
            Some(b'{') => cursor.object(|cursor, key| {
                if METADATA.iter().any(|name| key.is(name)) { cursor.skip() } else { self.count(cursor) }
            }),
            _ => {
                self.bytes += cursor.value()?.as_str().map_or(0, |text| text.len() as u64);
                Ok(())
            }
        }
    }
}
