//! What every protocol version demands of items and results. Clients check a list or a result as a whole, so one invalid
//! member would hide everything else from them. `older.rs` has the further demands of the versions before 2026-07-28.
//!
//! Source: the schemas of 2025-11-25 and 2026-07-28, and the clients of the official SDKs. Members that they do not name
//! may hold any value.

use memchr::memmem;

use crate::json::{RawObject, string};
use crate::list_kind::ListKind;
use crate::shape::{MemberShape, Shape, fit_members, optional, required};

const ANY_OBJECT: Shape = Shape::Object(&[]);
const TITLE: MemberShape = optional("title", Shape::Text);
const DESCRIPTION: MemberShape = optional("description", Shape::Text);
const MIME_TYPE: MemberShape = optional("mimeType", Shape::Text);
const SIZE: MemberShape = optional("size", Shape::Count);
const META: MemberShape = optional("_meta", ANY_OBJECT);

const SCHEMA: Shape = Shape::Object(&[
    optional("$schema", Shape::Text),
    optional("properties", ANY_OBJECT),
    optional("required", Shape::ListOf(&Shape::Text)),
]);

const ICONS: MemberShape = optional(
    "icons",
    Shape::ListOf(&Shape::Object(&[
        required("src", Shape::Text),
        MIME_TYPE,
        optional("sizes", Shape::ListOf(&Shape::Text)),
        optional("theme", Shape::OneOf(&["dark", "light"])),
    ])),
);

const ANNOTATIONS: MemberShape = optional(
    "annotations",
    Shape::Object(&[
        optional("audience", Shape::ListOf(&Shape::OneOf(&["assistant", "user"]))),
        optional("priority", Shape::Fraction),
        optional("lastModified", Shape::Time),
    ]),
);

const TOOL: &[MemberShape] = &[
    required("name", Shape::Text),
    required("inputSchema", SCHEMA),
    optional("outputSchema", SCHEMA),
    TITLE,
    DESCRIPTION,
    optional(
        "annotations",
        Shape::Object(&[
            TITLE,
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
    ICONS,
    META,
];

const ARGUMENT: Shape =
    Shape::Object(&[required("name", Shape::Text), TITLE, DESCRIPTION, optional("required", Shape::Boolean)]);

const PROMPT: &[MemberShape] = &[
    required("name", Shape::Text),
    TITLE,
    DESCRIPTION,
    optional("arguments", Shape::ListOf(&ARGUMENT)),
    ICONS,
    META,
];

/// The optional members of resources, templates and content blocks.
const RESOURCE: &[MemberShape] =
    &[optional("name", Shape::Text), TITLE, DESCRIPTION, MIME_TYPE, SIZE, ANNOTATIONS, ICONS, META];

/// Source: `Skill` in SEP-2640. Its `resources` are checked when it is shown.
const SKILL: &[MemberShape] = &[required(
    "frontmatter",
    Shape::Object(&[required("name", Shape::Text), required("description", Shape::Text)]),
)];

const CONTENTS: Shape = Shape::Object(&[MIME_TYPE, META]);

const BLOCK: Shape = Shape::Object(&[
    TITLE,
    DESCRIPTION,
    MIME_TYPE,
    SIZE,
    ANNOTATIONS,
    ICONS,
    META,
    optional("resource", CONTENTS),
]);

/// The results of tools, prompts and resources.
const RESULT: &[MemberShape] = &[
    optional("content", Shape::ListOf(&BLOCK)),
    optional("messages", Shape::ListOf(&Shape::Object(&[optional("content", BLOCK)]))),
    optional("contents", Shape::ListOf(&CONTENTS)),
    optional("isError", Shape::Boolean),
    DESCRIPTION,
    META,
];

/// Makes an item valid, and leaves a valid one unchanged. The caller checks the member that identifies it.
/// Errors: why that is not possible.
pub(crate) fn fit_item(kind: ListKind, item: &mut RawObject) -> Result<(), String> {
    match kind {
        ListKind::Tools => {
            fit_input_type(item)?;
            fit_members(TOOL, item)?;
        }
        ListKind::Resources | ListKind::Templates => {
            fit_members(RESOURCE, item)?;
            if let (None, Some(uri)) = (item.source("name"), item.shared(kind.name_member())) {
                item.set_json("name", uri);
            }
        }
        ListKind::Prompts => _ = fit_members(PROMPT, item)?,
        ListKind::Skills => _ = fit_members(SKILL, item)?,
    }
    Ok(())
}

/// Arguments are always an object, so a schema that allows objects means the same with the type that clients demand.
fn fit_input_type(tool: &mut RawObject) -> Result<(), String> {
    let any = tool.is_true("inputSchema").then(RawObject::default);
    let Some(schema) = tool.object("inputSchema").or(any) else { return Ok(()) };
    if !may_have_type(&schema, "object") {
        return Err("inputSchema does not allow an object".to_owned());
    }
    if schema.sorted("type") != "object" {
        tool.set("inputSchema", schema.with("type", string("object")).to_raw());
    }
    Ok(())
}

/// Whether the keyword `type` of a JSON Schema is absent or includes `name`.
pub(crate) fn may_have_type(schema: &RawObject, name: &str) -> bool {
    let types = schema.sorted("type");
    types.is_null() || types == name || types.as_array().is_some_and(|all| all.iter().any(|one| one == name))
}

/// Removes the optional members of a result that clients would reject.
pub fn fit_result(result: &mut RawObject) {
    // Content can be large, so it is parsed only if it may have one of the usual mistakes.
    let is_suspect = |text: &str| {
        !text.starts_with(['[', '{'])
            || ["null", "\"annotations\""]
                .iter()
                .any(|word| memmem::find(text.as_bytes(), word.as_bytes()).is_some())
    };
    for member in RESULT {
        if result.source(member.name()).is_some_and(is_suspect) {
            // No member is required, so this does not fail.
            let _ = fit_members([member], result);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn fitted(kind: ListKind, item: &Value) -> Result<Value, String> {
        let mut item = RawObject::parse(item.to_string()).unwrap();
        fit_item(kind, &mut item)?;
        Ok(serde_json::to_value(item.to_raw()).unwrap())
    }

    /// An item with every member of its schema, and with unknown ones.
    fn whole(kind: ListKind) -> Value {
        let icons = json!([{"src": "data:,", "mimeType": "image/png", "sizes": ["48x48"], "theme": "dark", "x": null}]);
        let annotations = json!({"audience": ["user"], "priority": 0.5, "lastModified": "2025-01-12T15:00:58.5+01:00", "x": 1});
        let schema = json!({"type": "object", "properties": {"a": {"type": ["string", "null"]}, "b": true},
            "required": ["a"], "$schema": "s", "additionalProperties": false});
        let mut item = match kind {
            ListKind::Tools => json!({"inputSchema": schema, "outputSchema": {"type": "array"},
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
            assert_eq!(fitted(kind, &item), Ok(item));
        }
    }

    #[test]
    fn optional_members_of_the_wrong_type_are_removed() {
        let others = ["name", "uri", "uriTemplate", "inputSchema", "frontmatter", "unknown", "x"];
        for kind in ListKind::ALL {
            let item = whole(kind);
            for name in item.as_object().unwrap().keys().filter(|name| !others.contains(&name.as_str())) {
                for wrong in [json!(7.5), json!(-1), json!(true), Value::Null] {
                    let (mut bad, mut without) = (item.clone(), item.clone());
                    bad[name] = wrong;
                    without.as_object_mut().unwrap().remove(name);
                    assert_eq!(fitted(kind, &bad), Ok(without), "{kind:?} {name}");
                }
            }
        }
    }

    #[test]
    fn only_the_invalid_part_of_a_member_is_removed() {
        let item = json!({"uri": "a:b", "icons": [{}, {"src": "s", "sizes": "any"}],
            "annotations": {"audience": ["user", "cat"], "priority": 5, "lastModified": "2025-01-12T15:00:58"}});
        let expected = json!({"uri": "a:b", "name": "a:b", "icons": [{"src": "s"}], "annotations": {"audience": ["user"]}});
        assert_eq!(fitted(ListKind::Resources, &item), Ok(expected));
    }

    #[test]
    fn input_schemas_that_allow_objects_get_their_type() {
        let input = |schema: Value| {
            let tool = fitted(ListKind::Tools, &json!({"name": "n", "inputSchema": schema}));
            tool.map(|tool| tool["inputSchema"].clone())
        };
        for any in
            [json!(true), json!({}), json!({"type": ["null", "object"], "properties": [], "required": null})]
        {
            assert_eq!(input(any), Ok(json!({"type": "object"})));
        }
        assert_eq!(input(json!({"anyOf": [{}]})), Ok(json!({"anyOf": [{}], "type": "object"})));
        assert_eq!(input(json!({"type": "string"})).unwrap_err(), "inputSchema does not allow an object");
        assert_eq!(input(json!(false)).unwrap_err(), "inputSchema is not an object");
    }
}
