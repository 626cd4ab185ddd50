//! Normalizes values, because directories encode the same value in many ways.

use serde_json::{Map, Value, json};

use crate::answer::Problem;
use crate::schema::{Attribute, Type};

pub(crate) type Object = Map<String, Value>;

/// One value of an attribute (of a list: one item) as it is stored. Null represents none.
pub(crate) fn canonical(attribute: &Attribute, value: &Value) -> Result<Value, Problem> {
    let wrong = || Problem::value(format!("{} has a value of the wrong type", attribute.name));
    Ok(match (attribute.of, value) {
        (_, Value::Null) | (Type::Boolean, Value::Bool(_)) => value.clone(),
        // Entra ID may wrap a single value as `[{"value": …}]`.
        (_, Value::Array(list)) if list.len() <= 1 => {
            canonical(attribute, list.first().unwrap_or(&Value::Null))?
        }
        (Type::Complex, Value::Object(given)) => {
            let known = given.iter().filter_map(|(name, value)| Some((attribute.part(name)?, value)));
            let parts = known.map(|(part, value)| Ok((part.name.to_owned(), canonical(part, value)?)));
            without_nulls(Value::Object(parts.collect::<Result<_, Problem>>()?))
        }
        (_, Value::Object(given)) => canonical(attribute, field(given, "value").ok_or_else(wrong)?)?,
        (Type::Complex, Value::String(text)) if text.is_empty() => Value::Null,
        (Type::Complex, _) => json!({"value": canonical(attribute.part("value").ok_or_else(wrong)?, value)?}),
        (Type::Boolean, Value::String(text)) => {
            Value::Bool(text.to_ascii_lowercase().parse().map_err(|_| wrong())?)
        }
        (Type::Boolean, _) | (_, Value::Array(_)) => return Err(wrong()),
        (_, Value::String(_)) => value.clone(),
        (_, Value::Number(_) | Value::Bool(_)) => value.to_string().into(),
    })
}

/// SCIM names are case-insensitive.
pub(crate) fn field<'v>(object: &'v Object, name: &str) -> Option<&'v Value> {
    object.iter().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value)
}

pub(crate) fn get<'v>(object: &'v Value, name: &str) -> Option<&'v Value> {
    field(object.as_object()?, name)
}

/// Empty text is none.
pub(crate) fn text<'v>(object: &'v Value, name: &str) -> Option<&'v str> {
    get(object, name)?.as_str().filter(|text| !text.is_empty())
}

/// A whole number, also as text. Less than zero is zero.
pub(crate) fn number(object: &Value, name: &str) -> Result<Option<usize>, Problem> {
    let Some(value) = get(object, name).filter(|value| !is_nothing(value)) else { return Ok(None) };
    let number = value.as_i64().or_else(|| value.as_str()?.parse().ok());
    let number = number.ok_or_else(|| Problem::value(format!("{name} is not a whole number")))?;
    Ok(Some(usize::try_from(number.max(0)).unwrap_or(usize::MAX)))
}

/// A single value counts as a list of one.
pub(crate) fn items(value: &Value) -> &[Value] {
    match value {
        Value::Array(list) => list,
        Value::Null => &[],
        _ => std::slice::from_ref(value),
    }
}

pub(crate) fn operations(body: &Value, max: usize) -> Result<&[Value], Problem> {
    let all = items(get(body, "Operations").ok_or_else(|| Problem::syntax("Operations is missing"))?);
    if all.len() > max { Err(Problem::too_large(max, "operations")) } else { Ok(all) }
}

pub(crate) fn is_nothing(value: &Value) -> bool {
    items(value).is_empty() || value.as_object().is_some_and(Object::is_empty)
}

pub(crate) fn is_primary(item: &Value) -> bool {
    item.get("primary") == Some(&Value::Bool(true))
}

pub(crate) fn without_nulls(mut value: Value) -> Value {
    if let Some(object) = value.as_object_mut() {
        object.retain(|_, value| !value.is_null());
    }
    value
}
