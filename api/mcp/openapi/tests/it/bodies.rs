//! Multipart, form and binary bodies.

use super::*;

fn send(media: &str, content: Value, body: Value) -> Result<(String, Vec<u8>), CallError> {
    let operation = json!({"requestBody": {"content": {media: content}}});
    let schemas = json!({"File": {"type": "string", "format": "binary"}});
    let api = read(json!({"/a": {"post": operation}}), schemas).unwrap();
    let request = api.request("http://api.test", "post_a", &json!({"body": body}).to_string())?;
    Ok((request.headers()["content-type"].to_str().unwrap().to_owned(), request.into_body()))
}

/// Each part from its name on, with bytes as Latin-1.
fn parts(body: Value) -> Result<Vec<String>, CallError> {
    let file = json!({"$ref": "#/components/schemas/File"});
    let more = json!({"properties": {"more": {"oneOf": [file, {"type": "array", "items": file}]}}});
    let encoding = json!({"more": {"contentType": "image/png"}, "deep": {"style": "deepObject"}});
    let content = json!({"schema": {"allOf": [{"properties": {"file": file}}, more]}, "encoding": encoding});
    let (content_type, bytes) = send("multipart/form-data", content, body)?;
    let delimiter = format!("\r\n--{}", content_type.strip_prefix("multipart/form-data; boundary=").unwrap());
    let text: String = b"\r\n".iter().chain(&bytes).copied().map(char::from).collect();
    let parts = text.strip_suffix(&format!("{delimiter}--\r\n")).unwrap().split(&delimiter).skip(1);
    Ok(parts
        .map(|part| part.strip_prefix("\r\nContent-Disposition: form-data; name=").unwrap().into())
        .collect())
}

#[test]
fn multipart_sends_fields_and_then_files() {
    let more = json!([{"text": "a", "filename": "a.txt", "content_type": "text/plain"}, "Yg"]);
    let body = json!({"file": "AP8=", "more": more, "meta": {"a": 1}, "tags": [1, "b"], "deep": {"a": "b c"}, "no": null});
    let expected = [
        "\"meta\"\r\nContent-Type: application/json\r\n\r\n{\"a\":1}",
        "\"tags\"\r\n\r\n1",
        "\"tags\"\r\n\r\nb",
        "\"deep[a]\"\r\n\r\nb c",
        "\"file\"; filename=\"file\"\r\nContent-Type: application/octet-stream\r\n\r\n\0\u{ff}",
        "\"more\"; filename=\"a.txt\"\r\nContent-Type: text/plain\r\n\r\na",
        "\"more\"; filename=\"more\"\r\nContent-Type: image/png\r\n\r\nb",
    ];
    assert_eq!(parts(body).unwrap(), expected);
}

#[test]
fn text_cannot_change_the_structure_of_a_multipart_body() {
    let sent = parts(json!({"a\"\r\nb": "x", "file": {"text": "", "filename": "c\"\r\n\\"}})).unwrap();
    assert_eq!(sent[0], "\"a%22%0D%0Ab\"\r\n\r\nx");
    assert!(sent[1].starts_with("\"file\"; filename=\"c%22%0D%0A%5C\"\r\n"));
    let (_, earlier) = send("multipart/form-data", json!({}), json!({"a": "x"})).unwrap();
    assert_eq!(parts(json!({"a": String::from_utf8(earlier).unwrap()})).unwrap().len(), 1);
    for file in
        [json!("not base64!"), json!({"text": "", "content_type": "a/b\r\nX: y"}), json!({"filename": "a"})]
    {
        assert!(parts(json!({"file": file})).is_err(), "{file}");
    }
    assert!(parts(json!({"_method": "DELETE"})).is_err());
}

#[test]
fn a_file_is_offered_as_base64() {
    let schema = json!({"properties": {"file": {"contentMediaType": "image/png"}}});
    let tools = one(json!({"requestBody": {"content": {"multipart/form-data": {"schema": schema}}}})).tools();
    let file = &tools[0]["inputSchema"]["properties"]["body"]["properties"]["file"];
    assert_eq!(file["anyOf"][0]["contentEncoding"], "base64");
    assert!(
        one(json!({"requestBody": {"content": {"multipart/mixed": {}}}})).left_out()[0].contains("multipart")
    );
}

#[test]
fn other_bodies_are_sent_as_their_type_says() {
    let (binary, string) = (json!({"schema": {"format": "binary"}}), json!({"schema": {"type": "string"}}));
    let deep = json!({"encoding": {"a": {"style": "deepObject"}}});
    let (octets, form) = ("application/octet-stream", "application/x-www-form-urlencoded");
    for (media, content, body, sent_as, sent) in [
        (octets, &string, json!("AP8="), octets, &b"\0\xff"[..]),
        ("*/*", &binary, json!("AP8"), octets, b"\0\xff"),
        ("image/*", &binary, json!({"base64": "AP8=", "content_type": "image/png"}), "image/png", b"\0\xff"),
        ("application/sdp", &string, json!("v=0"), "application/sdp", b"v=0"),
        ("application/vnd.a+json", &string, json!([1]), "application/vnd.a+json", b"[1]"),
        (form, &deep, json!({"a": [{"b": 1}]}), form, b"a%5B0%5D%5Bb%5D=1"),
    ] {
        assert_eq!(
            send(media, content.clone(), body).unwrap(),
            (sent_as.to_owned(), sent.to_vec()),
            "{media}"
        );
    }
    for (text, media) in [("_method=PUT", form), (r#"{"_method": "PUT"}"#, "application/json")] {
        assert!(send(octets, binary.clone(), json!({"text": text, "content_type": media})).is_err());
    }
}

#[test]
fn a_file_selects_the_multipart_alternative() {
    let file = json!({"format": "binary"});
    let json = json!({"schema": {"properties": {"image": {"type": "string"}}}});
    let multipart = json!({"schema": {"properties": {"image": file, "mask": file}}});
    let api = one(
        json!({"requestBody": {"content": {"multipart/form-data": multipart, "application/json": json}}}),
    );
    for (body, media) in [
        (json!({"image": "name"}), "application/json"),
        (json!({"image": [{"base64": "AP8="}]}), "multipart/form-data"),
        (json!({"mask": "AP8="}), "multipart/form-data"),
    ] {
        let request = api.request("http://api.test", "post_a", &json!({"body": body}).to_string()).unwrap();
        assert!(request.headers()["content-type"].to_str().unwrap().starts_with(media), "{body}");
    }
}

#[test]
fn a_form_field_is_set_only_under_its_declared_name() {
    let content = json!({
        "schema": {"properties": {"is_admin": {}, "user": {}, "ids[]": {}, "more": {}}},
        "encoding": {"user": {"style": "deepObject"}, "more": {"explode": true}},
    });
    for media in ["application/x-www-form-urlencoded", "multipart/form-data"] {
        for body in [json!({"is.admin": 1}), json!({"user[role]": 1}), json!({"more": {"is_admin": 1}})] {
            assert!(send(media, content.clone(), body.clone()).is_err(), "{media} {body}");
        }
        let body = json!({"is_admin": 1, "user": {"role": 1}, "ids[]": [1], "more": {"a": 1}, "other[a]": 1});
        send(media, content.clone(), body).unwrap();
    }
}
