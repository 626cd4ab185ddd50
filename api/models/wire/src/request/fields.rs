//! Reads the fields that a decision depends on, and refuses spellings on which JSON parsers disagree.

use std::ops::RangeInclusive;

use super::RequestError;
use super::rewrite::Slot;
use crate::json::{Cursor, Value};

/// Some servers read counts into 32 bits, where a larger one turns negative and means "unlimited".
pub const COUNT_MAX: u64 = (1 << 31) - 1;
/// Longer than any known key.
const KEY_BYTES_MAX: usize = 32;

/// The known members of one object.
pub struct Fields<'a> {
    object: Value<'a>,
    found: Vec<(&'static str, Value<'a>)>,
}

impl<'a> Fields<'a> {
    /// Consumes an object. `member` must consume the value of each known key.
    pub fn read(
        cursor: &mut Cursor<'a>,
        known: &[&[&'static str]],
        member: impl FnMut(&mut Cursor<'a>, &'static str) -> Result<(), RequestError>,
    ) -> Result<Self, RequestError> {
        Self::read_all(cursor, known, member, |_| ())
    }

    /// Like [`Self::read`]. `other` gets each unknown key.
    pub fn read_all(
        cursor: &mut Cursor<'a>,
        known: &[&[&'static str]],
        mut member: impl FnMut(&mut Cursor<'a>, &'static str) -> Result<(), RequestError>,
        mut other: impl FnMut(Value<'a>),
    ) -> Result<Self, RequestError> {
        let mut found: Vec<(&'static str, Value<'a>)> = Vec::new();
        let object = cursor.spanned(|cursor| {
            cursor.object::<RequestError>(|cursor, key| {
                let Some(name) = recognize(key, known)? else {
                    other(key);
                    return Ok(cursor.skip()?);
                };
                if found.iter().any(|(earlier, _)| *earlier == name) {
                    return Err(RequestError::Ambiguous(format!("`{name}` appears twice. Send it once.")));
                }
                found.push((name, cursor.spanned(|cursor| member(cursor, name))?));
                Ok(())
            })
        })?;
        Ok(Self { object, found })
    }

    /// The known members of the object under `name`.
    pub fn object(&self, name: &str, known: &[&'static str]) -> Result<Option<Self>, RequestError> {
        let Some(value) = self.get(name) else { return Ok(None) };
        if !value.is_object() {
            return Err(RequestError::expected(name, "an object"));
        }
        Self::read(&mut value.cursor(), &[known], |cursor, _| Ok(cursor.skip()?)).map(Some)
    }

    pub fn bytes(&self) -> u64 {
        self.object.raw().len() as u64
    }

    /// A member, unless it is null.
    pub fn get(&self, name: &str) -> Option<Value<'a>> {
        self.written(name)?.non_null()
    }

    pub fn has(&self, name: &str, text: &str) -> bool {
        self.get(name).is_some_and(|value| value.is(text))
    }

    /// The first of `names` whose value asks for something.
    pub fn any_set(&self, names: &[&str]) -> Option<&'static str> {
        self.found
            .iter()
            .find(|(name, value)| names.contains(name) && !value.is_unset())
            .map(|(name, _)| *name)
    }

    pub fn text(&self, name: &str, bytes_max: usize) -> Result<Option<String>, RequestError> {
        let Some(value) = self.get(name) else { return Ok(None) };
        match value.as_str() {
            Some(text) if (1..=bytes_max).contains(&text.len()) && !text.contains(char::is_control) => {
                Ok(Some(text.into_owned()))
            }
            _ => Err(RequestError::expected(name, &format!("a printable string of 1 to {bytes_max} bytes"))),
        }
    }

    pub fn count(&self, name: &str, range: RangeInclusive<u64>) -> Result<Option<u64>, RequestError> {
        let Some(value) = self.get(name) else { return Ok(None) };
        value.as_u64().filter(|count| range.contains(count)).map(Some).ok_or_else(|| {
            let (min, max) = range.into_inner();
            RequestError::expected(name, &format!("an integer from {min} to {max}, written with digits only"))
        })
    }

    pub fn flag(&self, name: &str) -> Result<bool, RequestError> {
        match self.get(name).map(Value::raw) {
            Some(b"true") => Ok(true),
            Some(b"false") | None => Ok(false),
            Some(_) => Err(RequestError::expected(name, "true or false")),
        }
    }

    /// Where a value for `name` is written. An empty object takes only one new member.
    pub fn slot(&self, name: &'static str) -> Slot {
        if let Some(value) = self.written(name) {
            return Slot::Replace(value.span());
        }
        let is_first = matches!(self.object.raw(), [_, inner @ .., _] if inner.trim_ascii().is_empty());
        Slot::Append { name, at: self.object.span().end - 1, is_first }
    }

    fn written(&self, name: &str) -> Option<Value<'a>> {
        self.found.iter().find(|(key, _)| *key == name).map(|(_, value)| *value)
    }
}

fn recognize(key: Value<'_>, known: &[&[&'static str]]) -> Result<Option<&'static str>, RequestError> {
    let names = || known.iter().copied().flatten().copied();
    let written = key.unquoted().unwrap_or_default();
    if let Some(name) = names().find(|name| name.as_bytes() == written) {
        return Ok(Some(name));
    }
    let key = key.as_str().ok_or_else(|| RequestError::Invalid("A key is not valid Unicode.".to_owned()))?;
    let key = folded(&key);
    match names().find(|name| name.bytes().filter(|byte| *byte != b'_').eq(key.bytes())) {
        Some(name) => Err(RequestError::Ambiguous(format!(
            "A key differs from `{name}` only in case, separators or escapes. Write it exactly so."
        ))),
        None => Ok(None),
    }
}

/// A key as the laxest parsers compare it: Go ignores case, also of `ſ` and the Kelvin sign; Protobuf accepts camel
/// case; and C stops at a NUL.
pub fn folded(key: &str) -> String {
    let letters = key.chars().take_while(|c| *c != '\0').filter(|c| !matches!(c, '_' | '-'));
    let fold = |c: char| match c {
        '\u{17f}' => 's',
        '\u{212a}' => 'k',
        '\u{130}' | '\u{131}' => 'i',
        _ => c.to_ascii_lowercase(),
    };
    letters.take(KEY_BYTES_MAX).map(fold).collect()
}
