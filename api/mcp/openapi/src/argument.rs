//! The arguments of a call as a JSON tree that keeps the digits of numbers, which `serde_json::Value` rounds.

use std::collections::BTreeMap;
use std::fmt;

use only1mcp_text::next_json_token;
use serde_json::Value;
use serde_json::value::RawValue;

const DEPTH_MAX: usize = 128;

#[derive(Debug)]
pub(crate) enum Argument {
    Null,
    /// A number or boolean as it was written.
    Literal(String),
    String(String),
    Array(Vec<Argument>),
    Object(Vec<(String, Argument)>),
}

impl Argument {
    /// Of members with the same name, the last one counts.
    pub fn parse(json: &str) -> Option<Self> {
        serde_json::from_str::<&RawValue>(json).ok()?;
        let mut values = tokens(json).filter(|token| !matches!(*token, "," | ":"));
        Self::read(values.next()?, &mut values, 0)
    }

    fn read<'t>(first: &str, rest: &mut impl Iterator<Item = &'t str>, depth: usize) -> Option<Self> {
        Some(match first {
            "[" | "{" if depth >= DEPTH_MAX => return None,
            "[" => {
                let mut items = Vec::new();
                while let Some(token) = rest.next().filter(|token| *token != "]") {
                    items.push(Self::read(token, rest, depth + 1)?);
                }
                Self::Array(items)
            }
            "{" => {
                let (mut members, mut positions) = (Vec::new(), BTreeMap::new());
                while let Some(token) = rest.next().filter(|token| *token != "}") {
                    let name: String = serde_json::from_str(token).ok()?;
                    let position = *positions.entry(name.clone()).or_insert(members.len());
                    let member = (name, Self::read(rest.next()?, rest, depth + 1)?);
                    match members.get_mut(position) {
                        Some(earlier) => *earlier = member,
                        None => members.push(member),
                    }
                }
                Self::Object(members)
            }
            "null" => Self::Null,
            _ if first.starts_with('"') => Self::String(serde_json::from_str(first).ok()?),
            _ => Self::Literal(first.to_owned()),
        })
    }

    pub fn members(&self) -> Option<&[(String, Argument)]> {
        if let Self::Object(members) = self { Some(members) } else { None }
    }

    /// A member that is not null. Models write null for what they mean to leave out.
    pub fn get(&self, name: &str) -> Option<&Argument> {
        let (_, value) = self.members()?.iter().find(|(key, _)| key == name)?;
        (!matches!(value, Self::Null)).then_some(value)
    }

    pub fn as_str(&self) -> Option<&str> {
        if let Self::String(text) = self { Some(text) } else { None }
    }

    /// A string without quotes, and anything else as JSON.
    pub fn to_text(&self) -> String {
        self.as_str().map_or_else(|| self.to_string(), str::to_owned)
    }
}

/// Writes compact JSON.
impl fmt::Display for Argument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let comma = |index| if index == 0 { "" } else { "," };
        match self {
            Self::Null => f.write_str("null"),
            Self::Literal(text) => f.write_str(text),
            Self::String(text) => write!(f, "{}", Value::from(text.as_str())),
            Self::Array(items) => {
                f.write_str("[")?;
                for (index, item) in items.iter().enumerate() {
                    write!(f, "{}{item}", comma(index))?;
                }
                f.write_str("]")
            }
            Self::Object(members) => {
                f.write_str("{")?;
                for (index, (name, value)) in members.iter().enumerate() {
                    write!(f, "{}{}:{value}", comma(index), Value::from(name.as_str()))?;
                }
                f.write_str("}")
            }
        }
    }
}

/// The tokens of JSON text, without white space.
pub(crate) fn tokens(mut json: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        json = json.trim_ascii_start();
        let token = next_json_token(json);
        json = json.get(token.len()..)?;
        (!token.is_empty()).then_some(token)
    })
}
