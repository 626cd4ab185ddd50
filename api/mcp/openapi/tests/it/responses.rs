//! Responses become results without damage.

use std::io::Write;

use base64::prelude::{BASE64_STANDARD, Engine};
use flate2::Compression;
use flate2::write::{GzEncoder, ZlibEncoder};
use only1mcp_openapi::Response;

use super::*;

const BODY_BYTES_MAX: usize = 1000;

fn raw_result(status: u16, headers: &[(&str, &str)], body: &[u8]) -> String {
    let declared = json!({"X-Cursor": {}, "Set-Cookie": {}, "X-Key": {}, "X-Auth-Token": {}, "X-Own": {}});
    let api = one(json!({"responses": {"200": {"headers": declared}}}));
    let header = |(name, value): &(&str, &str)| (name.parse().unwrap(), value.parse().unwrap());
    let headers = &headers.iter().map(header).collect();
    let response =
        Response { status: status.try_into().unwrap(), headers, body, body_bytes_max: BODY_BYTES_MAX };
    let configured = [header(&("x-own", "Bearer hush-hush"))];
    api.result("post_a", response, &configured, false).get().to_owned()
}

fn result(status: u16, headers: &[(&str, &str)], body: &[u8]) -> Value {
    serde_json::from_str(&raw_result(status, headers, body)).unwrap()
}

fn typed(status: u16, media: &str, body: &[u8]) -> Value {
    result(status, &[("content-type", media)], body)
}

fn blob(block: &Value) -> Vec<u8> {
    BASE64_STANDARD.decode(block["resource"]["blob"].as_str().unwrap()).unwrap()
}

#[test]
fn responses_become_results() {
    assert_eq!(typed(200, "Application/JSON; charset=utf-8", b"{}")["structuredContent"], json!({}));
    assert!(typed(200, "application/json", b"[]").get("structuredContent").is_none());
    assert_eq!(typed(204, "", b"")["content"], json!([{"type": "text", "text": "HTTP 204 No Content"}]));
    assert_eq!(typed(404, "", b"no")["content"][0]["text"], "HTTP 404 Not Found\nno");
    assert_eq!(blob(&typed(500, "application/x-protobuf", b"\0\xff")["content"][1]), b"\0\xff");
    for (media, kind) in [("image/png", "image"), ("audio/wav", "audio"), ("", "resource")] {
        assert_eq!(typed(200, media, b"\xff")["content"][0]["type"], kind);
    }
}

#[test]
fn needed_headers_have_their_own_block() {
    let shown = [("link", "</a?api_key=k&page=2>"), ("x-cursor", "c")];
    let hidden = ["set-cookie", "x-key", "x-auth-token", "x-own", "server"].map(|name| (name, "s"));
    let content = &result(200, &[&shown[..], &hidden].concat(), b"[1]")["content"];
    assert_eq!(content[0]["text"], "[1]");
    assert_eq!(
        content[1]["text"],
        "Response headers (HTTP 200 OK):\nlink: </a?api_key=REDACTED&page=2>\nx-cursor: c"
    );
    let redirect = result(302, &[("location", "/b")], b"");
    assert_eq!(redirect["isError"], true);
    assert_eq!(redirect["content"][1]["text"], "Response headers (HTTP 302 Found):\nlocation: /b");
}

#[test]
fn text_is_decoded_exactly_or_left_as_bytes() {
    for (media, body, text) in [
        ("text/csv; charset=ISO-8859-1", &b"\xe9;1\r\n"[..], "é;1\r\n"),
        ("text/plain; charset=\"Shift_JIS\"", b"\x93\xfa", "日"),
        ("application/json; charset=utf-16le", b"1\0", "1"),
        ("application/json; charset=iso-8859-1", b"\"\xc3\xa9\"", "\"é\""),
        ("text/plain", b"\xfe\xff\0a", "a"),
        ("text/xml", b"<?xml encoding='latin1'?>\xe9", "<?xml encoding='latin1'?>é"),
        ("application/x-ndjson", b"{}\n{}\n", "{}\n{}\n"),
        ("text/event-stream", b"data: 1\n\n", "data: 1\n\n"),
    ] {
        assert_eq!(typed(200, media, body)["content"][0]["text"], text, "{media}");
    }
    for media in ["text/plain", "application/json", "text/plain; charset=unknown"] {
        assert_eq!(blob(&typed(200, media, b"a\xff")["content"][0]), b"a\xff");
    }
}

#[test]
fn compressed_bodies_are_expanded_within_the_limit() {
    let gzip = |bytes: &[u8]| {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    };
    let content = |coding, body: &[u8]| result(200, &[("content-encoding", coding)], body)["content"].clone();
    edge(BODY_BYTES_MAX, |n| content("gzip", &gzip(&vec![b'a'; n]))[0]["text"] == "a".repeat(n));
    let mut zlib = ZlibEncoder::new(Vec::new(), Compression::fast());
    zlib.write_all(b"a").unwrap();
    assert_eq!(content("deflate, GZIP", &gzip(&zlib.finish().unwrap()))[0]["text"], "a");
    assert_eq!(content("gzip, gzip, gzip", &gzip(&gzip(&gzip(b"a"))))[0]["type"], "resource");
    let unknown = content("br", b"abc");
    assert_eq!(blob(&unknown[0]), b"abc");
    assert!(unknown[1]["text"].as_str().unwrap().ends_with("content-encoding: br"));
}

#[test]
fn structured_content_keeps_numbers_and_is_safe_to_parse() {
    let raw = |body: &str| raw_result(200, &[("content-type", "application/json")], body.as_bytes());
    let exact = raw("{\n \"a b\": [123456789012345678901234567890, 0.10000000000000000001, 1.50]\n}");
    assert!(exact.contains(
        r#""structuredContent":{"a b":[123456789012345678901234567890,0.10000000000000000001,1.50]}"#
    ));
    for body in [r#"{"a": "\ud800"}"#, r#"{"a": 1e999}"#, r#"{"a": 1}, "b": 2"#] {
        assert!(!raw(body).contains("structuredContent"), "{body}");
    }
    edge(60, |n| raw(&format!("{}1{}", r#"{"a":"#.repeat(n), "}".repeat(n))).contains("structuredContent"));
}
