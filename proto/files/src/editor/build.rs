//! Turns a draft into a record as a file holds it. Invalid texts are kept, and reported by their paths.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::draft::{Draft, EMPTY_GROUP, NO_ITEMS, join};
use super::field::{Control, Field, Input, Scalar};
use super::record_file::{Secrets, escape};
use crate::read::check_value;

/// What is wrong with a draft, by path.
pub type Problems = BTreeMap<String, String>;

pub(super) fn build(fields: &[Field], draft: &Draft) -> (Value, Problems) {
    let mut builder = Builder { draft, problems: Problems::new() };
    let value = Value::Object(builder.fields(fields, ""));
    (value, builder.problems)
}

struct Builder<'d> {
    draft: &'d Draft,
    problems: Problems,
}

impl Builder<'_> {
    fn fields(&mut self, fields: &[Field], path: &str) -> Map<String, Value> {
        let mut object = Map::new();
        for field in fields {
            match (self.value(&field.control, &join(path, &field.name)), &field.control) {
                (Some(Value::Object(chosen)), Control::OneOf { is_inline: true, .. }) => {
                    object.extend(chosen)
                }
                (Some(Value::Bool(true)), _) if field.default == Some("true") => {}
                (Some(value), _) => drop(object.insert(field.name.clone(), value)),
                // A form does not submit a checkbox that is off.
                (None, _) if field.default == Some("true") => {
                    drop(object.insert(field.name.clone(), json!(false)))
                }
                (None, _) => {}
            }
        }
        object
    }

    /// Returns `None` if nothing was entered.
    fn value(&mut self, control: &Control, path: &str) -> Option<Value> {
        let draft = self.draft;
        match control {
            Control::Scalar(scalar) => self.scalar(scalar, path),
            Control::Group(fields) => {
                let object = self.fields(fields, path);
                (!object.is_empty() || draft.text(path) == EMPTY_GROUP).then_some(Value::Object(object))
            }
            Control::OneOf { variants, is_inline } => {
                let variant = variants.iter().find(|variant| variant.name == draft.text(path))?;
                let value = match &variant.control {
                    Control::Group(fields) if fields.is_empty() && !is_inline => {
                        return Some(json!(variant.name));
                    }
                    Control::Scalar(_) if variant.control.is_bare() => json!(true),
                    inner => self.value(inner, &join(path, &variant.name)).unwrap_or_else(|| empty(inner)),
                };
                Some(Value::Object(Map::from_iter([(variant.name.clone(), value)])))
            }
            Control::List { item, may_be_absent } => {
                let rows = draft.rows(path).into_iter();
                let items: Vec<Value> = rows.filter_map(|row| self.value(item, &join(path, row))).collect();
                let is_empty_on_purpose = *may_be_absent && !draft.text(&join(path, NO_ITEMS)).is_empty();
                if is_empty_on_purpose && !items.is_empty() {
                    self.problems
                        .insert(path.to_owned(), "has entries, although it is marked as empty".to_owned());
                }
                (is_empty_on_purpose || !items.is_empty()).then_some(Value::Array(items))
            }
            Control::Map(scalar) => self.map(scalar, path),
        }
    }

    fn map(&mut self, scalar: &Scalar, path: &str) -> Option<Value> {
        let (draft, mut object) = (self.draft, Map::new());
        for row in draft.rows(path) {
            let key_path = format!("{path}.{row}.key");
            let (key, value) = (draft.text(&key_path), self.scalar(scalar, &format!("{path}.{row}.value")));
            if key.is_empty() && value.is_none() {
                continue;
            }
            // Without a value, a stored secret stays.
            let missing = if scalar.input == Input::Secret { Value::Null } else { json!("") };
            if object.insert(key.to_owned(), value.unwrap_or(missing)).is_some() {
                self.problems.insert(key_path, "repeats the name of an earlier row".to_owned());
            } else if key.is_empty() {
                self.problems.insert(key_path, "is empty".to_owned());
            }
        }
        (!object.is_empty()).then_some(Value::Object(object))
    }

    fn scalar(&mut self, scalar: &Scalar, path: &str) -> Option<Value> {
        let text = Some(self.draft.text(path)).filter(|text| !text.is_empty())?.to_owned();
        if scalar.input != Input::Secret
            && let Err(problem) = check_value(&scalar.descriptor, &escape(&text), &Secrets::default())
        {
            self.problems.insert(path.to_owned(), problem);
        }
        let typed = match scalar.input {
            Input::Flag | Input::OptionalFlag => text.parse::<bool>().ok().map(Value::from),
            Input::Number => text.parse::<u64>().ok().map(Value::from),
            _ => None,
        };
        Some(typed.unwrap_or(Value::String(text)))
    }
}

/// The value of a variant that was chosen and left empty.
fn empty(control: &Control) -> Value {
    match control {
        Control::Scalar(_) => json!(""),
        Control::List { .. } => json!([]),
        Control::Group(_) | Control::OneOf { .. } | Control::Map(_) => json!({}),
    }
}
