//! One value of a row.

use std::borrow::Cow;

use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::TimestampMs;

/// A value. Empty text converts to NULL, because records use it for fields that are not set.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Value<'a> {
    Null,
    Text(Cow<'a, str>),
    /// An integer, pico-USD, milliseconds since the Unix epoch, or 0 and 1 for a boolean.
    Number(i128),
}

impl Value<'_> {
    /// Returns a JSON object of strings.
    pub(crate) fn object<'p>(pairs: impl IntoIterator<Item = (&'p String, &'p String)>) -> Self {
        let members = pairs.into_iter().map(|(name, value)| (name.clone(), value.as_str().into()));
        serde_json::Value::Object(members.collect()).to_string().into()
    }

    /// Returns a JSON array of strings.
    pub(crate) fn array(items: &[impl AsRef<str>]) -> Self {
        items.iter().map(AsRef::as_ref).collect::<serde_json::Value>().to_string().into()
    }
}

impl<'a> From<Cow<'a, str>> for Value<'a> {
    fn from(text: Cow<'a, str>) -> Self {
        if text.is_empty() { Self::Null } else { Self::Text(text) }
    }
}

impl<'a> From<&'a str> for Value<'a> {
    fn from(text: &'a str) -> Self {
        Cow::Borrowed(text).into()
    }
}

impl From<String> for Value<'_> {
    fn from(text: String) -> Self {
        Cow::<str>::Owned(text).into()
    }
}

impl From<u64> for Value<'_> {
    fn from(number: u64) -> Self {
        Self::Number(number.into())
    }
}

impl From<bool> for Value<'_> {
    fn from(flag: bool) -> Self {
        Self::Number(flag.into())
    }
}

impl From<PicoUsd> for Value<'_> {
    fn from(amount: PicoUsd) -> Self {
        Self::Number(amount.0)
    }
}

impl From<TimestampMs> for Value<'_> {
    fn from(at: TimestampMs) -> Self {
        at.0.into()
    }
}

impl<'a, T: Into<Value<'a>>> From<Option<T>> for Value<'a> {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}
