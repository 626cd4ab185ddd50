//! Steps through JSON, or the Python literals that look like it. It validates nothing.

use std::borrow::Cow;

#[derive(Clone, Copy)]
pub(super) struct Tokens<'t>(pub(super) &'t str);

impl<'t> Tokens<'t> {
    /// Goes to the next value or bracket, and past it if it is `bracket`.
    pub(super) fn passes(&mut self, bracket: u8) -> bool {
        self.peek() == Some(bracket) && self.take(1).is_some()
    }

    pub(super) fn peek(&mut self) -> Option<u8> {
        let gap =
            self.0.bytes().position(|byte| !matches!(byte, b' ' | b'\t' | b'\n' | b'\r' | b',' | b':'))?;
        self.take(gap)?;
        self.0.bytes().next()
    }

    /// Returns the text of the next value or name, of any depth. `None` if there is none, or if it is not closed.
    pub(super) fn value(&mut self) -> Option<&'t str> {
        self.peek()?;
        let (bytes, mut at, mut depth) = (self.0.as_bytes(), 0, 0usize);
        while let Some(&byte) = bytes.get(at) {
            match byte {
                b'"' | b'\'' => at = closing_quote(bytes, at + 1, byte)?,
                b'[' | b'{' | b'(' => depth += 1,
                b']' | b'}' | b')' | b',' | b':' | b' ' | b'\t' | b'\n' | b'\r' if depth == 0 => break,
                b']' | b'}' | b')' => depth -= 1,
                _ => {}
            }
            at += 1;
        }
        (at > 0 && depth == 0).then(|| self.take(at))?
    }

    fn take(&mut self, length: usize) -> Option<&'t str> {
        let (taken, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(taken)
    }
}

fn closing_quote(bytes: &[u8], mut at: usize, quote: u8) -> Option<usize> {
    loop {
        at += memchr::memchr2(quote, b'\\', bytes.get(at..)?)?;
        if bytes.get(at)? == &quote {
            return Some(at);
        }
        at += 2;
    }
}

/// `None` for what is no JSON string, or has escapes that give no text.
pub(super) fn unquoted(quoted: &str) -> Option<Cow<'_, str>> {
    let plain = quoted.strip_prefix('"')?.strip_suffix('"')?;
    if plain.contains('\\') { serde_json::from_str(quoted).ok().map(Cow::Owned) } else { Some(plain.into()) }
}

/// Also reads Python's strings, and those with a broken escape.
pub(super) fn any_string(quoted: &str) -> Option<Cow<'_, str>> {
    unquoted(quoted).or_else(|| {
        let plain =
            ['"', '\''].into_iter().find_map(|quote| quoted.strip_prefix(quote)?.strip_suffix(quote))?;
        Some(crate::unescape(plain).map_or(Cow::Borrowed(plain), Cow::Owned))
    })
}

pub(super) fn quoted(text: &str) -> String {
    serde_json::to_string(text).unwrap_or_default()
}
