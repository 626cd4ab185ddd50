//! JSON as a tree that can be changed. Numbers and strings keep their text, so what is not masked stays exact.

use std::borrow::Cow;

use serde_json::value::RawValue;

use super::tokens::{Tokens, quoted, unquoted};

const DEPTH_MAX: usize = 64;
/// The most values of one text. It bounds the memory of its tree.
const VALUES_MAX: usize = 1_000_000;

#[derive(Clone, Debug)]
pub enum Json<'t> {
    /// The text of a string, a number, a boolean or null.
    Leaf(Cow<'t, str>),
    List(Vec<Json<'t>>),
    Object(Vec<(Cow<'t, str>, Json<'t>)>),
}

impl<'t> Json<'t> {
    /// `None` for what is no JSON, is too deep or too large, or names a member twice, which clients read differently.
    pub fn parse(text: &'t str) -> Option<Self> {
        let valid: &RawValue = serde_json::from_str(text).ok()?;
        TreeParser { tokens: Tokens(valid.get()), values_left: VALUES_MAX }.value(DEPTH_MAX)
    }

    pub fn string(text: &str) -> Self {
        Self::Leaf(quoted(text).into())
    }

    pub fn object(members: impl IntoIterator<Item = (&'t str, Option<Self>)>) -> Self {
        Self::Object(members.into_iter().filter_map(|(name, value)| Some((name.into(), value?))).collect())
    }

    pub fn leaf(&self) -> Option<&str> {
        match self {
            Self::Leaf(text) => Some(text),
            Self::List(_) | Self::Object(_) => None,
        }
    }

    pub fn is_string(&self) -> bool {
        self.leaf().is_some_and(|text| text.starts_with('"'))
    }

    pub fn is_number(&self) -> bool {
        self.leaf().is_some_and(|text| text.starts_with(|c: char| c == '-' || c.is_ascii_digit()))
    }

    /// `None` for what is no string, or has escapes that give no text.
    pub fn text(&self) -> Option<Cow<'_, str>> {
        unquoted(self.leaf()?)
    }

    pub fn get(&self, name: &str) -> Option<&Self> {
        let Self::Object(members) = self else { return None };
        members.iter().find(|(found, _)| found == name).map(|(_, value)| value)
    }

    /// Takes a member out of an object.
    pub fn take(&mut self, name: &str) -> Option<Self> {
        let Self::Object(members) = self else { return None };
        Some(members.remove(members.iter().position(|(found, _)| found == name)?).1)
    }

    pub fn into_elements(self) -> Vec<Self> {
        match self {
            Self::List(elements) => elements,
            Self::Leaf(_) | Self::Object(_) => vec![self],
        }
    }

    pub fn to_text(&self) -> String {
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

/// Reads text that serde_json has found valid, so commas and colons say nothing new.
struct TreeParser<'t> {
    tokens: Tokens<'t>,
    values_left: usize,
}

impl<'t> TreeParser<'t> {
    fn value(&mut self, depth_left: usize) -> Option<Json<'t>> {
        self.values_left = self.values_left.checked_sub(1)?;
        if self.tokens.passes(b'[') {
            let (mut elements, depth_left) = (Vec::new(), depth_left.checked_sub(1)?);
            while !self.tokens.passes(b']') {
                elements.push(self.value(depth_left)?);
            }
            return Some(Json::List(elements));
        }
        if !self.tokens.passes(b'{') {
            return Some(Json::Leaf(self.tokens.value()?.into()));
        }
        let (mut members, depth_left) = (Vec::new(), depth_left.checked_sub(1)?);
        while !self.tokens.passes(b'}') {
            members.push((unquoted(self.tokens.value()?)?, self.value(depth_left)?));
        }
        let mut names: Vec<&str> = members.iter().map(|(name, _)| &**name).collect();
        names.sort_unstable();
        names.windows(2).all(|pair| pair.first() != pair.last()).then_some(Json::Object(members))
    }
}
