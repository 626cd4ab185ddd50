//! Selects values of a JSON text by pointer. A condition refuses arguments that are ambiguous. Here every value is
//! selected that some reader could take: both members of one name, and names in another case.

use std::borrow::Cow;
use std::fmt;

use serde::de::{Deserializer as _, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use crate::decide::{folded_name, number};

const ANY: &str = "*";

/// Returns the JSON texts of the values at `pointer`; the whole text for the empty pointer.
pub(super) fn select<'j>(json: &'j str, pointer: &str) -> Vec<&'j str> {
    let mut values = vec![json];
    for step in pointer.split('/').skip(1) {
        let step = step.replace("~1", "/").replace("~0", "~");
        values = values.into_iter().flat_map(|value| children(value, &step)).collect();
    }
    values
}

/// A scalar, and text that is no JSON, have no children.
fn children<'j>(json: &'j str, step: &str) -> Vec<&'j str> {
    let mut parser = serde_json::Deserializer::from_str(json);
    (&mut parser).deserialize_any(Children { step }).unwrap_or_default()
}

/// Returns a string without its escapes, or a number in its plainest form. `None` for other values.
pub(super) fn scalar(json: &str) -> Option<Cow<'_, str>> {
    if let Some(content) = json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        let decoded = content.contains('\\').then(|| serde_json::from_str::<String>(json).ok()).flatten();
        return Some(decoded.map_or(Cow::Borrowed(content), Cow::Owned));
    }
    json.starts_with(|first: char| first == '-' || first.is_ascii_digit())
        .then(|| number(json).map_or(Cow::Borrowed(json), |exact| Cow::Owned(exact.normalize().to_string())))
}

/// Parses one level, and keeps the children that `step` names.
struct Children<'s> {
    step: &'s str,
}

impl<'j> Visitor<'j> for Children<'_> {
    type Value = Vec<&'j str>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object or a list")
    }

    fn visit_seq<A: SeqAccess<'j>>(self, mut list: A) -> Result<Self::Value, A::Error> {
        let (mut found, mut index, wanted) = (Vec::new(), 0usize, self.step.parse::<usize>().ok());
        while let Some(value) = list.next_element::<&'j RawValue>()? {
            if self.step == ANY || wanted == Some(index) {
                found.push(value.get());
            }
            index = index.saturating_add(1);
        }
        Ok(found)
    }

    fn visit_map<A: MapAccess<'j>>(self, mut object: A) -> Result<Self::Value, A::Error> {
        let mut found = Vec::new();
        // Names are read as raw text, so that one with a broken escape does not hide its neighbors.
        while let Some((name, value)) = object.next_entry::<&'j RawValue, &'j RawValue>()? {
            if self.step == ANY
                || scalar(name.get()).is_some_and(|name| folded_name(&name).eq(folded_name(self.step)))
            {
                found.push(value.get());
            }
        }
        Ok(found)
    }
}
