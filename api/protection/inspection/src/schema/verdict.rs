//! A parsed schema, and the results of checking a value against it.

use serde_json::Value;

use super::check::check;
use super::leaves::normalize;
use super::violation::Violation;
use crate::cause::Cause;

const SCHEMA_BYTES_MAX: usize = 1 << 20;
const SIMPLE_BYTES_MAX: usize = 16 << 10;

#[derive(Debug)]
pub struct Schema {
    /// `None` if it is too large or too deep.
    pub(super) root: Option<Value>,
    is_simple: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    Valid,
    Breaks(Violation),
    /// Unknown, but valid if unsupported patterns match and unsupported keywords are skipped. It passes by default.
    Incomplete(Undecided),
    Unknown(Undecided),
}

/// Why it is not known whether a value fits a schema.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Undecided {
    TooLarge,
    UnreadableValue,
    TooManySteps,
    Circular,
    OutsideReference,
    DynamicReference,
    UnsupportedPattern,
    UnsupportedKeyword,
}

impl Undecided {
    pub fn cause(self) -> Cause {
        match self {
            Self::UnreadableValue => Cause::Unreadable,
            Self::TooLarge | Self::TooManySteps => Cause::SchemaLimit,
            Self::Circular | Self::OutsideReference | Self::DynamicReference => Cause::SchemaReference,
            Self::UnsupportedPattern => Cause::SchemaPattern,
            Self::UnsupportedKeyword => Cause::SchemaKeyword,
        }
    }

    /// `direction` is `input` or `output`.
    pub fn describe(self, direction: &str) -> String {
        let schema = format!("the tool's {direction} schema");
        match self {
            Self::TooLarge => format!("{schema} is too large or too deep"),
            Self::UnreadableValue => {
                "it has a number or an escape that cannot be read, or is nested too deeply".to_owned()
            }
            Self::TooManySteps => format!("{schema} takes too many steps to check"),
            Self::Circular => format!("the references of {schema} are circular or nested too deeply"),
            Self::OutsideReference => format!("{schema} refers to something outside it"),
            Self::DynamicReference => format!("{schema} has a dynamic reference"),
            Self::UnsupportedPattern => format!("{schema} has a pattern that is not supported"),
            Self::UnsupportedKeyword => format!("{schema} has a keyword or a type that is not supported"),
        }
    }
}

impl Schema {
    pub fn new(text: &str) -> Self {
        let root = Some(text).filter(|text| text.len() <= SCHEMA_BYTES_MAX).and_then(read);
        let is_simple = text.len() <= SIMPLE_BYTES_MAX && !root.as_ref().is_some_and(has_reference);
        Self { root, is_simple }
    }

    /// Whether it is short and has no references, so that checking a short value is quick.
    pub fn is_simple(&self) -> bool {
        self.is_simple
    }

    /// Checks the JSON text `value`.
    pub fn check(&self, value: &str) -> Verdict {
        let Some(root) = &self.root else { return Verdict::Unknown(Undecided::TooLarge) };
        let Some(parsed) = read(value) else { return Verdict::Unknown(Undecided::UnreadableValue) };
        check(root, &parsed, value.len())
    }
}

fn read(text: &str) -> Option<Value> {
    let mut value = serde_json::from_str(text).ok()?;
    normalize(&mut value);
    Some(value)
}

fn has_reference(schema: &Value) -> bool {
    match schema {
        Value::Object(members) => members.contains_key("$ref") || members.values().any(has_reference),
        Value::Array(elements) => elements.iter().any(has_reference),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => false,
    }
}
