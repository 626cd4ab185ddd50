//! Swagger 2.0 documents.

use super::*;

fn swagger(parameters: Value) -> Api {
    let document = json!({
        "swagger": "2.0",
        "basePath": "/base/",
        "securityDefinitions": {"key": {"type": "apiKey", "in": "query", "name": "key"}, "user": {"type": "oauth2"}},
        "parameters": {"pet": {"in": "body", "name": "pet", "required": true, "schema": {"$ref": "#/definitions/Pet"}}},
        "definitions": {"Pet": {"properties": {"name": {"type": "string", "x-nullable": true}}}},
        "paths": {"/a": {"parameters": parameters, "post": {}}},
    });
    Api::read(document.to_string().as_bytes()).unwrap()
}

fn send(api: &Api, arguments: Value) -> http::Request<Vec<u8>> {
    api.request("http://api.test", "post_a", &arguments.to_string()).unwrap()
}

#[test]
fn collection_formats_and_base_path() {
    for (format, query) in [
        ("", "1,2"),
        ("csv", "1,2"),
        ("ssv", "1%202"),
        ("tsv", "1%092"),
        ("pipes", "1%7C2"),
        ("multi", "1&q=2"),
    ] {
        let list =
            |place| swagger(json!([{"in": place, "name": "q", "type": "array", "collectionFormat": format}]));
        assert_eq!(
            *send(&list("query"), json!({"q": [1, 2]})).uri(),
            *format!("http://api.test/base/a?q={query}")
        );
        assert_eq!(
            send(&list("formData"), json!({"body": {"q": [1, 2]}})).body(),
            format!("q={query}").as_bytes()
        );
    }
    assert_eq!(url(&swagger(json!([])), "post_a", json!({})).unwrap(), "http://api.test/v1/a?v=2");
}

#[test]
fn a_body_parameter_is_the_body() {
    let api = swagger(json!([{"$ref": "#/parameters/pet"}, {"in": "query", "name": "n", "type": "integer"}]));
    let input = &api.tools()[0]["inputSchema"];
    assert_eq!(input["required"], json!(["body"]));
    assert_eq!(input["properties"]["n"], json!({"type": "integer"}));
    assert_eq!(input["$defs"]["Pet"]["properties"]["name"]["type"], json!(["string", "null"]));
    assert_eq!(send(&api, json!({"body": {}})).headers()["content-type"], "application/json");
}

#[test]
fn a_file_makes_the_form_multipart() {
    let api = swagger(json!([{"in": "formData", "name": "f", "type": "file"}]));
    let body = String::from_utf8(send(&api, json!({"body": {"f": "aGk="}})).into_body()).unwrap();
    assert!(body.contains("filename=\"f\"") && body.contains("\r\n\r\nhi\r\n"), "{body}");
}

#[test]
fn credentials_are_no_arguments() {
    let api = swagger(json!([
        {"in": "query", "name": "key", "required": true},
        {"in": "header", "name": "token", "required": true},
        {"in": "formData", "name": "token", "description": "Authentication token."},
    ]));
    assert_eq!(api.tools()[0]["inputSchema"]["properties"], json!({}));
    assert!(url(&swagger(json!([{"in": "query", "name": "token"}])), "post_a", json!({"token": 1})).is_ok());
}

#[test]
fn what_is_copied_is_bounded() {
    let parameter = |kib: usize| json!([{"in": "query", "name": "q", "x-note": "a".repeat(kib << 10)}]);
    edge(1023, |kib| swagger(parameter(kib)).left_out().is_empty());
}
