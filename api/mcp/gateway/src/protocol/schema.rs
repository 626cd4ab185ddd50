//! The protocol's schema for items in lists. Clients check a list as a whole, so a single invalid item would hide all
//! others from them.
//!
//! Source: `Tool`, `Prompt`, `Resource` and `ResourceTemplate` in the schema of 2025-11-25. Members that it does not
//! name may hold any value.

use crate::protocol::ListKind;
use crate::protocol::shape::{Shape, optional, required};

const ANY_OBJECT: Shape = Shape::Object(&[]);

const SCHEMA: Shape = Shape::Object(&[
    required("type", Shape::OneOf(&["object"])),
    optional("$schema", Shape::Text),
    optional("properties", Shape::MapOf(&ANY_OBJECT)),
    optional("required", Shape::ListOf(&Shape::Text)),
]);

const ICONS: Shape = Shape::ListOf(&Shape::Object(&[
    required("src", Shape::Text),
    optional("mimeType", Shape::Text),
    optional("sizes", Shape::ListOf(&Shape::Text)),
    optional("theme", Shape::OneOf(&["dark", "light"])),
]));

const ANNOTATIONS: Shape = Shape::Object(&[
    optional("audience", Shape::ListOf(&Shape::OneOf(&["assistant", "user"]))),
    optional("priority", Shape::Fraction),
    optional("lastModified", Shape::Text),
]);

const TOOL: Shape = Shape::Object(&[
    required("name", Shape::Text),
    required("inputSchema", SCHEMA),
    optional("outputSchema", SCHEMA),
    optional("title", Shape::Text),
    optional("description", Shape::Text),
    optional(
        "annotations",
        Shape::Object(&[
            optional("title", Shape::Text),
            optional("readOnlyHint", Shape::Boolean),
            optional("destructiveHint", Shape::Boolean),
            optional("idempotentHint", Shape::Boolean),
            optional("openWorldHint", Shape::Boolean),
        ]),
    ),
    optional(
        "execution",
        Shape::Object(&[optional("taskSupport", Shape::OneOf(&["forbidden", "optional", "required"]))]),
    ),
    optional("icons", ICONS),
    optional("_meta", ANY_OBJECT),
]);

const PROMPT: Shape = Shape::Object(&[
    required("name", Shape::Text),
    optional("title", Shape::Text),
    optional("description", Shape::Text),
    optional(
        "arguments",
        Shape::ListOf(&Shape::Object(&[
            required("name", Shape::Text),
            optional("title", Shape::Text),
            optional("description", Shape::Text),
            optional("required", Shape::Boolean),
        ])),
    ),
    optional("icons", ICONS),
    optional("_meta", ANY_OBJECT),
]);

const RESOURCE: Shape = Shape::Object(&[
    required("uri", Shape::Uri),
    required("name", Shape::Text),
    optional("title", Shape::Text),
    optional("description", Shape::Text),
    optional("mimeType", Shape::Text),
    optional("size", Shape::Integer),
    optional("annotations", ANNOTATIONS),
    optional("icons", ICONS),
    optional("_meta", ANY_OBJECT),
]);

const TEMPLATE: Shape = Shape::Object(&[
    required("uriTemplate", Shape::Text),
    required("name", Shape::Text),
    optional("title", Shape::Text),
    optional("description", Shape::Text),
    optional("mimeType", Shape::Text),
    optional("annotations", ANNOTATIONS),
    optional("icons", ICONS),
    optional("_meta", ANY_OBJECT),
]);

/// Source: `Skill` in SEP-2640. Its `resources` are checked when it is shown.
const SKILL: Shape = Shape::Object(&[
    required("uri", Shape::Uri),
    required(
        "frontmatter",
        Shape::Object(&[required("name", Shape::Text), required("description", Shape::Text)]),
    ),
]);

pub(super) const fn item(kind: ListKind) -> &'static Shape {
    match kind {
        ListKind::Tools => &TOOL,
        ListKind::Prompts => &PROMPT,
        ListKind::Resources => &RESOURCE,
        ListKind::Templates => &TEMPLATE,
        ListKind::Skills => &SKILL,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn check(kind: ListKind, item: &Value) -> Result<Value, String> {
        let raw = crate::json::raw(item);
        let checked = super::item(kind).check(&raw).map_err(|mismatch| mismatch.to_string())?;
        Ok(serde_json::from_str(checked.unwrap_or(raw).get()).unwrap())
    }

    /// An item with every member of its schema, and with unknown ones.
    fn whole(kind: ListKind) -> Value {
        let icons = json!([{"src": "data:,", "mimeType": "image/png", "sizes": ["48x48"], "theme": "dark", "x": null}]);
        let annotations =
            json!({"audience": ["user"], "priority": 0.5, "lastModified": "2025-01-12", "x": 1});
        let schema = json!({"type": "object", "properties": {"a": {"type": ["string", "null"]}}, "required": ["a"],
            "$schema": "s", "additionalProperties": false});
        let mut item = match kind {
            ListKind::Tools => json!({"inputSchema": schema, "outputSchema": schema,
                "annotations": {"title": "t", "readOnlyHint": true}, "execution": {"taskSupport": "optional"}}),
            ListKind::Prompts => json!({"arguments": [{"name": "a", "title": "t", "required": true}]}),
            ListKind::Resources => {
                json!({"uri": "file:///a", "size": 7, "mimeType": "m", "annotations": annotations})
            }
            ListKind::Templates => json!({"uriTemplate": "file:///{a}", "annotations": annotations}),
            ListKind::Skills => {
                return json!({"uri": "skill://n/SKILL.md", "frontmatter": {"name": "n", "description": "d", "x": null}});
            }
        };
        let common = json!({"name": "n", "title": "t", "description": "d", "icons": icons, "_meta": {"k": null},
            "unknown": null, "x": [null, 1e3]});
        item.as_object_mut().unwrap().extend(common.as_object().unwrap().clone());
        item
    }

    #[test]
    fn valid_items_pass_unchanged() {
        for kind in ListKind::ALL {
            let item = whole(kind);
            assert_eq!(check(kind, &item), Ok(item));
        }
        assert!(check(ListKind::Tools, &json!({"name": "", "inputSchema": {"type": "object"}})).is_ok());
    }

    #[test]
    fn every_member_has_its_type_checked() {
        for kind in ListKind::ALL {
            let item = whole(kind);
            for (name, _) in
                item.as_object().unwrap().iter().filter(|(name, _)| !matches!(name.as_str(), "unknown" | "x"))
            {
                for wrong in [json!(7.5), json!(true)] {
                    let mut bad = item.clone();
                    bad[name] = wrong;
                    let why = check(kind, &bad).unwrap_err();
                    assert!(why.starts_with(&format!("{name} is ")), "{kind:?} {name}: {why}");
                }
            }
        }
    }

    #[test]
    fn errors_name_the_path_of_the_value() {
        let schema =
            |schema: Value| check(ListKind::Tools, &json!({"name": "n", "inputSchema": schema})).unwrap_err();
        for (found, expected) in [
            (schema(Value::Null), "inputSchema is not an object"),
            (schema(json!({})), "inputSchema.type is missing"),
            (schema(json!({"type": "string"})), "inputSchema.type is not \"object\""),
            (schema(json!({"type": ["object"]})), "inputSchema.type is not \"object\""),
            (
                schema(json!({"type": "object", "properties": {"a": true}})),
                "inputSchema.properties.a is not an object",
            ),
            (schema(json!({"type": "object", "properties": []})), "inputSchema.properties is not an object"),
            (schema(json!({"type": "object", "required": [1]})), "inputSchema.required.0 is not a string"),
            (check(ListKind::Tools, &json!({"name": "n"})).unwrap_err(), "inputSchema is missing"),
            (check(ListKind::Tools, &json!([])).unwrap_err(), "it is not an object"),
            (
                check(ListKind::Prompts, &json!({"name": "n", "arguments": [{}]})).unwrap_err(),
                "arguments.0.name is missing",
            ),
            (
                check(ListKind::Resources, &json!({"name": "n", "uri": "/a:b"})).unwrap_err(),
                "uri is not a URI with a scheme",
            ),
        ] {
            assert_eq!(found, expected);
        }
    }

    #[test]
    fn null_counts_as_missing_for_optional_members() {
        let item = json!({"name": "n", "description": null, "annotations": {"title": null, "x": null},
            "inputSchema": {"type": "object", "required": null}, "outputSchema": null, "unknown": null});
        let checked = json!({"name": "n", "annotations": {"x": null}, "inputSchema": {"type": "object"}, "unknown": null});
        assert_eq!(check(ListKind::Tools, &item), Ok(checked));
        assert_eq!(check(ListKind::Prompts, &json!({"name": null})), Err("name is not a string".to_owned()));
    }
}
