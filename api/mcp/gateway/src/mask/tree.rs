//! JSON as a tree that can be changed. Numbers and strings keep their text, so what is not masked stays exact.

use std::borrow::Cow;

use only1mcp_domain::limits;
use serde_json::value::RawValue;

/// The most values of one text. It bounds the memory of its tree.
const VALUES_MAX: usize = 1_000_000;

#[derive(Clone, Debug)]
pub(super) enum Json<'t> {
    /// The text of a string, a number, a boolean or null.
    Leaf(Cow<'t, str>),
    List(Vec<Json<'t>>),
    Object(Vec<(Cow<'t, str>, Json<'t>)>),
}

impl<'t> Json<'t> {
    /// `None` for what is no JSON, is too deep or too large, or names a member twice, which clients read differently.
    pub(super) fn parse(text: &'t str) -> Option<Self> {
        let valid: &RawValue = serde_json::from_str(text).ok()?;
        TreeParser { rest: valid.get(), values_left: VALUES_MAX }.value(limits::JSON_DEPTH_MAX)
    }

    pub(super) fn string(text: &str) -> Self {
        Self::Leaf(serde_json::to_string(text).unwrap_or_default().into())
    }

    pub(super) fn object(members: impl IntoIterator<Item = (&'t str, Option<Self>)>) -> Self {
        Self::Object(members.into_iter().filter_map(|(name, value)| Some((name.into(), value?))).collect())
    }

    pub(super) fn leaf(&self) -> Option<&str> {
        match self {
            Self::Leaf(text) => Some(text),
            Self::List(_) | Self::Object(_) => None,
        }
    }

    pub(super) fn is_string(&self) -> bool {
        self.leaf().is_some_and(|text| text.starts_with('"'))
    }

    pub(super) fn is_number(&self) -> bool {
        self.leaf().is_some_and(|text| text.starts_with(|c: char| c == '-' || c.is_ascii_digit()))
    }

    /// `None` for what is no string, or has escapes that give no text.
    pub(super) fn text(&self) -> Option<Cow<'_, str>> {
        unquoted(self.leaf()?)
    }

    pub(super) fn get(&self, name: &str) -> Option<&Self> {
        let Self::Object(members) = self else { return None };
        members.iter().find(|(found, _)| found == name).map(|(_, value)| value)
    }

    /// Takes a member out of an object.
    pub(super) fn take(&mut self, name: &str) -> Option<Self> {
        let Self::Object(members) = self else { return None };
        Some(members.remove(members.iter().position(|(found, _)| found == name)?).1)
    }

    pub(super) fn into_elements(self) -> Vec<Self> {
        match self {
            Self::List(elements) => elements,
            Self::Leaf(_) | Self::Object(_) => vec![self],
        }
    }

    pub(super) fn to_text(&self) -> String {
        let mut out = String::new();
        self.write(&mut out);
        out
    }

    fn write(&self, out: &mut String) {
        match self {
            Self::Leaf(text) => out.push_str(text),
            Self::List(elements) => {
                out.push('[');
                for (at, element) in elements.iter().enumerate() {
                    out.extend((at > 0).then_some(','));
                    element.write(out);
                }
                out.push(']');
            }
            Self::Object(members) => {
                out.push('{');
                for (at, (name, value)) in members.iter().enumerate() {
                    out.extend((at > 0).then_some(','));
                    match name {
                        // It stood there without an escape.
                        Cow::Borrowed(name) => out.extend(["\"", name, "\""]),
                        Cow::Owned(name) => Self::string(name).write(out),
                    }
                    out.push(':');
                    value.write(out);
                }
                out.push('}');
            }
        }
    }
}

fn unquoted(quoted: &str) -> Option<Cow<'_, str>> {
    let plain = quoted.strip_prefix('"')?.strip_suffix('"')?;
    if plain.contains('\\') { serde_json::from_str(quoted).ok().map(Cow::Owned) } else { Some(plain.into()) }
}

/// Reads text that serde_json has found valid, so commas and colons say nothing new.
struct TreeParser<'t> {
    rest: &'t str,
    values_left: usize,
}

impl<'t> TreeParser<'t> {
    /// Goes to the next value or bracket, and past it if it is `bracket`.
    fn passes(&mut self, bracket: char) -> bool {
        self.rest = self.rest.trim_start_matches([' ', '\t', '\n', '\r', ',', ':']);
        self.rest.strip_prefix(bracket).map(|rest| self.rest = rest).is_some()
    }

    fn value(&mut self, depth_left: usize) -> Option<Json<'t>> {
        self.values_left = self.values_left.checked_sub(1)?;
        if self.passes('[') {
            let (mut elements, depth_left) = (Vec::new(), depth_left.checked_sub(1)?);
            while !self.passes(']') {
                elements.push(self.value(depth_left)?);
            }
            return Some(Json::List(elements));
        }
        if !self.passes('{') {
            return Some(Json::Leaf(self.leaf()?.into()));
        }
        let (mut members, depth_left) = (Vec::new(), depth_left.checked_sub(1)?);
        while !self.passes('}') {
            members.push((unquoted(self.leaf()?)?, self.value(depth_left)?));
        }
        let mut names: Vec<&str> = members.iter().map(|(name, _)| &**name).collect();
        names.sort_unstable();
        names.windows(2).all(|pair| pair.first() != pair.last()).then_some(Json::Object(members))
    }

    fn leaf(&mut self) -> Option<&'t str> {
        let bytes = self.rest.as_bytes();
        let length = if bytes.first()? == &b'"' {
            let mut at = 1;
            loop {
                at += memchr::memchr2(b'"', b'\\', bytes.get(at..)?)?;
                if bytes.get(at)? == &b'"' {
                    break at + 1;
                }
                at += 2;
            }
        } else {
            bytes.iter().position(|byte| b",]} \t\n\r".contains(byte)).unwrap_or(bytes.len())
        };
        let (leaf, rest) = self.rest.split_at_checked(length)?;
        self.rest = rest;
        Some(leaf)
    }
}
