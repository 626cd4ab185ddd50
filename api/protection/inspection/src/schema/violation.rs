//! Says where and how a value breaks its schema, in words from which a model can correct its call.

use serde_json::{Map, Value};

use super::leaves::one_or_all;
use crate::pointer::{ANY, push_member};

const PLACE_CHARS_MAX: usize = 200;
/// Of each part of the advice that comes from the schema or the value.
const QUOTE_CHARS_MAX: usize = 400;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The way through the schema to the keyword that failed. It has nothing of the value.
    pub at: String,
    pub keyword: String,
    /// The place in the value, in the form of findings.
    pub pointer: String,
    /// What to change. It names members of the value, so it is only for whoever sent that.
    pub advice: String,
}

pub(super) enum Step {
    Member(String),
    Element(usize),
}

/// The last failure of a check. Its lists run from the inside out.
#[derive(Default)]
pub(super) struct Failure<'s> {
    /// Through the schema.
    pub(super) way: Vec<&'s str>,
    /// Through the value.
    pub(super) path: Vec<Step>,
    /// The keyword that failed first, and its schema.
    pub(super) innermost: Option<(&'s str, &'s Map<String, Value>)>,
}

impl<'s> Failure<'s> {
    pub(super) fn clear(&mut self) {
        self.way.clear();
        self.path.clear();
        self.innermost = None;
    }

    pub(super) fn at_keyword(&mut self, schema: &'s Map<String, Value>, keyword: &'s str) {
        self.way.push(keyword);
        self.innermost.get_or_insert((keyword, schema));
    }

    pub(super) fn into_violation(self, root: &Value, whole: &Value) -> Violation {
        let (mut pointer, mut exact) = (String::new(), String::new());
        for step in self.path.iter().rev() {
            match step {
                Step::Member(name) => {
                    push_member(&mut pointer, name);
                    exact.push_str(&format!("/{}", name.replace('~', "~0").replace('/', "~1")));
                }
                Step::Element(at) => {
                    pointer.push_str(ANY);
                    exact.push_str(&format!("/{at}"));
                }
            }
        }
        let value = whole.pointer(&exact).unwrap_or(&Value::Null);
        let (keyword, demand) = match self.innermost {
            Some((keyword, schema)) => (keyword, demand(root, schema, keyword, value)),
            None => ("false", "is not allowed".to_owned()),
        };
        let subject = if exact.is_empty() { "the arguments object".to_owned() } else { quote(&exact) };
        let way = self.way.iter().rev().flat_map(|step| "/".chars().chain(step.chars()));
        Violation {
            at: way.take(PLACE_CHARS_MAX).collect(),
            keyword: keyword.to_owned(),
            pointer,
            advice: format!("{subject} {demand}"),
        }
    }
}

/// Completes a sentence about `value`, which fails `keyword` of `schema`.
fn demand(root: &Value, schema: &Map<String, Value>, keyword: &str, value: &Value) -> String {
    let wanted = schema.get(keyword).unwrap_or(&Value::Null);
    let text = quote(&wanted.to_string());
    let is_exclusive = |name: &str| schema.get(name) == Some(&Value::Bool(true));
    match keyword {
        "type" => format!("must be of type {}, not {}", types(wanted), type_of(value)),
        "required" => {
            let names = one_or_all(wanted).iter().filter_map(Value::as_str);
            let missing = names.filter(|name| value.get(name).is_none()).map(|name| {
                match schema.get("properties").and_then(|all| all.get(name)?.get("type")) {
                    Some(wanted) => format!("{name:?} ({})", types(wanted)),
                    None => format!("{name:?}"),
                }
            });
            format!("lacks the required {}", list(missing, ", "))
        }
        "additionalProperties" | "unevaluatedProperties" => {
            match schema.get("properties").and_then(Value::as_object).filter(|all| !all.is_empty()) {
                Some(all) => format!(
                    "is not a known field; use {}",
                    list(all.keys().map(|name| format!("{name:?}")), ", ")
                ),
                None => "is not a known field".to_owned(),
            }
        }
        "properties" | "patternProperties" | "items" | "prefixItems" | "additionalItems"
        | "unevaluatedItems" => "is not allowed".to_owned(),
        "enum" => format!("must be one of {text}"),
        "const" => format!("must be {text}"),
        "pattern" => format!("must match the regular expression {text}"),
        "minimum" if !is_exclusive("exclusiveMinimum") => format!("must be at least {text}"),
        "maximum" if !is_exclusive("exclusiveMaximum") => format!("must be at most {text}"),
        "minimum" | "exclusiveMinimum" => format!("must be greater than {text}"),
        "maximum" | "exclusiveMaximum" => format!("must be less than {text}"),
        "multipleOf" => format!("must be a multiple of {text}"),
        "minLength" => format!("must have at least {text} characters"),
        "maxLength" => format!("must have at most {text} characters"),
        "minItems" => format!("must have at least {text} items"),
        "maxItems" => format!("must have at most {text} items"),
        "uniqueItems" => "must not have duplicate items".to_owned(),
        "anyOf" | "oneOf" => {
            let resolved = |one: &Value| {
                let target = one.get("$ref").and_then(|to| root.pointer(to.as_str()?.strip_prefix('#')?));
                target.unwrap_or(one).to_string()
            };
            let how_many = if keyword == "oneOf" { "exactly" } else { "at least" };
            format!("must fit {how_many} one of {}", list(one_or_all(wanted).iter().map(resolved), ", "))
        }
        _ => format!("must satisfy {keyword:?}: {text}"),
    }
}

fn types(wanted: &Value) -> String {
    list(one_or_all(wanted).iter().filter_map(Value::as_str).map(str::to_owned), " or ")
}

fn type_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}

/// Reads no more items than a quote can show.
fn list(items: impl Iterator<Item = String>, separator: &str) -> String {
    let mut text = String::new();
    for item in items {
        if text.len() > 4 * QUOTE_CHARS_MAX {
            break;
        }
        text.push_str(if text.is_empty() { "" } else { separator });
        text.push_str(&item);
    }
    quote(&text)
}

fn quote(text: &str) -> String {
    let is_cut = text.chars().nth(QUOTE_CHARS_MAX).is_some();
    text.chars().take(QUOTE_CHARS_MAX).chain(is_cut.then_some('…')).collect()
}
