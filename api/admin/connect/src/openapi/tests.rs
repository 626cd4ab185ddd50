//! Tests of the whole document.

use std::collections::BTreeMap;

use only1mcp_files::is_read_only;
use serde_json::json;

use super::descriptions::meaning;
use super::document;
use super::schemas::{ERROR, schema_name};
use crate::descriptors::{reachable_messages, request_messages};

#[test]
fn the_document_has_comments_and_no_dangling_reference() {
    let document = document(&|method| format!("Needs {method}."));
    let text = document.to_string();
    assert!(!text.contains("*/") && text.contains("<code>/patients/&#42;/id</code>"));
    for rest in text.split("\"$ref\":\"#").skip(1) {
        let pointer = rest.split('"').next().unwrap();
        assert!(document.pointer(pointer).is_some(), "{pointer}");
    }
    let promote = &document["paths"]["/only1mcp.admin.v1.Cluster/PromoteNode"]["post"];
    assert_eq!(promote["description"], "Promotes a learner to voter.\n\nNeeds Cluster/PromoteNode.");
    for (schema, property, ending) in [
        ("Constraints", "costLimitDailyUsd", "In USD, as decimal text."),
        ("Agreement", "expiresAtMs", "In milliseconds since the Unix epoch."),
        ("Agreement", "remindBeforeMs", "In milliseconds."),
    ] {
        let text = &document["components"]["schemas"][schema]["properties"][property]["description"];
        assert!(text.as_str().unwrap().ends_with(ending), "{text}");
    }
}

#[test]
fn schemas_mark_required_and_read_only_properties() {
    let schemas = super::schemas::all();
    assert_eq!(schemas["Budget"]["required"], json!(["id", "measure", "period", "amount"]));
    assert_eq!(schemas["Upstream"]["properties"]["enabled"]["default"], false);
    for (schema, property, expected) in [
        ("Budget", "status", true),
        ("Upstream", "secrets", true),
        ("Record", "apiKey", true),
        ("Sink", "personal", false),
        ("SetTenantStatusRequest", "status", false),
        ("PlainRecord", "toolPin", false),
    ] {
        assert_eq!(
            schemas[schema]["properties"][property].get("readOnly").is_some(),
            expected,
            "{schema}.{property}"
        );
    }
}

#[test]
fn every_field_that_a_caller_can_set_is_described() {
    let mut missing = Vec::new();
    for message in request_messages().iter().filter(|message| !message.is_map_entry()) {
        let fields = message.fields().filter(|field| !is_read_only(field) && meaning(field, true).is_empty());
        missing.extend(fields.map(|field| field.full_name().to_owned()));
    }
    assert!(missing.is_empty(), "write a comment above each of these in its .proto file: {missing:#?}");
}

#[test]
fn schema_names_are_unique() {
    let mut owners = BTreeMap::from([(ERROR.to_owned(), String::new())]);
    for message in reachable_messages() {
        let enums =
            message.fields().filter_map(|field| field.kind().as_enum().map(|one| one.full_name().to_owned()));
        for name in enums.chain([message.full_name().to_owned()]) {
            assert_eq!(*owners.entry(schema_name(&name)).or_insert_with(|| name.clone()), name);
        }
    }
}
