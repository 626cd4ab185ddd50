//! Random documents, arguments and responses.

use std::io::Read as _;

use flate2::Compression;
use flate2::read::GzEncoder;
use http::{HeaderMap, StatusCode};
use only1mcp_openapi::{Api, Response};
use only1mcp_test_support::fuzz::{JSON_WORDS, Rng, fuzz};
use serde_json::Value;

const BASE: &str = "http://api.test/v1";
const DOCUMENTS: [&str; 3] = [
    "openapi: 3.1.0
paths:
  /files/{id}/{+q}:
    put:
      parameters:
        - &p {in: path, name: id, style: simple, explode: true}
        - {<<: *p, in: header, name: h}
      requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/A'}}}}
components:
  schemas:
    A: {type: array, maxItems: 5, items: {allOf: [{$ref: '#/components/schemas/A'}]}}
",
    "openapi: 3.0.3
paths:
  /notes/{id}:
    post:
      summary: |
        Adds a note.
      parameters: [{in: query, name: q, style: deepObject, schema: {default: 1}}, {in: cookie, name: h}]
      requestBody: {content: {multipart/form-data: {}}}
",
    "swagger: '2.0'
paths:
  /rows/{id}.csv?v=1:
    post:
      parameters:
        - {in: query, name: q, type: array, collectionFormat: pipes, items: {minimum: 0}}
        - {in: formData, name: h, type: string}
",
];
const YAML_WORDS: &[&str] = &[
    "- ", ": ", "? ", "\n", "\n  ", "\t", "[", "]", "{", "}", ",", "'", "\"", "#", "&p ", "*p ", "<<: ",
    "!!int ", "|\n", "---\n", "/", "..", "%2e", "%", "0x", "é", "\\ud83d",
];
const ARGUMENTS: &[&str] =
    &[r#""7""#, r#""x/y""#, r#"".""#, r#""../x""#, r#""%2e%2e""#, r#""a?b#c""#, r#""a\r\nb: c""#];

fn check_call(rng: &mut Rng, api: &Api, tool: &Value) -> bool {
    let names = tool["inputSchema"]["properties"].as_object().into_iter().flat_map(|all| all.keys());
    let members = names.map(|name| {
        let depth_max = if name == "body" { 2 } else { rng.pick(&[0, 0, 2]) };
        format!("{}:{}", Value::from(name.as_str()), rng.json(depth_max, &[], ARGUMENTS))
    });
    let arguments = format!("{{{}}}", members.collect::<Vec<_>>().join(","));
    let arguments = rng.varied(&arguments, JSON_WORDS);
    let Ok(request) = api.request(BASE, tool["name"].as_str().unwrap(), &arguments) else { return false };
    let (url, path) = (request.uri().to_string(), request.uri().path().to_lowercase().replace("%2e", "."));
    assert!(url.starts_with(BASE) && url.len() <= 16 << 10, "{arguments}\n{url}");
    assert!(!path.split('/').any(|segment| matches!(segment, "." | "..")), "{arguments}\n{url}");
    if request.headers().get("content-type").is_some_and(|media| media == "application/json")
        && let Ok(given) = serde_json::from_str::<Value>(&arguments)
        && given["body"].is_array()
    {
        assert_eq!(serde_json::from_slice::<Value>(request.body()).unwrap(), given["body"]);
    }
    true
}

fn check_response(rng: &mut Rng, api: &Api) {
    let json = rng.json(3, &[], &[]);
    let json = rng.varied(&json, JSON_WORDS);
    let media =
        rng.pick(&["application/json", "application/json", "text/xml; charset=\"utf-16\"", "image/png"]);
    let (mut headers, mut intact) = (HeaderMap::new(), json.clone().into_bytes());
    headers.insert("content-type", media.parse().unwrap());
    if rng.percent(10) {
        headers.insert("content-encoding", "gzip".parse().unwrap());
        intact.clear();
        GzEncoder::new(json.as_bytes(), Compression::fast()).read_to_end(&mut intact).unwrap();
    }
    let body = rng.corrupted(&intact);
    let response = Response { status: StatusCode::OK, headers: &headers, body: &body, body_bytes_max: 1_000 };
    let result = api.result("", response, &[], false);
    assert!(result.get().len() <= 8 * body.len().max(1_000), "{json}");
    let result: Value = serde_json::from_str(result.get()).unwrap();
    assert!(result["content"].is_array(), "{json}");
    if let Some(structured) = result.get("structuredContent") {
        let text = result["content"][0]["text"].as_str().unwrap();
        assert_eq!(*structured, serde_json::from_str::<Value>(text).unwrap(), "{json}");
    }
}

#[test]
fn fuzz_parser_openapi_reads_yaml_like_json_and_keeps_calls_below_the_base_url() {
    let as_json = DOCUMENTS.map(|yaml| {
        let mut tree: serde_norway::Value = serde_norway::from_str(yaml).unwrap();
        tree.apply_merge().unwrap();
        serde_json::to_string(&tree).unwrap()
    });
    let mut requests = 0;
    fuzz(150, |rng| {
        let at = rng.below(DOCUMENTS.len());
        let (seed, words) = rng.pick(&[(DOCUMENTS[at], YAML_WORDS), (as_json[at].as_str(), JSON_WORDS)]);
        let text = rng.varied(seed, words);
        let api = match Api::read(text.as_bytes()) {
            Ok(api) => api,
            Err(error) => return assert!(text != seed && error.to_string().len() < 1_000, "{text}\n{error}"),
        };
        let tools = api.tools();
        assert!(text != seed || tools.len() == 1, "{:?}", api.left_out());
        // This writer does not quote the text `1e999`, which is a number in YAML 1.2.
        let overflows = |word: &str| word.parse().is_ok_and(f64::is_infinite);
        if let Ok(value) = serde_json::from_str::<Value>(&text)
            && let yaml = serde_norway::to_string(&value).unwrap()
            && !yaml.split_whitespace().any(overflows)
        {
            assert_eq!(Api::read(yaml.as_bytes()).map(|api| api.tools()).as_ref(), Ok(&tools), "{yaml}");
        }
        requests += tools.iter().cycle().take(4).filter(|tool| check_call(rng, &api, tool)).count();
        check_response(rng, &api);
    });
    assert!(requests >= 10, "{requests}");
}
