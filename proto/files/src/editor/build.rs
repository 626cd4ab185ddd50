//! Turns a draft into a record as a file holds it. Invalid texts are kept, and reported by their paths.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::amount::{USE_PERIOD, typed_amount};
use super::draft::{Draft, EMPTY_GROUP, NO_ITEMS, join};
use super::field::{Control, Field, Input, Scalar};
use super::record_file::{Secrets, escape};
use crate::read::check_value;

/// Fields in which the spaces around a value are part of it. Around names, addresses and numbers they are dropped.
const LITERAL_FIELDS: [&str; 10] = [
    "args",
    "description",
    "equals",
    "key_prefix",
    "one_of",
    "pattern",
    "patterns",
    "prefix",
    "template",
    "text",
];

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

    /// Returns what was entered, in the notation of files.
    fn text(&self, scalar: &Scalar, path: &str) -> Result<String, &'static str> {
        let (raw, text, name) = (self.draft.raw(path), self.draft.text(path), scalar.descriptor.name());
        let is_plain = text.is_empty() || (crate::values::decimal(text).is_ok() && !text.starts_with('.'));
        let is_usd = scalar.input != Input::Number
            && ["", "USD"].contains(&self.draft.text("currency"))
            && ["", "cost"].contains(&self.draft.text("measure"));
        Ok(match scalar.input {
            Input::Secret if text.is_empty() => String::new(),
            // A copied line often comes with its line break.
            Input::Secret if !raw.trim().contains('\n') => raw.replace('\n', ""),
            Input::Text | Input::Document if LITERAL_FIELDS.contains(&name) => raw.to_owned(),
            Input::Decimal | Input::Usd | Input::Number if !is_plain => {
                if !is_usd && (text.contains('$') || text.to_uppercase().contains("USD")) {
                    return Err("This is not an amount in USD. Enter only the number.");
                }
                // In a factor or an exchange rate, 1,085 is more likely to have decimals than thousands.
                if scalar.input == Input::Decimal
                    && text.contains(',')
                    && !["amount", "increase_min", "price"].contains(&name)
                {
                    return Err(USE_PERIOD);
                }
                match typed_amount(text) {
                    Err(_) if scalar.input == Input::Number => text.to_owned(),
                    amount => amount?.to_string(),
                }
            }
            _ => text.to_owned(),
        })
    }

    fn scalar(&mut self, scalar: &Scalar, path: &str) -> Option<Value> {
        let text = match self.text(scalar, path) {
            Ok(text) => Some(text).filter(|text| !text.is_empty())?,
            Err(problem) => {
                self.problems.insert(path.to_owned(), problem.to_owned());
                return Some(json!(self.draft.text(path)));
            }
        };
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
