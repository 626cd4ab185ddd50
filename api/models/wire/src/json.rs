//! A JSON reader that reports where values are. With serde, a value's position costs another pass for each level of
//! nesting.
//!
//! Source: RFC 8259. The encoding is not checked here, so that one broken character does not lose an answer's usage.

use std::borrow::Cow;
use std::ops::Range;

use memchr::memmem::Finder;

/// Above the limit for requests, because answers repeat parts of their request at a deeper level.
const ANSWER_DEPTH_MAX: usize = 512;

/// The text is not JSON, or is nested too deeply, at this offset.
pub struct Malformed(pub usize);

/// A position in a document.
pub struct Cursor<'a> {
    document: &'a [u8],
    at: usize,
    depth_left: usize,
}

impl<'a> Cursor<'a> {
    pub fn new(document: &'a [u8], depth_max: usize) -> Self {
        Self { document, at: 0, depth_left: depth_max }
    }

    /// Skips white space and returns the next byte.
    pub fn peek(&mut self) -> Option<u8> {
        loop {
            match self.document.get(self.at) {
                Some(b' ' | b'\t' | b'\n' | b'\r') => self.at += 1,
                next => return next.copied(),
            }
        }
    }

    /// Checks that only white space remains.
    pub fn finish(mut self) -> Result<(), Malformed> {
        if self.peek().is_none() { Ok(()) } else { Err(Malformed(self.at)) }
    }

    /// Returns the value that `read` consumes.
    pub fn spanned<E>(&mut self, read: impl FnOnce(&mut Self) -> Result<(), E>) -> Result<Value<'a>, E> {
        self.peek();
        let start = self.at;
        read(self)?;
        Ok(Value { document: self.document, start, end: self.at })
    }

    /// Consumes any value.
    pub fn value(&mut self) -> Result<Value<'a>, Malformed> {
        self.spanned(Self::skip)
    }

    pub fn skip(&mut self) -> Result<(), Malformed> {
        match self.peek() {
            Some(b'"') => self.string(),
            Some(b'{') => self.object(|cursor, _| cursor.skip()),
            Some(b'[') => self.array(Self::skip),
            Some(b't') => self.literal(b"true"),
            Some(b'f') => self.literal(b"false"),
            Some(b'n') => self.literal(b"null"),
            _ => self.number(),
        }
    }

    /// Consumes an object. `member` gets each key, and must consume its value.
    pub fn object<E: From<Malformed>>(
        &mut self,
        mut member: impl FnMut(&mut Self, Value<'a>) -> Result<(), E>,
    ) -> Result<(), E> {
        self.sequence(b'{', b'}', |cursor| {
            let key = cursor.spanned(Self::string)?;
            cursor.require(b':')?;
            member(cursor, key)
        })
    }

    /// Consumes an array. `item` must consume one value.
    pub fn array<E: From<Malformed>>(
        &mut self,
        item: impl FnMut(&mut Self) -> Result<(), E>,
    ) -> Result<(), E> {
        self.sequence(b'[', b']', item)
    }

    fn sequence<E: From<Malformed>>(
        &mut self,
        open: u8,
        close: u8,
        mut item: impl FnMut(&mut Self) -> Result<(), E>,
    ) -> Result<(), E> {
        self.require(open)?;
        self.depth_left = self.depth_left.checked_sub(1).ok_or(Malformed(self.at))?;
        if self.peek() != Some(close) {
            item(self)?;
            while self.require(b',').is_ok() {
                item(self)?;
            }
        }
        self.depth_left += 1;
        Ok(self.require(close)?)
    }

    fn rest(&self) -> &'a [u8] {
        self.document.get(self.at..).unwrap_or_default()
    }

    fn eat(&mut self, byte: u8) -> bool {
        let found = self.document.get(self.at) == Some(&byte);
        self.at += usize::from(found);
        found
    }

    fn require(&mut self, byte: u8) -> Result<(), Malformed> {
        self.peek();
        if self.eat(byte) { Ok(()) } else { Err(Malformed(self.at)) }
    }

    fn literal(&mut self, word: &[u8]) -> Result<(), Malformed> {
        if word.iter().all(|byte| self.eat(*byte)) { Ok(()) } else { Err(Malformed(self.at)) }
    }

    fn number(&mut self) -> Result<(), Malformed> {
        self.eat(b'-');
        if !self.eat(b'0') {
            self.digits()?;
        }
        if self.eat(b'.') {
            self.digits()?;
        }
        if self.eat(b'e') || self.eat(b'E') {
            if !self.eat(b'+') {
                self.eat(b'-');
            }
            self.digits()?;
        }
        Ok(())
    }

    fn digits(&mut self) -> Result<(), Malformed> {
        let count = self.rest().iter().take_while(|byte| byte.is_ascii_digit()).count();
        self.at += count;
        if count > 0 { Ok(()) } else { Err(Malformed(self.at)) }
    }

    fn string(&mut self) -> Result<(), Malformed> {
        self.require(b'"')?;
        loop {
            self.at += plain_prefix(self.rest());
            self.at += match self.rest() {
                [b'"', ..] => return self.require(b'"'),
                [b'\\', b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't', ..] => 2,
                [b'\\', b'u', a, b, c, d, ..] if [a, b, c, d].into_iter().all(u8::is_ascii_hexdigit) => 6,
                _ => return Err(Malformed(self.at)),
            };
        }
    }
}

/// Counts the bytes before the first quote, backslash or control character, eight at a time.
fn plain_prefix(bytes: &[u8]) -> usize {
    const ONES: u64 = u64::MAX / 0xff;
    let (words, tail) = bytes.as_chunks::<8>();
    for (index, word) in words.iter().enumerate() {
        let word = u64::from_le_bytes(*word);
        // Each subtraction sets the high bit of a byte that matches. A borrow disturbs only later bytes.
        let quote = (word ^ (ONES * 0x22)).wrapping_sub(ONES);
        let backslash = (word ^ (ONES * 0x5c)).wrapping_sub(ONES);
        let found = (quote | backslash | word.wrapping_sub(ONES * 0x20)) & !word & (ONES * 0x80);
        if found != 0 {
            return index * 8 + found.trailing_zeros() as usize / 8;
        }
    }
    words.len() * 8 + tail.iter().take_while(|byte| !matches!(byte, b'"' | b'\\' | 0..0x20)).count()
}

/// A value in a document. Its members are read on demand, and end at the first syntax error.
#[derive(Clone, Copy)]
pub struct Value<'a> {
    document: &'a [u8],
    start: usize,
    end: usize,
}

impl<'a> Value<'a> {
    /// The whole document, unchecked.
    pub fn root(document: &'a [u8]) -> Self {
        Self { document, start: 0, end: document.len() }
    }

    /// Finds the non-null values of a quoted key at any depth, without parsing what is around them. Text does not
    /// match, because its quotes are escaped.
    pub fn search(document: &'a [u8], key: &'a Finder<'a>) -> impl Iterator<Item = Self> {
        let mut cursor = Self::root(document).cursor();
        std::iter::from_fn(move || {
            loop {
                cursor.at += key.find(cursor.rest())? + key.needle().len();
                if cursor.require(b':').is_ok() && cursor.peek() != Some(b'n') {
                    return cursor.value().ok();
                }
            }
        })
    }

    pub fn cursor(self) -> Cursor<'a> {
        Cursor { document: self.document, at: self.start, depth_left: ANSWER_DEPTH_MAX }
    }

    pub fn span(self) -> Range<usize> {
        self.start..self.end
    }

    pub fn raw(self) -> &'a [u8] {
        self.document.get(self.span()).unwrap_or_default()
    }

    pub fn non_null(self) -> Option<Self> {
        (self.raw() != b"null").then_some(self)
    }

    pub fn is_object(self) -> bool {
        self.raw().starts_with(b"{")
    }

    /// Whether it is `null`, `false`, or an empty string or array.
    pub fn is_unset(self) -> bool {
        match self.raw() {
            b"null" | b"false" | b"\"\"" => true,
            [b'[', inner @ .., b']'] => inner.trim_ascii().is_empty(),
            _ => false,
        }
    }

    /// The bytes between a string's quotes, with their escapes.
    pub fn unquoted(self) -> Option<&'a [u8]> {
        match self.raw() {
            [b'"', inner @ .., b'"'] => Some(inner),
            _ => None,
        }
    }

    /// Whether it is this string, written without escapes.
    pub fn is(self, text: &str) -> bool {
        self.unquoted() == Some(text.as_bytes())
    }

    pub fn as_str(self) -> Option<Cow<'a, str>> {
        let inner = self.unquoted()?;
        if inner.contains(&b'\\') {
            return serde_json::from_slice::<String>(self.raw()).ok().map(Cow::Owned);
        }
        std::str::from_utf8(inner).ok().map(Cow::Borrowed)
    }

    /// The number, if it is written with digits only.
    pub fn as_u64(self) -> Option<u64> {
        std::str::from_utf8(self.raw()).ok()?.parse().ok()
    }

    /// An object's keys and values.
    pub fn members(self) -> impl Iterator<Item = (Self, Self)> {
        let (mut cursor, mut separator) = (self.cursor(), b'{');
        std::iter::from_fn(move || {
            cursor.require(std::mem::replace(&mut separator, b',')).ok()?;
            let key = cursor.value().ok()?;
            cursor.require(b':').ok()?;
            Some((key, cursor.value().ok()?))
        })
    }

    /// An array's items.
    pub fn items(self) -> impl Iterator<Item = Self> {
        let (mut cursor, mut separator) = (self.cursor(), b'[');
        std::iter::from_fn(move || {
            cursor.require(std::mem::replace(&mut separator, b',')).ok()?;
            cursor.value().ok()
        })
    }

    /// A member, unless it is null.
    pub fn get(self, name: &str) -> Option<Self> {
        self.members().find(|(key, _)| key.is(name))?.1.non_null()
    }

    /// Whether the member `name` is the string `text`.
    pub fn has(self, name: &str, text: &str) -> bool {
        self.get(name).is_some_and(|value| value.is(text))
    }

    /// The number at a path of keys.
    pub fn count(self, path: &[&str]) -> Option<u64> {
        let value = path.iter().try_fold(self, |value, name| value.get(name))?;
        // Some servers write counts as floats.
        value.as_u64().or_else(|| {
            let number: f64 = std::str::from_utf8(value.raw()).ok()?.parse().ok()?;
            format!("{:.0}", number.ceil()).parse().ok()
        })
    }

    /// Several members in one pass, unless they are null.
    pub fn pick<const N: usize>(self, names: [&str; N]) -> [Option<Self>; N] {
        let mut found = [None; N];
        for (key, value) in self.members() {
            if let Some((slot, _)) = found.iter_mut().zip(names).find(|(_, name)| key.is(name)) {
                *slot = value.non_null();
            }
        }
        found
    }
}

/// Whether an answer is one complete JSON value.
pub fn is_json(answer: &[u8]) -> bool {
    let mut cursor = Value::root(answer).cursor();
    cursor.skip().is_ok() && cursor.finish().is_ok()
}

/// Writes a JSON string.
pub fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}
