//! Tests that masks cover every copy of a value in every wrapper, and report only what they withheld.

use only1mcp_domain::model::Mask;
use serde_json::{Value, json};

use crate::masks::{Masking, TAKEN_OUT, is_note, mask, plain, text};

fn answer(content: &[Value], structured: Value) -> Value {
    json!({"content": content, "structuredContent": structured})
}

/// The ways in which servers repeat a value in `structuredContent`.
fn wrappings(value: &Value) -> Vec<Value> {
    let string = value.to_string();
    let resource = json!({"type": "resource", "resource": {"uri": "a:b", "text": string}});
    let mut all: Vec<_> = [
        json!({"result": value}),
        json!({"result": string}),
        json!({"content": string}),
        json!({"result": {"content": string}}),
        json!({"content": [text(value)]}),
        json!({"data": value, "ok": true}),
        json!({"one": string, "two": [value]}),
    ]
    .map(|structured| answer(&[text(value)], structured))
    .into();
    all.push(answer(&[], json!({"result": value})));
    all.push(answer(&[text(json!({"result": value}))], json!({"result": value})));
    all.push(answer(&[resource], json!({"file": string, "ok": true})));
    all
}

/// Compares results without their metadata and the gateway's prefix of URIs.
fn parts(result: &Value) -> String {
    json!([result["content"], result["structuredContent"]]).to_string().replace("up+", "")
}

#[tokio::test]
async fn a_field_leaves_every_wrapper_and_every_text() {
    let masking = Masking::new(&[], &[]).await;
    let (row, left) = (json!({"name": "Ann", "ssn": "SECRET"}), json!({"name": "Ann"}));
    for (pointer, sent, left) in [
        ("/ssn", row.clone(), left.clone()),
        ("/ssn", json!([row]), json!([left])),
        ("/*/ssn", json!([row]), json!([left])),
        ("/people/*/ssn", json!({"people": [row]}), json!({"people": [left]})),
    ] {
        masking.set(&[mask(&[pointer], &[])]);
        for (sent, left) in wrappings(&sent).into_iter().zip(wrappings(&left)) {
            let result = masking.result(sent).await;
            assert_eq!(parts(&result), parts(&left));
            let reported = result["_meta"][TAKEN_OUT].as_object().unwrap();
            assert!(reported.keys().eq([&format!("remove {pointer}")]), "{result}");
        }
    }
}

#[tokio::test]
async fn pointer_for_the_wrapper_of_older_clients_applies_to_a_bare_list() {
    let masking = Masking::new(&[], &[]).await;
    let rows = json!([{"n": 1}, {"n": 2}]);
    let capped = Mask { rows: vec!["/result".to_owned()], rows_max: 1, ..mask(&[], &[]) };
    for (mask, left) in [
        (mask(&["/result/0"], &[]), json!([{"n": 2}])),
        (mask(&[], &["/result/*"]), json!(["[masked]", "[masked]"])),
        (capped, json!([{"n": 1}])),
    ] {
        masking.set(&[mask]);
        let result = masking.result(answer(&[text(&rows)], rows.clone())).await;
        assert_eq!(
            (&result["structuredContent"], &result["content"][0]),
            (&json!({"result": left}), &text(&left))
        );
    }
}

#[tokio::test]
async fn text_of_another_format_is_withheld_if_it_has_the_field() {
    let masking = Masking::new(&[mask(&["/*/ssn"], &[])], &[]).await;
    let sent = json!({"export": "name,ssn\nAnn,SECRET\nBo,SECRET\n", "note": "status: done"});
    let result = masking.result(answer(&[], sent)).await;
    assert_eq!(result["structuredContent"], json!({"export": "[withheld]", "note": "status: done"}));
}

#[tokio::test]
async fn a_copy_is_recognized_in_any_formatting() {
    let masking = Masking::new(&[mask(&["/ssn"], &[])], &[]).await;
    let (pretty, left) =
        (text("{\n  \"ssn\": \"SECRET\",\n  \"name\": \"\\u0041nn\"\n}"), r#"{"name":"Ann"}"#);
    let row = json!({"name": "Ann", "ssn": "SECRET"});
    for copy in [row.to_string().into(), row] {
        let result =
            masking.result(answer(std::slice::from_ref(&pretty), json!({"data": copy, "ok": true}))).await;
        assert_eq!(result["content"], json!([text(left)]));
    }
}

#[tokio::test]
async fn pointers_for_the_wrapper_or_the_rows_mask_one_text_per_row() {
    let masking = Masking::new(&[], &[]).await;
    let by_row = |rows: [Value; 2]| answer(&rows.each_ref().map(text), json!({"result": rows}));
    for pointer in ["/ssn", "/*/ssn", "/result/*/ssn"] {
        masking.set(&[mask(&[], &[pointer])]);
        let result = masking.result(by_row([1, 2].map(|id| json!({"id": id, "ssn": "SECRET"})))).await;
        assert_eq!(parts(&result), parts(&by_row([1, 2].map(|id| json!({"id": id, "ssn": "[masked]"})))));
        assert_eq!(result["_meta"][TAKEN_OUT], json!({format!("mask {pointer}"): 2}));
    }
}

#[tokio::test]
async fn rows_are_cut_in_every_wrapper_and_every_text() {
    let masking = Masking::new(&[Mask { rows_max: 1, ..plain() }], &[]).await;
    let rows = [json!({"id": "first"}), json!({"id": "SECRET"})];
    let by_row = answer(&rows.each_ref().map(text), json!({"result": rows}));
    // All but the one whose own list is the outermost.
    let mut all = wrappings(&json!(rows));
    all.retain(|sent| sent["structuredContent"]["two"].is_null());
    for sent in all.into_iter().chain([by_row]) {
        let result = masking.result(sent).await;
        assert!(result["structuredContent"].to_string().contains("first"), "{result}");
        assert_eq!(result["_meta"][TAKEN_OUT], json!({"rows": 1}));
    }
}

#[tokio::test]
async fn what_is_reported_as_withheld_is_withheld_in_the_structured_content_too() {
    let masking = Masking::new(&[mask(&["/ssn"], &[])], &[]).await;
    let (prose, image) = ("Her number is SECRET.", json!({"type": "image", "data": "SECRET"}));
    for (block, structured) in [
        (text(prose), json!({"result": prose})),
        (text(prose), json!({"content": prose})),
        (text(prose), json!({"result": [prose]})),
        (text(prose), json!({"message": prose, "ok": true})),
        (text(4711), json!({"result": 4711})),
        (text(4711), json!({"result": [4711]})),
        (image.clone(), json!({"content": [image]})),
    ] {
        let result = masking.result(answer(&[block], structured)).await;
        let left = result["structuredContent"].to_string();
        assert!(
            is_note(&result["content"][1]) && left.contains("[withheld]") && !left.contains("4711"),
            "{result}"
        );
    }
}

#[tokio::test]
async fn nothing_is_reported_where_nothing_is_taken_out() {
    let masking = Masking::new(&[mask(&["/ssn"], &[])], &[]).await;
    let empty = masking.result(answer(&[text("")], json!({"result": ""}))).await;
    assert!(!empty.to_string().contains("withheld"), "{empty}");
    for sent in wrappings(&json!({"name": "Ann"})).into_iter().chain([answer(&[], json!({"result": null}))]) {
        let result = masking.result(sent.clone()).await;
        assert_eq!((parts(&result), &result["_meta"][TAKEN_OUT]), (parts(&sent), &Value::Null));
    }
}
