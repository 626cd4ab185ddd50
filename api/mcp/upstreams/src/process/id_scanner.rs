//! Finds the id of the request that a message answers, even if the message is too long or no valid JSON. The caller
//! then gets the error immediately instead of waiting for an answer that has already come.

/// The longest part of a member's name or value that is kept. The gateway's ids are shorter.
const TOKEN_BYTES_MAX: usize = 32;

/// Scans the outermost members of an object, which may come in several parts. Keeps nothing but the members that it
/// needs.
#[derive(Default)]
pub(crate) struct IdScanner {
    depth: usize,
    in_string: bool,
    is_escaped: bool,
    name: Vec<u8>,
    token: Vec<u8>,
    id: Option<u64>,
    is_rpc: bool,
    is_request: bool,
}

impl IdScanner {
    pub(crate) fn scan(text: &str) -> Option<u64> {
        let mut scanner = Self::default();
        scanner.read(text.as_bytes());
        scanner.answered_id()
    }

    pub(crate) fn read(&mut self, part: &[u8]) {
        for byte in part {
            if self.in_string {
                match byte {
                    _ if self.is_escaped => self.is_escaped = false,
                    b'\\' => self.is_escaped = true,
                    b'"' => self.in_string = false,
                    _ => {}
                }
                self.keep(*byte);
                continue;
            }
            match byte {
                b'"' => {
                    self.in_string = true;
                    self.keep(*byte);
                }
                b'{' | b'[' => self.depth += 1,
                b'}' | b']' => {
                    self.end_member();
                    self.depth = self.depth.saturating_sub(1);
                }
                b':' if self.depth == 1 => self.name = std::mem::take(&mut self.token),
                b',' => self.end_member(),
                byte if byte.is_ascii_whitespace() => {}
                byte => self.keep(*byte),
            }
        }
    }

    /// Returns the id of the answered request. `None` if the text is no answer, such as a log line in JSON.
    pub(super) fn answered_id(&self) -> Option<u64> {
        self.id.filter(|_| self.is_rpc && !self.is_request)
    }

    fn keep(&mut self, byte: u8) {
        if self.depth == 1 && self.token.len() < TOKEN_BYTES_MAX {
            self.token.push(byte);
        }
    }

    fn end_member(&mut self) {
        if self.depth != 1 {
            return;
        }
        let value = std::mem::take(&mut self.token);
        match std::mem::take(&mut self.name).as_slice() {
            b"\"jsonrpc\"" => self.is_rpc = true,
            b"\"method\"" => self.is_request = true,
            b"\"id\"" => {
                self.id = std::str::from_utf8(&value).ok().and_then(|id| id.trim_matches('"').parse().ok());
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::IdScanner;

    #[test]
    fn id_is_found_anywhere_in_the_object() {
        for answer in [
            r#"{"jsonrpc":"2.0","id":7,"result":{"id":8,"x":NaN}}"#,
            r#"{"result":{"a":["}",{"id":9}],"b":"\"id\":1"},"jsonrpc":"2.0","id": "7" }"#,
            r#"{"id":7,"jsonrpc":"2.0","result":{"cut"#,
        ] {
            assert_eq!(IdScanner::scan(answer), Some(7), "{answer}");
        }
    }

    #[test]
    fn other_texts_have_no_answered_id() {
        for other in [
            r#"{"level":"info","id":7,"msg":"started"}"#,
            r#"{"jsonrpc":"2.0","id":7,"method":"ping"}"#,
            r#"{"jsonrpc":"2.0","result":{"id":7}}"#,
            r#"[{"jsonrpc":"2.0","id":7}]"#,
            "id: 7",
        ] {
            assert_eq!(IdScanner::scan(other), None, "{other}");
        }
    }
}
