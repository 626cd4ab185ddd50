//! The oracle's reading of arguments: all at once into a `serde_json::Value`, with floating-point numbers, and with a
//! function for each pattern that it knows.

use std::fmt;

use only1mcp_domain::decide::Reason;
use only1mcp_domain::model::ArgumentCondition;
use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Value;

type Matches = fn(&str) -> bool;

/// Patterns, and what they mean. The last one does not compile.
pub const PATTERNS: [(&str, Option<Matches>); 5] = [
    ("[a-z]+", Some(|text| !text.is_empty() && text.chars().all(|c| c.is_ascii_lowercase()))),
    (".*etc.*", Some(|text| text.contains("etc"))),
    ("a|ab", Some(|text| text == "a" || text == "ab")),
    ("/srv/[^/]*", Some(|text| text.strip_prefix("/srv/").is_some_and(|rest| !rest.contains('/')))),
    ("a)|(b", None),
];

/// Text that is no JSON becomes `null`, and so does each member whose name is there twice, in whatever case.
pub fn read(text: &str) -> Value {
    serde_json::from_str(text).map_or(Value::Null, |Unambiguous(value)| value)
}

/// Errors: why the condition does not hold.
pub fn check(condition: &ArgumentCondition, arguments: &Value) -> Result<(), Reason> {
    let ArgumentCondition {
        tools: _,
        pointer,
        equals,
        one_of,
        prefix,
        min,
        max,
        length_min,
        length_max,
        pattern,
        not,
        ..
    } = condition;
    let field = arguments.pointer(pointer).unwrap_or(&Value::Null);
    let (text, value) = (field.as_str(), field.as_f64());
    let length =
        text.map(|text| text.chars().count()).or(field.as_array().map(Vec::len)).map(|length| length as u64);
    let meaning =
        pattern.as_ref().map(|own| PATTERNS.iter().find(|(known, _)| *known == own.as_str()).unwrap().1);
    // The outer `None`: no such test. The inner one: the field is not of its type.
    let tests: [Option<Option<bool>>; 8] = [
        equals.as_ref().map(|one| is_among(field, std::slice::from_ref(one))),
        (!one_of.is_empty()).then(|| is_among(field, one_of)),
        prefix.as_ref().map(|prefix| text.map(|text| text.find(prefix) == Some(0))),
        min.as_ref().map(|min| value.map(|value| value >= min.parse().unwrap())),
        max.as_ref().map(|max| value.map(|value| value <= max.parse().unwrap())),
        length_min.map(|min| length.map(|length| length >= min)),
        length_max.map(|max| length.map(|length| length <= max)),
        meaning.map(|matches| text.map(|text| matches.is_some_and(|matches| matches(text)))),
    ];
    let results: Vec<bool> =
        tests.into_iter().flatten().collect::<Option<_>>().ok_or(Reason::ArgumentMissing)?;
    if matches!(meaning, Some(None)) {
        return Err(Reason::BrokenRule);
    }
    if results.contains(&false) == *not { Ok(()) } else { Err(Reason::ArgumentNotAllowed) }
}

/// `None` where a server could take the field for one of the values although it is none of them.
fn is_among(field: &Value, values: &[String]) -> Option<bool> {
    let numbers: Vec<f64> = values.iter().filter_map(|value| value.parse().ok()).collect();
    let flags: Vec<bool> = values.iter().filter_map(|value| value.parse().ok()).collect();
    match field {
        Value::String(text) if values.contains(text) => Some(true),
        Value::String(text) if flags.len() == values.len() && text != "true" && text != "false" => None,
        Value::String(text) if text.trim().parse().is_ok_and(|number| numbers.contains(&number)) => None,
        Value::String(_) => Some(false),
        Value::Number(number) if !numbers.is_empty() => Some(numbers.contains(&number.as_f64()?)),
        Value::Bool(flag) if !flags.is_empty() => Some(flags.contains(flag)),
        _ => None,
    }
}

struct Unambiguous(Value);

impl<'de> Deserialize<'de> for Unambiguous {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(Reader).map(Self)
    }
}

struct Reader;

macro_rules! as_they_are {
    ($($visit:ident: $type:ty),*) => {
        $(fn $visit<E>(self, value: $type) -> Result<Value, E> {
            Ok(value.into())
        })*
    };
}

impl<'de> Visitor<'de> for Reader {
    type Value = Value;

    as_they_are!(visit_bool: bool, visit_i64: i64, visit_u64: u64, visit_f64: f64, visit_str: &str);

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Value, A::Error> {
        let mut elements = Vec::new();
        while let Some(Unambiguous(element)) = list.next_element()? {
            elements.push(element);
        }
        Ok(elements.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Value, A::Error> {
        let mut members: Vec<(String, Value)> = Vec::new();
        while let Some((name, Unambiguous(value))) = object.next_entry()? {
            members.push((name, value));
        }
        let folded = |name: &str| name.to_uppercase().to_lowercase();
        let is_alone =
            |name: &str| members.iter().filter(|(other, _)| folded(other) == folded(name)).count() == 1;
        let kept = members
            .iter()
            .map(|(name, value)| (name.clone(), if is_alone(name) { value.clone() } else { Value::Null }));
        Ok(Value::Object(kept.collect()))
    }
}
