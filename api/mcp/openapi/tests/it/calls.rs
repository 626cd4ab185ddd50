//! What a call sends, and what it cannot send.

use super::*;

#[test]
fn styles_are_spelled() {
    for (style, explode, value, query) in [
        ("form", true, json!([1, "a&b"]), "q=1&q=a%26b"),
        ("form", false, json!([1, "a,b"]), "q=1,a%2Cb"),
        ("form", true, json!({"a": 1, "b": true}), "a=1&b=true"),
        ("spaceDelimited", false, json!([1, 2]), "q=1%202"),
        ("pipeDelimited", false, json!([1, 2]), "q=1%7C2"),
        ("deepObject", true, json!({"a": [1]}), "q%5Ba%5D%5B0%5D=1"),
    ] {
        let api =
            one(json!({"parameters": [{"in": "query", "name": "q", "style": style, "explode": explode}]}));
        assert_eq!(
            url(&api, "post_a", json!({"q": value})).unwrap(),
            format!("http://api.test/v1/a?v=2&{query}")
        );
    }
}

#[test]
fn a_path_stays_its_own() {
    let get = json!({"get": {}});
    let api = read(json!({"/u/{id}": get, "/u/me/": get, "/u/{id}:wipe": get}), json!({})).unwrap();
    let call = |id| url(&api, "get_u_id", json!({"id": id}));
    for id in ["", " ", ".", "..", "..;", "%2e%2e", "a\\b", "me", "ME", "me;a", "1:wipe"] {
        assert!(call(id).is_err(), "{id}");
    }
    assert_eq!(call("a?#").unwrap(), "http://api.test/v1/u/a%3F%23?v=2");
    assert_eq!(url(&api, "get_u_me", Value::Null).unwrap(), "http://api.test/v1/u/me/?v=2");
    assert!(url(&api, "get_u_id_wipe", json!({"id": 1})).is_ok());
    for path in ["a", "//a", "/../a", "/%2E%2e", "/{a", "/a%2Fb"] {
        assert_eq!(read(json!({path: get}), json!({})).unwrap().left_out().len(), 1, "{path}");
    }
}

#[test]
fn what_the_gateway_sets_is_no_argument() {
    let with = |place, name| one(json!({"parameters": [{"in": place, "name": name, "required": true}]}));
    let headers = ["Authorization", "Host", "x_key", "X-HTTP-Method-Override"].map(|name| ("header", name));
    for (place, name) in
        headers.into_iter().chain([("query", "api_key"), ("query", "_method"), ("cookie", "a")])
    {
        assert_eq!(
            url(&with(place, name), "post_a", json!({name: 1})),
            Err(CallError::UnknownArgument(name.into()))
        );
    }
    for key in ["api_key", "api_key[]", "_method", "v"] {
        assert!(url(&with("query", "q"), "post_a", json!({"q": {key: 1}})).is_err());
    }
    assert!(url(&with("query", "v"), "post_a", json!({"v": 3})).unwrap().ends_with("?v=2"));
    let header =
        |value| with("header", "h").request("http://api.test", "post_a", &json!({"h": value}).to_string());
    assert_eq!(header(json!(["a b", 1])).unwrap().headers()["h"], "a b,1");
    assert!(header(json!("a\r\nb")).is_err());
}

#[test]
fn bodies_are_written() {
    for (media, body, sent) in [
        ("application/json", json!({"a": 1}), r#"{"a":1}"#),
        ("application/x-www-form-urlencoded", json!({"a": [1, "b c"]}), "a=1&a=b%20c"),
        ("text/plain", json!("a"), "a"),
    ] {
        let api = one(json!({"requestBody": {"required": true, "content": {"image/png": {}, media: {}}}}));
        let request = api.request("http://api.test", "post_a", &json!({"body": body}).to_string()).unwrap();
        assert_eq!(request.body(), sent.as_bytes());
        assert_eq!(request.headers()["content-type"], media);
        assert!(url(&api, "post_a", json!({"body": {"_method": "DELETE"}})).is_err());
        assert_eq!(url(&api, "post_a", json!({})), Err(CallError::Missing("body".into())));
        assert_eq!(url(&api, "other", json!({})), Err(CallError::UnknownTool));
    }
}

#[test]
fn numbers_keep_their_digits() {
    let mut operation = taking(json!({}));
    operation["parameters"] = json!([{"in": "query", "name": "q"}]);
    let arguments = r#"{"q": 123456789012345678901234567890, "body": {"a": 1, "b": [0.10000000000000000001], "a": "\"é"}}"#;
    let request = one(operation).request("http://api.test", "post_a", arguments).unwrap();
    assert_eq!(request.uri().query(), Some("q=123456789012345678901234567890"));
    assert_eq!(request.body(), r#"{"a":"\"é","b":[0.10000000000000000001]}"#.as_bytes());
}

#[test]
fn an_operation_of_another_server_says_so() {
    let paths = json!({"/a": {"post": {"servers": [{"url": "http://upload.test/"}]}}});
    let document = json!({"openapi": "3.0.0", "servers": [{"url": "http://api.test"}], "paths": paths});
    let api = Api::read(document.to_string().as_bytes()).unwrap();
    let host =
        |base| api.request(base, "post_a", "{}").map(|request| request.uri().host().unwrap().to_owned());
    assert_eq!(host("http://api.test/"), Err(CallError::OtherServer("http://upload.test".into())));
    assert_eq!(host("http://upload.test").unwrap(), "upload.test");
    assert_eq!(host("http://proxy.test").unwrap(), "proxy.test");
}

#[test]
fn a_query_field_is_set_only_by_its_own_argument() {
    let api = one(json!({"parameters": [
        {"in": "query", "name": "dry_run", "schema": {"type": "boolean"}},
        {"in": "query", "name": "ids[]", "schema": {"type": "array"}},
        {"in": "query", "name": "filter", "style": "deepObject"},
        {"in": "query", "name": "filter[owner]"},
        {"in": "query", "name": "page", "schema": {"properties": {"page": {}, "per_page": {}}}},
        {"in": "query", "name": "more", "schema": {"type": "object"}},
    ]}));
    for key in ["dry_run", "Dry.Run", "dry_run[]", "ids", "ids[0]", "filter[a]", "per_page"] {
        assert!(url(&api, "post_a", json!({"more": {key: 1}})).is_err(), "{key}");
    }
    for arguments in [
        json!({"dry_run": {"sudo": 1}}),
        json!({"more": {"filter": {"a": 1}}}),
        json!({"filter": {"owner": [1]}}),
        json!({"filter": {"a][b": 1}}),
        json!({"page": {"per.page": 1}}),
    ] {
        assert!(url(&api, "post_a", arguments.clone()).is_err(), "{arguments}");
    }
    let all = json!({
        "ids": [1], "filter": {"a": {"b": 1}}, "filter_owner": 1, "page": {"page": 1, "per_page": 1}, "more": {"x[y]": 1},
    });
    url(&api, "post_a", all).unwrap();
}
