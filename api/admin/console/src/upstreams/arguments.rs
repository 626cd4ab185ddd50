//! Turns a tool's input schema into form fields, and their values into the JSON of a call.
//!
//! Values keep the text that was typed. So large numbers stay exact, and the same form gives the same bytes, which an
//! approval needs.

use std::collections::BTreeMap;

use only1mcp_design::Field;
use only1mcp_text::visible;
use serde_json::Value;

use crate::params::Params;

/// A schema with more properties is filled in as JSON.
const FIELDS_MAX: usize = 100;

#[derive(PartialEq, Debug)]
enum Input {
    Text,
    Integer,
    Number,
    /// One of these values.
    Choice(Vec<Value>),
    Json,
}

pub(super) struct Argument {
    name: String,
    input: Input,
    description: String,
    default: Option<Value>,
    is_required: bool,
}

/// What is wrong with the values, by the name of their argument.
pub(super) type Problems = BTreeMap<String, String>;

/// Returns the schema's arguments, the required ones first. `None` if a form cannot express the schema.
pub(super) fn of_schema(schema_json: &str) -> Option<Vec<Argument>> {
    let schema: Value = serde_json::from_str(schema_json).unwrap_or_default();
    let is_composed = ["anyOf", "oneOf", "allOf", "$ref"].iter().any(|keyword| schema.get(keyword).is_some());
    let required = schema.get("required").and_then(Value::as_array);
    let properties = schema.get("properties").and_then(Value::as_object).into_iter().flatten();
    let arguments = properties.map(|(name, property)| Argument {
        name: name.clone(),
        input: input(property),
        description: property.get("description").and_then(Value::as_str).unwrap_or_default().to_owned(),
        default: property.get("default").filter(|default| !default.is_null()).cloned(),
        is_required: required.is_some_and(|names| names.iter().any(|one| one == name)),
    });
    let mut arguments: Vec<Argument> = arguments.collect();
    arguments.sort_by_key(|argument| !argument.is_required);
    (!is_composed && arguments.len() <= FIELDS_MAX).then_some(arguments)
}

/// Returns the only one of several alternatives that is not null.
fn not_null(alternatives: &[Value]) -> Option<&Value> {
    let mut others = alternatives.iter().filter(|one| one.get("type").unwrap_or(one) != "null");
    others.next().filter(|_| others.next().is_none())
}

fn input(property: &Value) -> Input {
    if let Some(values) = property.get("enum").and_then(Value::as_array) {
        return Input::Choice(values.clone());
    }
    if let Some(alternatives) = property.get("anyOf").and_then(Value::as_array) {
        return not_null(alternatives).map_or(Input::Json, input);
    }
    let kind = match property.get("type") {
        Some(Value::Array(kinds)) => not_null(kinds),
        kind => kind,
    };
    match kind.and_then(Value::as_str) {
        Some("string") => Input::Text,
        Some("integer") => Input::Integer,
        Some("number") => Input::Number,
        Some("boolean") => Input::Choice(vec![true.into(), false.into()]),
        _ => Input::Json,
    }
}

fn shown(value: &Value) -> String {
    visible(&value.as_str().map_or_else(|| value.to_string(), str::to_owned))
}

impl Argument {
    fn field_name(&self) -> String {
        format!("argument.{}", self.name)
    }

    pub(super) fn field(&self, form: &Params, problems: &Problems) -> Field {
        let (name, label) = (self.field_name(), visible(&self.name));
        let label = if self.is_required { label } else { format!("{label} (optional)") };
        let default = self.default.as_ref().map(shown);
        let field = match &self.input {
            Input::Text => Field::text(&name, &label).placeholder(&default.unwrap_or_default()),
            Input::Integer | Input::Number => {
                Field::text(&name, &label).placeholder(default.as_deref().unwrap_or("A number"))
            }
            Input::Json => {
                Field::text_area(&name, &label, 3).code().placeholder(default.as_deref().unwrap_or("JSON"))
            }
            Input::Choice(values) => {
                let unset =
                    default.map_or_else(|| "Not set".to_owned(), |default| format!("Default ({default})"));
                let options = values.iter().map(|value| (value.to_string(), shown(value)));
                Field::select(&name, &label, [(String::new(), unset)].into_iter().chain(options))
            }
        };
        let field = field
            .value(form.raw(&name))
            .hint(&self.description)
            .error(problems.get(&self.name).map_or("", String::as_str));
        if self.is_required { field.required() } else { field }
    }

    /// Returns the JSON of the submitted value; `None` if it is left out.
    fn json(&self, form: &Params) -> Result<Option<String>, String> {
        let name = self.field_name();
        let text = if self.input == Input::Text { form.raw(&name) } else { form.get(&name) };
        if text.is_empty() {
            return if self.is_required { Err("Enter a value.".to_owned()) } else { Ok(None) };
        }
        match (&self.input, serde_json::from_str::<Value>(text)) {
            (Input::Text, _) => Ok(Some(Value::from(text).to_string())),
            (Input::Integer, Ok(Value::Number(_))) if !text.contains(['.', 'e', 'E']) => {
                Ok(Some(text.to_owned()))
            }
            (Input::Integer, _) => Err("Enter a whole number, such as 42.".to_owned()),
            (Input::Number, Ok(Value::Number(_))) | (Input::Choice(_) | Input::Json, Ok(_)) => {
                Ok(Some(text.replace("\r\n", "\n")))
            }
            (Input::Number, _) => Err("Enter a number, such as 2.5.".to_owned()),
            (Input::Choice(_) | Input::Json, Err(error)) => Err(format!("This is not valid JSON: {error}.")),
        }
    }
}

/// Returns the JSON object of a submitted form.
pub(super) fn to_json(arguments: &[Argument], form: &Params) -> Result<String, Problems> {
    let (mut members, mut problems) = (Vec::new(), Problems::new());
    for argument in arguments {
        match argument.json(form) {
            Ok(value) => {
                members.extend(value.map(|value| format!("{}:{value}", Value::from(argument.name.as_str()))))
            }
            Err(problem) => drop(problems.insert(argument.name.clone(), problem)),
        }
    }
    if problems.is_empty() { Ok(format!("{{{}}}", members.join(","))) } else { Err(problems) }
}

/// Returns an object with the required arguments, to start from.
pub(super) fn skeleton(arguments: &[Argument]) -> String {
    let example = |argument: &Argument| match &argument.input {
        Input::Text => Value::from(""),
        Input::Integer | Input::Number => Value::from(0),
        Input::Choice(values) => values.first().cloned().unwrap_or_default(),
        Input::Json => Value::Null,
    };
    let required = arguments.iter().filter(|argument| argument.is_required);
    let object: Value = required.map(|argument| (argument.name.clone(), example(argument))).collect();
    format!("{object:#}")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn submit(form: &str) -> Result<String, Problems> {
        let schema = json!({"required": ["n"], "properties": {
            "text": {"anyOf": [{"type": "string"}, {"type": "null"}]},
            "n": {"type": ["integer", "null"]},
            "on": {"type": "boolean"},
            "list": {"type": "array"},
        }});
        to_json(&of_schema(&schema.to_string()).unwrap(), &Params::parse(form.as_bytes()))
    }

    #[test]
    fn values_keep_their_type_and_their_digits() {
        assert_eq!(submit("argument.n=1&argument.text=").unwrap(), r#"{"n":1}"#);
        assert_eq!(
            submit(
                "argument.n=123456789012345678901&argument.text=+\"7\"&argument.on=false&argument.list=[1.10]"
            )
            .unwrap(),
            r#"{"n":123456789012345678901,"text":" \"7\"","on":false,"list":[1.10]}"#
        );
    }

    #[test]
    fn each_wrong_value_is_reported_at_its_field() {
        let fields = |form| submit(form).unwrap_err().into_keys().collect::<Vec<_>>();
        assert_eq!(fields(""), ["n"]);
        assert_eq!(fields("argument.n=1.5&argument.list=1,\"other\":2"), ["list", "n"]);
    }

    #[test]
    fn a_schema_beyond_fields_max_has_no_form() {
        let schema = |count: usize| {
            json!({"properties": (0..count).map(|n| (n.to_string(), json!({}))).collect::<Value>()})
                .to_string()
        };
        assert!(of_schema(&schema(FIELDS_MAX)).is_some() && of_schema(&schema(FIELDS_MAX + 1)).is_none());
    }
}
