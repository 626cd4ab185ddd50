//! What tools a document gives.

use super::*;

#[test]
fn yaml_is_read_as_windows_writes_it() {
    let text = "\u{feff}openapi: 3.1.0\r\nx-a: &a {summary: S, responses: {200: {}}}\r\npaths: {/a: {get: {<<: *a}}}";
    let tools =
        Api::read(&text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap().tools();
    assert_eq!(tools[0]["description"], "S");
    assert_eq!(tools[0]["annotations"]["readOnlyHint"], true);
    assert!(tools[0]["annotations"]["only1mcp/operation"].as_str().unwrap().starts_with("GET /"));
    assert_eq!(Api::read(b"swagger: '1.2'").unwrap_err(), DocumentError::Version);
    assert_eq!(Api::read(b"<html>").unwrap_err(), DocumentError::Version);
}

#[test]
fn names_do_not_depend_on_order() {
    let item = json!({"get": {"operationId": "a/b"}});
    let tools =
        |first: &str, second: &str| read(json!({first: item, second: item}), json!({})).unwrap().tools();
    assert_eq!(tools("/a", "/b")[0], tools("/b", "/a")[1]);
    assert_ne!(tools("/a", "/b")[0]["name"], tools("/a", "/b")[1]["name"]);
}

#[test]
fn arguments_do_not_clash() {
    let shared = ["id", "body"].map(|name| json!({"in": "query", "name": name, "required": true}));
    let api = read(json!({"/{id}": {"parameters": shared, "put": taking(json!({}))}}), json!({})).unwrap();
    assert_eq!(api.tools()[0]["inputSchema"]["required"], json!(["id", "query_id", "query_body", "body"]));
}

#[test]
fn schemas_stand_alone() {
    let to = json!({"$ref": "#/components/schemas/A"});
    let size = json!({"type": "number", "nullable": true, "minimum": 1, "exclusiveMinimum": true});
    let a = json!({"required": ["id", "size"], "properties": {"id": {"readOnly": true}, "size": size, "next": to}});
    let tools = read(json!({"/a": {"put": taking(to)}}), json!({"A": a})).unwrap().tools();
    let a = &tools[0]["inputSchema"]["$defs"]["A"];
    assert_eq!(a["required"], json!(["size"]));
    assert_eq!(a["properties"]["next"]["$ref"], "#/$defs/A");
    assert_eq!(a["properties"]["size"], json!({"type": ["number", "null"], "exclusiveMinimum": 1}));
    assert!(one(taking(json!({"$ref": "other.yaml#/A"}))).left_out()[0].contains("bundle"));
}

#[test]
fn symbols_in_argument_names_are_spelled_out() {
    // The name in the document, the listed argument, and the basic name, which conditions would not see.
    let names = [
        ("Date", "Date", "Date"),
        ("Date<", "Date_before", "query_Date"),
        ("Date>", "Date_after", "query_Date_2"),
        ("size>=", "size_gte", "size"),
        ("size<", "size_lt", "query_size"),
        ("ids", "ids", "ids"),
        ("ids[]", "ids_list", "query_ids"),
        ("tags[]", "tags", "tags"),
        ("$top", "top", "top"),
    ];
    let api = one(json!({"parameters": names.map(|(name, ..)| json!({"in": "query", "name": name}))}));
    let tools = api.tools();
    let listed = tools[0]["inputSchema"]["properties"].as_object().unwrap();
    assert!(listed.keys().eq(names.map(|(_, argument, _)| argument)), "{listed:?}");
    for (_, argument, basic) in names {
        assert!(url(&api, "post_a", json!({argument: 1})).is_ok());
        let refusal = CallError::Argument { name: argument.into(), advice: "give it under this name only" };
        assert_eq!(url(&api, "post_a", json!({basic: 1})).err(), (basic != argument).then_some(refusal));
    }
    assert!(url(&api, "post_a", json!({"Date_after": 1})).unwrap().ends_with("&Date%3E=1"));
    assert!(url(&api, "post_a", json!({"Date_after": 1, "query_Date_2": 2})).is_err());
}

#[test]
fn openapi_3_2_adds_methods() {
    let item = json!({"query": {}, "additionalOperations": {"COPY": {}, "CONNECT": {}}});
    let api = Api::read(json!({"openapi": "3.2.0", "paths": {"/a": item}}).to_string().as_bytes()).unwrap();
    assert_eq!(api.request("http://api.test", "query_a", "{}").unwrap().method(), "QUERY");
    assert_eq!(api.request("http://api.test", "copy_a", "{}").unwrap().method(), "COPY");
    assert!(api.left_out()[0].starts_with("CONNECT /a: "));
}
