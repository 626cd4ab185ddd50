//! Random messages: the gateway reads and writes them as serde_json does.

use std::collections::BTreeSet;
use std::fmt;

use only1mcp_test_support::fuzz::{JSON_WORDS, fuzz};
use serde::Deserializer as _;
use serde::de::{MapAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::headers;
use crate::json::{BadMessage, Message, RawObject, too_deep};

const ENVELOPES: [&str; 4] = [
    r#"{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"a\"}","arguments":$}}"#,
    r#" { "params" : $, "m\u0065thod" : "resources/read", "jsonrpc" : "2.0" } "#,
    r#"{"result":$,"id":"7","jsonrpc":"2.0","a":0,"b":10,"c":2,"d":3,"e":4,"f":5}"#,
    "$",
];

/// Collects an object's members, including repeated ones.
struct Members;

impl<'t> Visitor<'t> for Members {
    type Value = Vec<(String, &'t RawValue)>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'t>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        std::iter::from_fn(|| map.next_entry().transpose()).collect()
    }
}

fn check_members(json: &str, object: Option<RawObject>, levels: usize) {
    let expected = serde_json::Deserializer::from_str(json).deserialize_map(Members).ok();
    let expected =
        expected.filter(|all| all.iter().map(|one| &one.0).collect::<BTreeSet<_>>().len() == all.len());
    assert_eq!(object.is_some(), expected.is_some(), "{json}");
    let Some((object, expected)) = object.zip(expected) else { return };
    assert!(object.names().eq(expected.iter().map(|(name, _)| name.as_str())), "{json}");
    for (name, value) in expected {
        assert_eq!(object.source(&name), Some(value.get()), "{json}");
        assert_eq!(object.text(&name), serde_json::from_str::<String>(value.get()).ok(), "{json}");
        if levels > 0 {
            check_members(value.get(), object.object(&name), levels - 1);
        }
    }
}

fn depth(value: &Value) -> usize {
    match value {
        Value::Array(all) => 1 + all.iter().map(depth).max().unwrap_or(0),
        Value::Object(all) => 1 + all.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

#[test]
fn fuzz_parser_messages_agree_with_serde_json() {
    let mut accepted = 0;
    fuzz(1_000, |rng| {
        let content = rng.json(3, &["name", "uri", "params", "id"], &[r#"" a ""#, r#""=?base64?YQ==?=""#]);
        let text = rng.pick(&ENVELOPES).replace('$', &content);
        let text = rng.varied(&text, JSON_WORDS);
        let (message, is_json) =
            (Message::parse(text.as_str()), serde_json::from_str::<&RawValue>(&text).is_ok());
        assert_eq!(matches!(message, Err(BadMessage::Syntax)), !is_json, "{text}");
        if is_json {
            check_members(&text, RawObject::parse(text.as_str()).ok(), 2);
        }
        let (Ok(message), Ok(mut value)) = (message, serde_json::from_str::<Value>(&text)) else { return };
        assert_eq!(message.method(), value["method"].as_str().unwrap_or_default(), "{text}");
        assert!(too_deep(&text, depth(&value) - 1) && !too_deep(&value.to_string(), depth(&value)), "{text}");
        let line = message.object.to_line().into_bytes();
        assert!(line.len() <= text.len() && !line.contains(&b'\n') && !line.contains(&b'\r'), "{text}");
        value.as_object_mut().unwrap().retain(|name, member| {
            let may_be_dropped = member.is_null() && matches!(name.as_str(), "params" | "result" | "error");
            !may_be_dropped || message.object.source(name).is_some()
        });
        assert_eq!(serde_json::from_slice::<Value>(&line).unwrap(), value, "{text}");
        let params = message.params().unwrap_or_default();
        let repeated = headers::of_request(message.method(), &params, &[]);
        assert_eq!(headers::mismatch(&repeated, message.method(), &params, &[]), None, "{text}");
        accepted += 1;
    });
    assert!(accepted >= 100, "{accepted}");
}
