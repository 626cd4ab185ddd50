//! Every way in which a document marks binary content, and bodies of GET requests.

use super::*;

const BYTES: &[u8] = b"\0\xff";
const ENCODED: &str = "AP8=";

fn api(version: &str, method: &str, operation: Value) -> Api {
    let schemas =
        json!({"Text": {"type": "string"}, "File": {"type": "string", "contentEncoding": "binary"}});
    let document =
        json!({"openapi": version, "paths": {"/a": {method: operation}}, "components": {"schemas": schemas}});
    Api::read(document.to_string().as_bytes()).unwrap()
}

fn posting(content: Value) -> Api {
    api("3.1.0", "post", json!({"requestBody": {"content": content}}))
}

fn form(field: &Value, content_type: &str) -> Value {
    json!({"schema": {"properties": {"f": field}}, "encoding": {"f": {"contentType": content_type}}})
}

fn send(api: &Api, body: Value) -> http::Request<Vec<u8>> {
    let tool = api.tools()[0]["name"].as_str().unwrap().to_owned();
    api.request("http://api.test", &tool, &json!({"body": body}).to_string()).unwrap()
}

fn sends(api: &Api, body: Value, wanted: &[u8]) -> bool {
    send(api, body).body().windows(wanted.len()).any(|bytes| bytes == wanted)
}

fn offers_a_file(api: &Api) -> bool {
    api.tools()[0]["inputSchema"].to_string().contains("filename")
}

fn reference(name: &str) -> Value {
    json!({"$ref": format!("#/components/schemas/{name}")})
}

#[test]
fn every_mark_of_a_binary_field_makes_it_a_file() {
    for (field, content_type) in [
        (json!({"type": "string", "contentEncoding": "binary"}), ""),
        (json!({"type": "string", "contentEncoding": "BINARY", "contentMediaType": "text/csv"}), ""),
        (json!({"type": "string", "contentEncoding": "8bit", "contentMediaType": "image/png"}), ""),
        (json!({"type": "string", "format": "file"}), ""),
        (json!({"type": ["string", "null"], "contentEncoding": "binary"}), ""),
        (json!({"oneOf": [{"type": "null"}, reference("File")]}), ""),
        (json!({"$ref": "#/components/schemas/Text", "format": "binary"}), ""),
        (json!({}), "image/png, image/jpeg"),
        (json!({"type": "string"}), "image/*"),
        (reference("Text"), "application/pdf"),
        (json!({}), "application/vnd.ms-excel"),
    ] {
        let list = json!({"type": "array", "items": field});
        for (field, file) in [(&field, json!(ENCODED)), (&list, json!([{"base64": ENCODED}]))] {
            let form = form(field, content_type);
            let beside_json = json!({"application/json": {}, "multipart/form-data": form});
            for api in [posting(json!({"multipart/form-data": form})), posting(beside_json)] {
                assert!(offers_a_file(&api) && sends(&api, json!({"f": file}), BYTES), "{form}");
            }
        }
    }
}

#[test]
fn a_field_that_may_be_text_takes_a_file_only_as_an_object() {
    for (field, content_type) in [
        (json!({"description": "Anything."}), ""),
        (json!({"type": "array", "items": {}}), ""),
        (json!({"type": "string", "contentMediaType": "text/csv"}), ""),
        (json!({"type": "string"}), "application/xml"),
        (json!({"type": "string"}), "application/sdp"),
    ] {
        let api = posting(json!({"multipart/form-data": form(&field, content_type)}));
        assert!(offers_a_file(&api) && sends(&api, json!({"f": {"base64": ENCODED}}), BYTES), "{field}");
        assert!(sends(&api, json!({"f": {"text": "a", "filename": "b"}}), b"filename=\"b\""), "{field}");
        assert!(sends(&api, json!({"f": ENCODED}), ENCODED.as_bytes()), "{field}");
        assert!(sends(&api, json!({"f": {"text": "a"}}), br#"{"text":"a"}"#), "{field}");
    }
}

#[test]
fn text_and_encoded_fields_are_no_files() {
    for (version, field, content_type) in [
        (
            "3.1.0",
            json!({"type": "string", "contentEncoding": "base64", "contentMediaType": "image/png"}),
            "",
        ),
        ("3.0.3", json!({"type": "string", "format": "byte"}), "image/png"),
        ("3.1.0", json!({"type": "string"}), "text/plain"),
        ("3.1.0", json!({"enum": [ENCODED]}), ""),
        ("3.1.0", json!({}), "application/json"),
        ("3.1.0", json!({"type": "object"}), "application/cbor"),
        ("3.0.3", json!({}), ""),
    ] {
        let content = json!({"multipart/form-data": form(&field, content_type)});
        let api = api(version, "post", json!({"requestBody": {"content": content}}));
        assert!(!offers_a_file(&api) && sends(&api, json!({"f": ENCODED}), ENCODED.as_bytes()), "{field}");
    }
}

#[test]
fn a_whole_body_is_sent_as_bytes_unless_it_is_encoded() {
    let encoded = json!({"type": ["string", "null"], "contentEncoding": "base64"});
    for (media, schema, sent) in [
        ("image/png", reference("File"), BYTES),
        ("application/x-tar", reference("File"), BYTES),
        ("*/*", json!({"allOf": [reference("File")]}), BYTES),
        ("application/x-tar", json!({"$ref": "#/components/schemas/Text", "format": "binary"}), BYTES),
        ("image/png", encoded, ENCODED.as_bytes()),
    ] {
        let api = posting(json!({media: {"schema": schema}}));
        assert_eq!(send(&api, json!(ENCODED)).body(), sent, "{media} {schema}");
    }
}

#[test]
fn a_file_selects_the_raw_alternative() {
    let beside = |name: &str| {
        posting(json!({"application/json": {"schema": {"properties": {name: {}}}}, "image/png": {}}))
    };
    let (api, file) = (beside("url"), json!({"base64": ENCODED}));
    let request = send(&api, file.clone());
    assert!(offers_a_file(&api) && request.body() == BYTES);
    assert_eq!(request.headers()["content-type"], "image/png");
    assert_eq!(send(&api, json!({"url": "a"})).body(), br#"{"url":"a"}"#);
    assert_eq!(send(&beside("base64"), file).headers()["content-type"], "application/json");
    for hidden in [
        json!({"base64": ENCODED, "content_type": "application/x-www-form-urlencoded"}),
        json!({"base64": ENCODED, "content_type": "application/json"}),
        json!({"text": r#" {"url": "a"}"#, "filename": "a"}),
    ] {
        assert!(url(&api, "post_a", json!({"body": hidden})).is_err(), "{hidden}");
    }
}

#[test]
fn a_binary_string_makes_a_swagger_form_multipart() {
    let binary = json!({"in": "formData", "name": "f", "type": "string", "format": "binary"});
    for field in [json!({"in": "formData", "name": "f", "type": "array", "items": binary}), binary] {
        let document = json!({"swagger": "2.0", "paths": {"/a": {"post": {"parameters": [field]}}}});
        let api = Api::read(document.to_string().as_bytes()).unwrap();
        assert!(offers_a_file(&api) && sends(&api, json!({"f": ENCODED}), BYTES), "{field}");
    }
}

#[test]
fn a_get_may_have_a_body() {
    let search = api("3.0.3", "get", taking(json!({"properties": {"limit": {}}})));
    let request = send(&search, json!({"limit": 5}));
    assert_eq!((request.method().as_str(), request.body().as_slice()), ("GET", &br#"{"limit":5}"#[..]));
    assert!(send(&search, Value::Null).body().is_empty());
    assert!(url(&search, "get_a", json!({"body": {"_method": "DELETE"}})).is_err());
}

#[test]
fn a_body_never_costs_a_get_its_tool_or_a_parameter() {
    assert!(url(&api("3.0.3", "get", taking(reference("Missing"))), "get_a", json!({})).is_ok());
    let mut operation = taking(json!({}));
    operation["parameters"] = json!([{"in": "query", "name": "body"}]);
    assert_eq!(send(&api("3.0.3", "get", operation), json!("b")).uri(), "http://api.test/a?body=b");
}
