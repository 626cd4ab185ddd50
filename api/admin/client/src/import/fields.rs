//! An object of the other product's file, from which fields are taken one by one, so that the rest can be named.

use serde_json::{Map, Value};

/// Errors of its methods name the field, and never its value.
pub(super) struct Fields {
    /// The path from the top of the file, as `mcpServers.github`.
    pub(super) place: String,
    map: Map<String, Value>,
}

impl Fields {
    pub(super) fn of(place: String, value: Value) -> Result<Self, String> {
        match value {
            Value::Object(mut map) => {
                map.retain(|_, value| !value.is_null());
                Ok(Self { place, map })
            }
            Value::Null => Ok(Self { place, map: Map::new() }),
            _ => Err(format!("{} is not a mapping", if place.is_empty() { "it" } else { &place })),
        }
    }

    pub(super) fn at(&self, name: &str) -> String {
        if self.place.is_empty() { name.to_owned() } else { format!("{}.{name}", self.place) }
    }

    pub(super) fn peek(&self, name: &str) -> Option<&Value> {
        self.map.get(name)
    }

    pub(super) fn take(&mut self, name: &str) -> Option<Value> {
        self.map.shift_remove(name)
    }

    /// Takes all that is left: the name, place and value of each field.
    pub(super) fn rest(&mut self) -> Vec<(String, String, Value)> {
        let map = std::mem::take(&mut self.map);
        map.into_iter().map(|(name, value)| (name.clone(), self.at(&name), value)).collect()
    }

    /// Like [`Fields::rest`], for the members whose values pass the test.
    pub(super) fn take_matching(&mut self, test: impl Fn(&Value) -> bool) -> Vec<(String, String, Value)> {
        let (taken, left): (Vec<_>, Vec<_>) = self.rest().into_iter().partition(|(.., value)| test(value));
        self.map.extend(left.into_iter().map(|(name, _, value)| (name, value)));
        taken
    }

    /// A missing object is an empty one.
    pub(super) fn object(&mut self, name: &str) -> Result<Self, String> {
        Self::of(self.at(name), self.take(name).unwrap_or_default())
    }

    /// The items of a list, each with its place.
    pub(super) fn list(&mut self, name: &str) -> Result<Vec<(String, Value)>, String> {
        let place = self.at(name);
        match self.take(name) {
            None => Ok(Vec::new()),
            Some(Value::Array(items)) => {
                Ok(items.into_iter().enumerate().map(|(n, item)| (format!("{place}[{n}]"), item)).collect())
            }
            Some(_) => Err(format!("{place} is not a list")),
        }
    }

    /// An empty text is none.
    pub(super) fn text(&mut self, name: &str) -> Result<Option<String>, String> {
        let text = self.take(name).map(|value| scalar(&self.at(name), value)).transpose()?;
        Ok(text.filter(|text| !text.trim().is_empty()))
    }

    pub(super) fn texts(&mut self, name: &str) -> Result<Vec<String>, String> {
        self.list(name)?.into_iter().map(|(place, item)| scalar(&place, item)).collect()
    }

    /// A list of words, or one text with spaces between them.
    pub(super) fn words(&mut self, name: &str) -> Result<Vec<String>, String> {
        if !self.peek(name).is_some_and(Value::is_string) {
            return self.texts(name);
        }
        Ok(self.text(name)?.unwrap_or_default().split_whitespace().map(str::to_owned).collect())
    }

    pub(super) fn pairs(&mut self, name: &str) -> Result<Vec<(String, String)>, String> {
        let pairs = self.object(name)?.rest().into_iter();
        pairs.map(|(name, place, value)| Ok((name, scalar(&place, value)?))).collect()
    }

    pub(super) fn flag(&mut self, name: &str) -> Result<Option<bool>, String> {
        match self.text(name)?.map(|text| text.trim().to_lowercase()).as_deref() {
            None => Ok(None),
            Some("true" | "yes" | "on" | "1") => Ok(Some(true)),
            Some("false" | "no" | "off" | "0") => Ok(Some(false)),
            Some(_) => Err(format!("{} is neither true nor false", self.at(name))),
        }
    }

    /// Takes a whole number from 1 to `max`. Anything else stays, to be named with the rest.
    pub(super) fn number(&mut self, name: &str, max: u64) -> Option<u64> {
        let text = self.peek(name)?.to_string();
        let number = only1mcp_text::whole_number(text.trim_matches('"'));
        let number = number.filter(|number| (1..=max).contains(number))?;
        self.take(name).map(|_| number)
    }
}

fn scalar(place: &str, value: Value) -> Result<String, String> {
    match value {
        Value::String(text) => Ok(text),
        Value::Number(_) | Value::Bool(_) => Ok(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => Err(format!("{place} is not a string")),
    }
}

/// Whether a key anywhere in the value passes the test.
pub(super) fn has_key(value: &Value, test: &impl Fn(&str) -> bool) -> bool {
    match value {
        Value::Object(map) => map.iter().any(|(key, value)| test(key) || has_key(value, test)),
        Value::Array(items) => items.iter().any(|item| has_key(item, test)),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => false,
    }
}

/// Whether the value is false, or holds nothing.
pub(super) fn is_blank(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(flag) => !flag,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(map) => map.is_empty(),
        Value::Number(_) => false,
    }
}
