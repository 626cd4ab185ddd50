//! Slashes in path values, and templates with a query or fragment.

use super::*;

fn api(paths: &[&str]) -> Api {
    let item = |(index, path): (usize, &&str)| {
        (path.to_string(), json!({"get": {"operationId": format!("t{index}")}}))
    };
    read(paths.iter().enumerate().map(item).collect(), json!({})).unwrap()
}

fn target(api: &Api, tool: &str, arguments: Value) -> Result<String, CallError> {
    Ok(api
        .request("http://api.test", tool, &arguments.to_string())?
        .uri()
        .path_and_query()
        .unwrap()
        .to_string())
}

#[test]
fn a_slash_is_encoded_unless_the_document_says_otherwise() {
    let value = json!({"p": "a b/c"});
    assert_eq!(target(&api(&["/f/{p}"]), "t0", value.clone()).unwrap(), "/f/a%20b%2Fc");
    assert_eq!(target(&api(&["/f/{p}"]), "t0", json!({"p": "s3://a"})).unwrap(), "/f/s3%3A%2F%2Fa");
    for path in ["/f/{+p}", "/f/{p+}", "/f/{*p}"] {
        assert_eq!(target(&api(&[path]), "t0", value.clone()).unwrap(), "/f/a%20b/c");
    }
    for flag in ["x-multi-segment", "allowReserved", "x-ms-skip-url-encoding"] {
        let item = json!({"parameters": [{"in": "path", "name": "p", flag: true}], "get": {}});
        let api = read(json!({"/f/{p}": item}), json!({})).unwrap();
        assert_eq!(target(&api, "get_f_p", value.clone()).unwrap(), "/f/a%20b/c");
    }
}

#[test]
fn slashes_lead_neither_up_nor_to_another_operation() {
    for own in ["/f/{p}", "/f/{+p}"] {
        let api = api(&[own, "/f/{p}/keys", "/f/{p}/raw/{+rest}", "/f/me"]);
        for value in [
            "/",
            "../a",
            "a/..",
            "a/./b",
            "a%2F..",
            "a/..;/b",
            "a/keys",
            "a%2FKEYS",
            "a/keys/",
            "a/raw/b/c",
            "me/",
        ] {
            assert!(target(&api, "t0", json!({"p": value})).is_err(), "{own} {value}");
        }
        assert!(target(&api, "t0", json!({"p": "a/b"})).is_ok());
    }
    let api = api(&["/b/{+p}", "/b/{+p}/rules", "/b/{+p}:wipe"]);
    for value in ["a/b/rules", "a/b:wipe", "a/b:wipe;c", "/a", "a//b"] {
        assert!(target(&api, "t0", json!({"p": value})).is_err(), "{value}");
    }
    assert_eq!(target(&api, "t1", json!({"p": "a/b"})).unwrap(), "/b/a/b/rules");
    assert_eq!(target(&api, "t2", json!({"p": "a/b"})).unwrap(), "/b/a/b:wipe");
}

#[test]
fn a_template_may_have_a_query_or_fragment() {
    let api = api(&["/f/{id}#share", "/f/{id}?beta=true", "/s?q={text}&acl", "/f/{id}"]);
    assert_eq!(target(&api, "t0", json!({"id": 1})).unwrap(), "/f/1");
    assert_eq!(target(&api, "t1", json!({"id": 1})).unwrap(), "/f/1?beta=true");
    assert_eq!(target(&api, "t2", json!({"q": "a&b"})).unwrap(), "/s?acl&q=a%26b");
}

#[test]
fn an_argument_cannot_select_an_operation_by_its_query() {
    let item = json!({"get": {"parameters": [{"in": "query", "name": "q"}]}});
    let api = read(json!({"/a": item, "/a?do=wipe": item}), json!({})).unwrap();
    assert_eq!(target(&api, "get_a", json!({"q": {"do": "wipe"}})), Err(CallError::OtherPath));
    assert!(target(&api, "get_a", json!({"q": {"do": "list"}})).is_ok());
    assert!(target(&api, "get_a_do_wipe", json!({"q": {"do": "list"}})).is_err());
}
