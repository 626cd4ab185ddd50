//! Reads JSON as editors take it, with comments and trailing commas, and YAML. Errors name a place and quote no value.

use std::collections::BTreeSet;

use jsonc_parser::common::Ranged as _;
use jsonc_parser::{CollectOptions, ast, parse_to_ast};
use only1mcp_text::JSON_WITH_COMMENTS;
use serde_json::Value;

pub(super) fn json(text: &str) -> Result<Value, String> {
    let parsed = parse_to_ast(text, &CollectOptions::default(), &JSON_WITH_COMMENTS)
        .map_err(|error| format!("its JSON is invalid: {error}"))?;
    let document = parsed.value.ok_or("it is empty")?;
    if let Some(repeated) = repeated_key(&document) {
        let line = text.bytes().take(repeated.start()).filter(|byte| *byte == b'\n').count() + 1;
        let key = repeated.name.as_str();
        return Err(format!("{key:?} appears twice, again on line {line}: rename or remove one"));
    }
    Ok(document.into())
}

/// JSON comes first, because YAML would take a `//` comment for a part of the next key.
pub(super) fn yaml(text: &str) -> Result<Value, String> {
    json(text)
        .or_else(|_| only1mcp_yaml::to_value(text))
        .map_err(|problem| format!("it is not valid YAML or JSON: {problem}"))
}

/// The conversion to a `Value` would drop the first of two equal keys in silence.
fn repeated_key<'v, 't>(value: &'v ast::Value<'t>) -> Option<&'v ast::ObjectProp<'t>> {
    match value {
        ast::Value::Array(array) => array.elements.iter().find_map(repeated_key),
        ast::Value::Object(object) => {
            let mut seen = BTreeSet::new();
            object.properties.iter().find_map(|member| {
                if seen.insert(member.name.as_str()) { repeated_key(&member.value) } else { Some(member) }
            })
        }
        _ => None,
    }
}
