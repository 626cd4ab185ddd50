//! Adapts tools and results for clients before 2026-07-28, which take only objects as structured content and as schemas.
//! Other values are wrapped as `{"result": …}`, as the servers of the official SDKs do (SEP-2106).
//!
//! Results are adapted last, so masks and inspection rules see the same for every client.

use only1mcp_inspection::{SchemaGap, Undecided};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::json::{RawObject, raw, string_of};
use crate::links::expose_each;
use crate::schema::may_have_type;
use crate::version::Version;

const OUTPUT: &str = "outputSchema";
/// A longer pattern is not parsed, so its schema is removed.
const PATTERN_BYTES_MAX: usize = 8 << 10;
const STRUCTURED: &str = "structuredContent";
pub const WRAPPER: &str = "result";

/// Returns the tool for an older client; `None` if it needs no change.
pub fn adapt_tool(listed: &RawValue) -> Option<Box<RawValue>> {
    let mut tool = RawObject::of(listed)?;
    let mut is_changed = false;
    if let Some(schema) = tool.object(OUTPUT) {
        let is_object = schema.sorted("type") == "object";
        // Results are wrapped by their own type, so one schema cannot describe wrapped and other ones.
        let is_mixed = !is_object && ["object", "null"].iter().any(|name| may_have_type(&schema, name));
        if is_mixed || !compiles(&schema) {
            tool.remove(OUTPUT);
            is_changed = true;
        } else if !is_object {
            tool.set(OUTPUT, raw(&as_object_schema(tool.sorted(OUTPUT))));
            is_changed = true;
        }
    }
    for name in ["inputSchema", OUTPUT] {
        if let Some(schema) = tool.object(name).and_then(with_object_properties) {
            tool.set(name, schema.to_raw());
            is_changed = true;
        }
    }
    is_changed.then(|| tool.to_raw())
}

/// Version 1 of the TypeScript SDK compiles the output schemas of a list, and rejects the list if one fails.
fn compiles(schema: &RawObject) -> bool {
    let tool = RawObject::default().with(OUTPUT, schema.to_raw()).to_raw();
    // The survey follows only JSON pointers.
    let has_names = ["\"$id\"", "\"$anchor\""].iter().any(|keyword| tool.get().contains(keyword));
    let is_known = SchemaGap::find([("", tool.get())]).iter().all(|gap| {
        gap.why != Undecided::UnsupportedKeyword && (has_names || gap.why != Undecided::OutsideReference)
    });
    is_known && serde_json::from_str(schema.to_raw().get()).is_ok_and(|schema| has_valid_keywords(&schema))
}

/// Checks what that SDK's validator, Ajv, checks. It refuses the keywords of OpenAPI 3.0 and of draft 4, and patterns in
/// other dialects than JavaScript's Unicode mode.
fn has_valid_keywords(schema: &Value) -> bool {
    let is_pattern =
        |text: &str| text.len() <= PATTERN_BYTES_MAX && regress::Regex::with_flags(text, "u").is_ok();
    let all_valid =
        |by_name: &Value| by_name.as_object().is_some_and(|all| all.values().all(has_valid_keywords));
    if let Some(schemas) = schema.as_array() {
        return schemas.iter().all(has_valid_keywords);
    }
    schema.as_object().into_iter().flatten().all(|(keyword, value)| match keyword.as_str() {
        "id" => false,
        // It would apply `items` to these elements too.
        "prefixItems" => schema.get("items").is_none(),
        "nullable" => value.is_boolean() && schema.get("type").is_some(),
        "pattern" => value.as_str().is_some_and(is_pattern),
        "patternProperties" => {
            all_valid(value) && value.as_object().into_iter().flatten().all(|(name, _)| is_pattern(name))
        }
        "enum" => value.as_array().is_some_and(|values| !values.is_empty()),
        "required" => value.is_array(),
        "format" => value.is_string(),
        "uniqueItems" => value.is_boolean(),
        "minimum" | "maximum" | "exclusiveMinimum" | "exclusiveMaximum" | "multipleOf" | "minLength"
        | "maxLength" | "minItems" | "maxItems" | "minProperties" | "maxProperties" => value.is_number(),
        "properties" | "$defs" | "definitions" | "dependencies" => all_valid(value),
        "allOf" | "anyOf" | "oneOf" => value.is_array() && has_valid_keywords(value),
        "items"
        | "additionalItems"
        | "additionalProperties"
        | "propertyNames"
        | "contains"
        | "not"
        | "if"
        | "then"
        | "else" => has_valid_keywords(value),
        _ => true,
    })
}

/// Replaces the properties whose schema is `true`, `false` or no schema at all. `None` if there are none.
fn with_object_properties(schema: RawObject) -> Option<RawObject> {
    let own = schema.object("properties")?;
    let mut changed = None;
    for (name, text) in own.sources().filter(|(_, text)| !text.starts_with('{')) {
        let same = if text == "false" { json!({"not": {}}) } else { json!({}) };
        changed.get_or_insert_with(|| own.clone()).set(name, raw(&same));
    }
    Some(schema.with("properties", changed?.to_raw()))
}

/// Returns an output schema as a server of the TypeScript SDK lists it for older clients. Pins hold this form, so it is
/// frozen.
pub fn as_object_schema(mut schema: Value) -> Value {
    if schema.get("type").is_some_and(|name| name == "object") {
        return schema;
    }
    let dialect = schema.get("$schema").cloned();
    move_references(&mut schema);
    let mut wrapper = json!({"properties": {WRAPPER: schema}, "required": [WRAPPER], "type": "object"});
    if let (Some(members), Some(dialect)) = (wrapper.as_object_mut(), dialect) {
        members.shift_insert(0, "$schema".to_owned(), dialect);
    }
    wrapper
}

/// Whether the output schema of a definition may be the result of [`as_object_schema`].
pub fn may_be_wrapped(tool: &RawObject) -> bool {
    tool.object(OUTPUT).is_some_and(|schema| schema.sorted("required") == json!([WRAPPER]))
}

/// Makes the JSON pointers in a schema start at the wrapper.
fn move_references(schema: &mut Value) {
    if let Some(schemas) = schema.as_array_mut() {
        return schemas.iter_mut().for_each(move_references);
    }
    // Below an `$id`, pointers start there.
    let is_base = schema.get("$id").and_then(Value::as_str).is_some_and(|id| !id.starts_with('#'));
    for (keyword, value) in schema.as_object_mut().filter(|_| !is_base).into_iter().flatten() {
        match (keyword.as_str(), value) {
            ("$ref" | "$dynamicRef", Value::String(pointer))
                if pointer == "#" || pointer.starts_with("#/") =>
            {
                pointer.insert_str(1, "/properties/result");
            }
            ("const" | "enum" | "default" | "examples", _) => {}
            (
                "properties" | "patternProperties" | "$defs" | "definitions" | "dependentSchemas"
                | "dependencies",
                Value::Object(by_name),
            ) => by_name.values_mut().for_each(move_references),
            (_, value) => move_references(value),
        }
    }
}

/// Adapts the result of a tool or a prompt to the client's version.
pub fn adapt_result(version: Version, result: &mut RawObject) {
    if version == Version::SESSIONLESS {
        return;
    }
    let is_new = version >= Version::V2025_06_18;
    if let Some(value) = result.shared(STRUCTURED).filter(|value| !(is_new && value.starts_with('{'))) {
        // Many servers write `null` for no structured content, and an object mostly has its text already.
        let is_shown = value == "null" || value.starts_with('{');
        if !is_shown || result.array("content").is_none_or(|blocks| blocks.is_empty()) {
            repeat_as_text(result);
        }
        if value == "null" {
            result.remove(STRUCTURED);
        } else if !value.starts_with('{') {
            result.set_json(STRUCTURED, format!(r#"{{"{WRAPPER}":{value}}}"#).into());
        }
    }
    if !is_new {
        expose_each(result, "content", link_as_text);
        expose_each(result, "messages", |message| {
            let mut block = message.object("content").unwrap_or_default();
            link_as_text(&mut block).then(|| message.set("content", block.to_raw())).is_some()
        });
    }
}

/// Adds the structured content as a text, unless a text already holds it.
pub fn repeat_as_text(result: &mut RawObject) {
    let (mut content, value) = (result.array("content").unwrap_or_default(), result.sorted(STRUCTURED));
    let is_copy =
        |text: String| value == text || serde_json::from_str(&text).is_ok_and(|copy: Value| copy == value);
    let has_copy = content.iter().filter_map(|block| RawObject::of(block)?.text("text")).any(is_copy);
    if let Some(structured) = result.get(STRUCTURED).filter(|_| !has_copy) {
        let text = string_of(structured).unwrap_or_else(|| structured.get().to_owned());
        content.push(raw(&json!({"type": "text", "text": text})));
        result.set("content", raw(&content));
    }
}

/// Turns a `resource_link`, which 2025-03-26 lacks, into a text with its JSON. Returns whether it was one.
fn link_as_text(block: &mut RawObject) -> bool {
    if block.sorted("type") != "resource_link" {
        return false;
    }
    let mut link = std::mem::take(block);
    block.set("type", raw("text"));
    if let Some(annotations) = link.shared("annotations") {
        block.set_json("annotations", annotations);
    }
    // These are for the client, not for its model.
    ["annotations", "icons", "_meta"].iter().for_each(|name| link.remove(name));
    block.set("text", raw(link.to_raw().get()));
    true
}

#[cfg(test)]
mod tests {
    use only1mcp_inspection::{Schema, Verdict};

    use super::*;

    #[test]
    fn a_wrapped_schema_accepts_the_same_values() {
        let schema = json!({"type": "array", "items": {"$ref": "#/$defs/default"}, "$defs": {
            "default": {"anyOf": [{"$ref": "#"}, {"const": {"$ref": "#"}}]}}});
        let wrapped = Schema::new(&as_object_schema(schema).to_string());
        assert_eq!(wrapped.check(r##"{"result":[[{"$ref":"#"}]]}"##), Verdict::Valid);
        assert!(matches!(wrapped.check(r#"{"result":[[1]]}"#), Verdict::Breaks(_)));
    }

    #[test]
    fn only_output_schemas_that_cannot_be_compiled_are_removed() {
        let is_kept = |property: Value| {
            let schema = json!({"type": "object", "properties": {"a": property}, "$defs": {"b": {}}});
            adapt_tool(&raw(&json!({OUTPUT: schema}))).is_none()
        };
        assert!(is_kept(json!({"$ref": "#/$defs/b"})) && is_kept(json!({"pattern": "^(?!a)"})));
        assert!(is_kept(json!({"$ref": "#c", "$defs": {"c": {"$anchor": "c"}}})));
        assert!(!is_kept(json!({"$ref": "#/$defs/c"})) && !is_kept(json!({"type": "int"})));
        for pattern in
            [r"^\d{3}\-\d{4}$", r"^[\w-.]+$", "(?i)a", "(?P<x>a)", &"a".repeat(PATTERN_BYTES_MAX + 1)]
        {
            assert!(!is_kept(json!({"items": {"pattern": pattern}})), "{pattern}");
        }
        for broken in [
            json!({"nullable": true}),
            json!({"exclusiveMinimum": true}),
            json!({"required": true}),
            json!({"id": "a"}),
            json!({"enum": []}),
            json!({"prefixItems": [{}], "items": false}),
        ] {
            assert!(!is_kept(json!({"anyOf": [broken]})), "{broken}");
        }
        let valid =
            json!({"type": "object", "nullable": true, "properties": {"id": {"pattern": r"^[\w.-]\p{L}$"}}});
        assert!(is_kept(valid) && is_kept(json!({"pattern": "a".repeat(PATTERN_BYTES_MAX)})));
    }
}
