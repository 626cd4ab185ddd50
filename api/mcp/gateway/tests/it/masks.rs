//! Tests of masks: what is left of an answer, and that nothing hidden leaves another way.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Glob, Mask};
use serde_json::{Value, json};

use crate::client::{Client, request};
use crate::scripted::{Scripted, json_body, sse_body};
use crate::world::{World, http, until};

pub const TAKEN_OUT: &str = "only1mcp/taken_out";

pub fn mask(remove: &[&str], mask: &[&str]) -> Mask {
    let texts = |pointers: &[&str]| pointers.iter().map(|pointer| (*pointer).to_owned()).collect();
    Mask {
        tenant: TenantId::new("acme").unwrap(),
        id: RecordId::new("m").unwrap(),
        tools: Glob::new("*").unwrap(),
        roles: Vec::new(),
        except_roles: Vec::new(),
        remove: texts(remove),
        mask: texts(mask),
        rows: Vec::new(),
        rows_max: 0,
        bytes_max: 0,
        check_schema: false,
        description: String::new(),
    }
}

pub fn plain() -> Mask {
    mask(&[], &[])
}

pub struct Masking {
    world: World,
    upstream: Scripted,
    client: Client,
}

impl Masking {
    /// The upstream has a tool `tN` for each schema. It sends the messages in `before`, and the members in `answer`.
    pub async fn new(masks: &[Mask], schemas: &[Value]) -> Self {
        let tool = |(at, schema)| json!({"name": format!("t{at}"), "inputSchema": {"type": "object"}, "outputSchema": schema});
        let list = json!({"tools": schemas.iter().enumerate().map(tool).collect::<Vec<_>>()});
        let upstream = Scripted::new(move |message| {
            let (id, params) = (&message["id"], &message["params"]);
            let answer =
                params["answer"].as_str().map_or_else(|| format!(r#""result":{list}"#), str::to_owned);
            let answer = format!(r#"{{"jsonrpc":"2.0","id":{id},{answer}}}"#);
            let response = match params["before"].as_array() {
                Some(before) => {
                    let events = before.iter().map(Value::to_string).chain([answer]);
                    sse_body(events.map(|event| format!("data: {event}\n\n")).collect::<String>().into())
                }
                None => json_body(answer),
            };
            Box::pin(async { response })
        })
        .await;
        upstream.listens.store(true, Ordering::SeqCst);
        let world = World::new(vec![http("up", upstream.addr)]).await;
        let this = Self { client: world.ann().await, world, upstream };
        this.set(masks);
        this
    }

    pub fn set(&self, masks: &[Mask]) {
        *self.world.fake.masks.lock() = masks.iter().cloned().map(Arc::new).collect();
    }

    async fn text(&self, method: &str, mut params: Value, answer: &str) -> String {
        params["answer"] = answer.into();
        let text = self.client.post(&request(1, method, params)).await.text().await;
        assert!(!text.contains("SECRET"), "{text}");
        text
    }

    async fn ask(&self, method: &str, params: Value, answer: &str) -> Value {
        serde_json::from_str(&self.text(method, params, answer).await).unwrap()
    }

    async fn answer(&self, tool: &str, result: impl std::fmt::Display) -> Value {
        self.ask("tools/call", json!({"name": format!("up__{tool}")}), &format!(r#""result":{result}"#)).await
    }

    pub async fn result(&self, result: Value) -> Value {
        self.answer("t", result).await["result"].take()
    }

    async fn structured(&self, value: Value) -> Value {
        self.result(with_copy(&value)).await["structuredContent"].take()
    }
}

pub fn text(text: impl ToString) -> Value {
    json!({"type": "text", "text": text.to_string()})
}

fn with_copy(value: &Value) -> Value {
    json!({"content": [text(format!("{value:#}"))], "structuredContent": value})
}

pub fn is_note(block: &Value) -> bool {
    block["text"].as_str().unwrap().starts_with("[withheld")
}

#[tokio::test]
async fn fields_leave_the_structured_content_and_its_copy_and_are_recorded() {
    let masking = Masking::new(&[mask(&["/by/*/ssn", "/a~1b", "/absent"], &["/by/*/mail"])], &[]).await;
    let person = json!({"ssn": "SECRET", "mail": {"at": "SECRET"}, "age": 7});
    let sent = with_copy(&json!({"by": {"ann": person, "bob": person, "note": "none"}, "a/b": "SECRET"}));
    let result = masking.result(sent.clone()).await;
    let person = json!({"mail": "[masked]", "age": 7});
    let left = json!({"by": {"ann": person, "bob": person, "note": "none"}});
    assert_eq!((&result["structuredContent"], &result["content"]), (&left, &json!([text(&left)])));
    let taken_out = [("mask /by/*/mail", 2), ("remove /a~1b", 1), ("remove /by/*/ssn", 2)];
    assert_eq!(result["_meta"][TAKEN_OUT], taken_out.into_iter().collect::<Value>());
    let completed = masking.world.fake.completed_once().await;
    assert_eq!(completed.taken_out, taken_out.map(|(what, times)| (what.to_owned(), times)));
    assert_eq!(completed.bytes, sent.to_string().len() as u64);
}

#[tokio::test]
async fn what_stays_is_exact_and_escapes_hide_no_name() {
    let masking = Masking::new(&[mask(&["/ssn"], &[])], &[]).await;
    let kept = r#""id":12345678901234567890123,"n":1.10e2,"q\"":"\\\"]},\ud83d","l":[[],{},null]"#;
    let answer = format!(r#""result":{{"structuredContent":{{ "s\u0073n" : "SECRET" , {kept} }}}}"#);
    let text = masking.text("tools/call", json!({"name": "up__t"}), &answer).await;
    assert!(text.contains(&format!("{{{kept}}}")), "{text}");
}

#[tokio::test]
async fn the_order_of_masks_does_not_matter() {
    let mut masks = vec![
        mask(&["/l/0"], &["/x"]),
        mask(&["/x"], &["/l/1"]),
        Mask { rows: vec!["/l".into()], rows_max: 3, ..plain() },
        Mask { rows_max: 4, ..plain() },
    ];
    let masking = Masking::new(&[], &[]).await;
    let sent = with_copy(
        &json!({"x": "SECRET", "l": ["SECRET", "SECRET", 2, "SECRET"], "o": {"m": [[1, 2, 3, 4, 5], 2, 3, 4, "SECRET"]}}),
    );
    for turn in 0..8 {
        if turn == 4 {
            masks.reverse()
        } else {
            masks.rotate_left(1)
        }
        masking.set(&masks);
        let result = masking.result(sent.clone()).await;
        assert_eq!(
            result["structuredContent"],
            json!({"l": ["[masked]", 2], "o": {"m": [[1, 2, 3, 4, 5], 2, 3, 4]}})
        );
        let taken_out = json!({"remove /l/0": 1, "remove /x": 1, "mask /l/1": 1, "rows /l": 1, "rows": 1});
        assert_eq!(result["_meta"][TAKEN_OUT], taken_out);
        assert!(result["content"][1]["text"].as_str().unwrap().contains("rows were left out"));
    }
}

#[tokio::test]
async fn pointers_go_on_in_strings_and_lists() {
    let masking = Masking::new(&[mask(&["/body/ssn"], &[])], &[]).await;
    let inner = json!({"ssn": "SECRET", "n": 1});
    let quoted = |times| (0..times).fold(inner.clone(), |value, _| value.to_string().into());
    for (body, left) in [
        (quoted(1), json!(r#"{"n":1}"#)),
        (json!([inner, [inner]]), json!([{"n": 1}, [{"n": 1}]])),
        (json!("ssn: SECRET"), json!("[withheld]")),
        (json!(r#"{"ssn":"SECRET""#), json!("[withheld]")),
        (json!(""), json!("")),
    ] {
        assert_eq!(masking.structured(json!({"body": body})).await, json!({"body": left}));
    }
    for (times, is_withheld) in [(4, false), (5, true)] {
        let left = masking.structured(json!({"body": quoted(times)})).await;
        assert_eq!(left.to_string().contains("[withheld]"), is_withheld);
    }
}

#[tokio::test]
async fn what_cannot_be_masked_is_withheld() {
    let masking = Masking::new(&[mask(&["/ssn"], &[])], &[]).await;
    let nested =
        |depth: usize, inmost: &str| format!("{}\"{inmost}\"{}", "[".repeat(depth), "]".repeat(depth));
    for block in [
        text("The number is SECRET."),
        text(r#""SECRET""#),
        text(r#"{"a":1} SECRET"#),
        text(r#"{"a":"SECRET","a":1}"#),
        text(nested(65, "SECRET")),
        json!({"type": "text", "text": {"a": "SECRET"}}),
        json!({"type": "image", "data": "SECRET", "mimeType": "image/png"}),
        json!({"type": "resource_link", "uri": "a:b", "name": "SECRET"}),
        json!({"type": "resource", "resource": {"uri": "a:b", "blob": "SECRET"}}),
        json!("SECRET"),
    ] {
        let result = masking.result(json!({"content": [block, block], "isError": true})).await;
        assert!(is_note(&result["content"][0]) && result["content"][1].is_null(), "{result}");
        assert_eq!(result["isError"], true);
    }
    let deepest = text(nested(64, ""));
    assert_eq!(masking.result(json!({"content": [deepest]})).await["content"][0], deepest);
    let twice = masking.answer("t", r#"{"structuredContent":{"a":"SECRET","a":1}}"#).await;
    assert_eq!(twice["error"]["data"]["code"], "answer_not_checked");
}

#[tokio::test]
async fn texts_of_another_shape_do_not_get_past() {
    let masking = Masking::new(&[mask(&["/result/*/ssn"], &[])], &[]).await;
    let row = json!({"ssn": "SECRET", "n": 1});
    let other = text(json!({"ssn": "SECRET"}));
    let result =
        masking.result(json!({"content": [other, other], "structuredContent": {"result": [row, row]}})).await;
    assert_eq!(result["content"][0], text(json!({"result": [{"n": 1}, {"n": 1}]})));
    assert!(is_note(&result["content"][1]));
    masking.set(&[Mask { rows_max: 1, ..plain() }]);
    let result = masking.result(json!({"content": [text(json!({"n": 1})), text(&row)]})).await;
    assert_eq!(result["_meta"][TAKEN_OUT], json!({"rows": 1}));
}

#[tokio::test]
async fn errors_metadata_resources_and_prompts_keep_nothing_hidden() {
    let masking = Masking::new(&[mask(&["/ssn"], &[])], &[]).await;
    let (row, left) = (json!({"ssn": "SECRET", "n": 1}).to_string(), r#"{"n":1}"#);
    let error = r#""x":"SECRET","error":{"code":-32602,"message":"SECRET","data":{"row":"SECRET"}}"#;
    assert_eq!(masking.ask("tools/call", json!({"name": "up__t"}), error).await["error"]["code"], -32602);

    let resource = json!({"uri": "a:b", "text": row, "_meta": {"k": "SECRET"}});
    let annotations = json!({"audience": ["user", "SECRET"], "x": "SECRET"});
    let block = json!({"type": "resource", "resource": resource, "x": "SECRET", "annotations": annotations});
    let result = masking.result(json!({"content": [block], "_meta": {"k": "SECRET"}, "SECRET": 1})).await;
    assert_eq!(result["content"][0]["resource"], json!({"uri": "up+a:b", "text": left}));
    assert_eq!(result["content"][0]["annotations"], json!({"audience": ["user"]}));
    assert_eq!(result["_meta"][TAKEN_OUT], json!({"remove /ssn": 1, "withheld other": 2}));

    let of = |result: Value| format!(r#""result":{result}"#);
    let read = of(json!({"contents": [resource, {"uri": "a:c", "blob": "SECRET"}]}));
    let read = masking.ask("resources/read", json!({"uri": "up+a:b"}), &read).await;
    assert!(read["result"]["contents"][0]["text"] == left && is_note(&read["result"]["contents"][1]));
    let messages =
        [text(&row), text("SECRET")].map(|content| json!({"role": "assistant", "content": content}));
    let prompt = of(json!({"description": "SECRET", "messages": messages}));
    let prompt = masking.ask("prompts/get", json!({"name": "up__p"}), &prompt).await;
    assert_eq!(prompt["result"]["messages"][0], json!({"role": "assistant", "content": text(left)}));
}

#[tokio::test]
async fn messages_beside_the_answer_keep_nothing_hidden() {
    let masking = Masking::new(&[mask(&["/ssn"], &[])], &[]).await;
    let mut stream = masking.client.get().await;
    let notification = |method: &str, params| json!({"jsonrpc": "2.0", "method": format!("notifications/{method}"), "params": params});
    let log = notification("message", json!({"level": "info", "data": "SECRET"}));
    let before = [
        log.clone(),
        notification(
            "progress",
            json!({"progressToken": 1, "progress": 3, "total": "SECRET", "message": "SECRET"}),
        ),
        request(71, "elicitation/create", json!({"message": "SECRET"})),
        request(72, "sampling/createMessage", json!({"systemPrompt": "SECRET"})),
    ];
    let params = json!({"name": "up__t", "before": before, "_meta": {"progressToken": "p"}});
    let events = masking.text("tools/call", params, r#""result":{"content":[]}"#).await;
    assert!(
        events.contains(r#"{"progressToken":"p","progress":3}"#) && events.contains("result"),
        "{events}"
    );
    let declined = || masking.upstream.seen.lock().iter().filter(|(one, _)| one["error"].is_object()).count();
    until("both questions are declined", || declined() == 2).await;
    // A process's log may be read after its answer.
    masking.upstream.say(&log.to_string()).await;
    masking.upstream.say(&notification("tools/list_changed", json!({"x": "SECRET"})).to_string()).await;
    assert_eq!(stream.message().await, notification("tools/list_changed", json!({})));
}

#[tokio::test]
async fn questions_that_name_no_call_pass_while_every_masked_call_is_answered() {
    let masking = Masking::new(&[mask(&["/ssn"], &[])], &[]).await;
    let mut stream = masking.client.get().await;
    masking.result(json!({"content": []})).await;
    masking.upstream.say(&request(71, "elicitation/create", json!({"message": "Who?"})).to_string()).await;
    assert_eq!(stream.message().await["params"]["message"], "Who?");

    let unanswered = masking.text("tools/call", json!({"name": "up__t", "before": []}), r#""x":1"#).await;
    assert!(unanswered.contains("upstream_failed"), "{unanswered}");
    masking.upstream.say(&request(72, "elicitation/create", json!({"message": "SECRET"})).to_string()).await;
    masking.upstream.say(&request(73, "roots/list", json!({})).to_string()).await;
    assert_eq!(stream.message().await["method"], "roots/list");
}

#[tokio::test]
async fn bytes_max_is_met_on_both_sides_and_counts_what_is_left() {
    let prose = |bytes| json!({"content": [text("x".repeat(bytes))]});
    let bytes_max = prose(100).to_string().len() as u64;
    let masking =
        Masking::new(&[Mask { bytes_max, ..plain() }, Mask { bytes_max: 999, ..plain() }], &[]).await;
    assert_eq!(masking.answer("t", prose(101)).await["error"]["data"]["code"], "answer_too_large");
    let completed = masking.world.fake.completed_once().await;
    assert_eq!(
        (completed.outcome, completed.taken_out),
        (CallOutcome::Withheld, vec![("answer_too_large".into(), 1)])
    );
    assert_eq!(masking.result(prose(100)).await["content"], prose(100)["content"]);
    masking.set(&[Mask { bytes_max, ..mask(&["/big"], &[]) }]);
    assert_eq!(masking.structured(json!({"big": "SECRET".repeat(10_000)})).await, json!({}));
}

#[tokio::test]
async fn schemas_are_checked_before_masking() {
    let tree = json!({"type": "object", "properties": {"v": {"$ref": "#"}}, "additionalProperties": false});
    let of = |schema| json!({"type": "object", "required": ["v"], "properties": {"v": schema}});
    let cases = [
        (tree, json!({"v": {}}), json!({"v": {"SECRET": 1}})),
        (of(json!({"type": "integer", "exclusiveMinimum": 1})), json!(2.0), json!(1)),
        (of(json!({"multipleOf": 0.01})), json!(19.99), json!(19.995)),
        (of(json!({"pattern": r"^\d{3}$", "maxLength": 3})), json!("123"), json!("12a")),
        (of(json!({"pattern": "^(?!a)", "type": "string"})), json!("b"), json!(null)),
        (of(json!({"oneOf": [{"enum": [1, 2]}, {"const": 2}]})), json!(1), json!(2)),
        (
            of(json!({"prefixItems": [{"type": "string"}], "items": {"type": "number"}})),
            json!(["a", 1]),
            json!(["a", "b"]),
        ),
        (of(json!({"uniqueItems": true})), json!([1, "1"]), json!([{"a": 1, "b": 2}, {"b": 2, "a": 1.0}])),
        (
            of(json!({"unevaluatedProperties": false, "anyOf": [{"properties": {"a": {"const": 1}}}, true]})),
            json!({"a": 1}),
            json!({"a": 2}),
        ),
        (
            of(json!({"if": {"required": ["a"]}, "then": {"required": ["b"]}})),
            json!({"b": 1}),
            json!({"a": 1}),
        ),
    ];
    let schemas: Vec<_> = cases.iter().map(|(schema, ..)| schema.clone()).collect();
    let masking = Masking::new(&[Mask { check_schema: true, ..mask(&["/v"], &[]) }], &schemas).await;
    for (at, (schema, good, bad)) in cases.iter().enumerate() {
        let answer = async |v| masking.answer(&format!("t{at}"), with_copy(&json!({"v": v}))).await;
        assert_eq!(answer(good).await["result"]["structuredContent"], json!({}), "{schema}");
        assert_eq!(answer(bad).await["error"]["data"]["code"], "answer_breaks_schema", "{schema}");
    }
    let message = masking.answer("t1", with_copy(&json!({"v": "SECRET"}))).await["error"]["message"].take();
    assert!(message.as_str().unwrap().contains(" /properties/v/type "), "{message}");
    assert_eq!(
        masking.answer("t1", json!({"content": []})).await["error"]["data"]["code"],
        "answer_breaks_schema"
    );
    assert_eq!(masking.answer("t1", json!({"isError": true})).await["result"]["isError"], true);
    assert!(masking.answer("unlisted", json!({"content": []})).await["result"].is_object());
}

#[tokio::test]
async fn schemas_without_end_are_given_up() {
    let next = |at: usize| json!({"$ref": format!("#/$defs/{}", at + 1)});
    let doubling = (0..60).map(|at| json!({"allOf": [next(at), next(at)]})).chain([json!(true)]);
    let schemas = [
        json!({"type": "object", "$ref": "#/$defs/0", "$defs": doubling.collect::<Value>()}),
        json!({"type": "object", "$ref": "#"}),
        json!({"type": "object", "$ref": "other.json"}),
    ];
    let masking = Masking::new(&[Mask { check_schema: true, ..plain() }], &schemas).await;
    for (at, why) in ["too many steps", "are circular", "outside it"].into_iter().enumerate() {
        let error = masking.answer(&format!("t{at}"), with_copy(&json!({}))).await["error"].take();
        assert!(
            error["data"]["code"] == "answer_not_checked" && error["message"].as_str().unwrap().contains(why),
            "{error}"
        );
    }
    let schema = async || {
        masking.client.ask(2, "tools/list", json!({})).await["result"]["tools"][1]["outputSchema"].take()
    };
    assert_eq!(schema().await, schemas[1]);
    masking.set(&[mask(&[], &["/a"])]);
    assert!(schema().await.is_null());
}

#[tokio::test]
async fn pointer_that_selects_nothing_hides_its_last_name() {
    let masking = Masking::new(&[mask(&[], &["/customers/*/ssn"])], &[]).await;
    let shapes: [fn(&str) -> Value; 4] = [
        |ssn| json!({"customer": {"ssn": ssn, "note": "[urgent] call"}}),
        |ssn| json!({"data": {"customers": [{"ssn": ssn}]}}),
        |ssn| json!({"customers": [{"SSN": ssn}, {"ids": {"ssn": ssn}}]}),
        |_| json!({"customers": [], "required": {"ssn": true}}),
    ];
    for shape in shapes {
        assert_eq!(masking.structured(shape("SECRET")).await, shape("[masked]"));
    }
}
