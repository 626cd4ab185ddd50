//! What rules may and may not change in prompts and whole answers.

use only1mcp_domain::decide::Reason;
use only1mcp_domain::model::{NotChecked, Place};
use only1mcp_models::content::protected_values;
use serde_json::{Value, json};

use super::calls::*;

fn request(block: Value) -> String {
    json!({"model": "m-1234567", "max_tokens": 1_000_000, "system": "SECRET 1", "messages": [{"role": "user", "content": [block]}]}).to_string()
}

#[tokio::test]
async fn chance_matches_in_ciphertext_media_and_limits_change_nothing() {
    let data = noise(194) + "SECRET";
    for block in [
        json!({"type": "thinking", "thinking": "hm", "signature": data}),
        json!({"type": "redacted_thinking", "data": data}),
        json!({"type": "reasoning", "encrypted_content": data}),
        json!({"type": "tool_result", "content": [{"type": "image", "source": {"type": "base64", "data": data}}]}),
        json!({"type": "image_url", "image_url": {"url": format!("data:image/avif;base64,{data}")}}),
        json!({"type": "input_image", "image_url": format!("data:image/avif;base64,{data}")}),
        json!({"type": "input_audio", "input_audio": {"data": data}}),
    ] {
        let body = request(block);
        assert_eq!(prompt(&masking(), &body).await, Ok(body.replace("SECRET 1", MASKED)));
    }
}

#[tokio::test]
async fn a_name_hides_no_text() {
    let data = noise(194) + "SECRET";
    for block in [
        json!({"type": "text", "signature": data}),
        json!({"type": "tool_use", "input": {"type": "thinking", "signature": data, "model": "SECRET"}}),
        json!({"type": "document", "source": {"type": "text", "data": "SECRET"}}),
        json!({"type": "thinking", "thinking": "SECRET", "signature": ""}),
        json!({"type": "text", "logprobs": "SECRET", "usage": "SECRET"}),
    ] {
        let body = request(block);
        assert_eq!(
            prompt(&masking(), &body).await,
            Ok(body.replace("SECRET 1", MASKED).replace("SECRET", MASKED))
        );
    }
}

#[tokio::test]
async fn a_change_to_a_protected_value_refuses_the_call() {
    for body in [
        request(json!({"type": "thinking", "thinking": "SECRET", "signature": noise(200)})),
        request(json!({"type": "thinking", "signature": noise(193) + "SECRET"})),
        request(json!({"type": "thinking", "signature": noise(200) + " SECRET"})),
        request(json!({"type": "redacted_thinking", "data": "SECRET".repeat(100)})),
        r#"{"thinking": {"budget_tokens": 1234567}}"#.to_owned(),
        r#"{"extra": {"a": "SECRET", "a": ""}}"#.to_owned(),
    ] {
        assert_eq!(prompt(&masking(), &body).await, Err(Reason::InspectionFailed), "{body}");
    }
}

#[tokio::test]
async fn a_checker_gets_no_media_and_changes_no_setting() {
    let (node, data) = (with_checker(), noise(200));
    let body = request(
        json!({"text": "Ann", "cache_control": {"ttl": "1h"}, "source": {"type": "base64", "data": data}}),
    );
    let sent: Value = serde_json::from_str(&prompt(&node, &body).await.unwrap()).unwrap();
    assert_eq!(sent.to_string(), body.replace("Ann", "X"));
    assert!(node.steps()[0].starts_with("checker gets") && !node.steps()[0].contains(&data));
    for body in [r#"{"service_tier": "Ann"}"#, r#"{"tools": [{"type": "Ann"}]}"#] {
        assert_eq!(prompt(&node, body).await, Err(Reason::InspectionFailed));
    }
}

#[tokio::test]
async fn a_masked_answer_loses_its_logprobs_and_keeps_its_usage() {
    let answer = |text: &str, logprobs: Value| {
        json!({"created": 1_234_567, "choices": [{"message": {"content": text}, "logprobs": logprobs}], "usage": {"n": 1_234_567}}).to_string()
    };
    let tokens = || json!({"content": [{"token": "SEC", "logprob": -0.123_456_789}, {"token": "RET"}]});
    assert_eq!(whole(&masking(), &answer("SECRET", tokens())).await, Ok(answer(MASKED, Value::Null)));
    assert_eq!(whole(&masking(), &answer("fine", tokens())).await, Ok(answer("fine", tokens())));
    let node = masking();
    assert_eq!(whole(&node, "<p> SECRET").await, Err(Reason::InspectionFailed));
    assert_eq!(node.only_completion().used, used());
}

#[test]
fn extended_the_bounds_on_structure_are_met_on_both_sides() {
    let found = |json: String| protected_values(Place::Results, &json).map(|all| all.len());
    let wide = |values: usize| found(format!("[{}]", vec!["{}"; values].join(",")));
    assert_eq!([wide(250_000), wide(250_001)], [Some(0), None]);
    let deep = |levels: usize| found("[".repeat(levels) + &"]".repeat(levels));
    assert_eq!([deep(13), deep(14)], [Some(0), Some(1)]);
}

#[tokio::test]
async fn a_rule_can_let_signed_thinking_return_unmasked() {
    let node = with_rule(|rule| rule.not_checked = Some(NotChecked::Allow));
    let body = request(json!({"type": "thinking", "thinking": "SECRET", "signature": noise(200)}));
    assert_eq!(prompt(&node, &body).await, Ok(body.replace("SECRET 1", MASKED)));
    let report =
        admit(&node, &body, async |_, call| call.handle().inspection().unwrap().report().clone()).await;
    assert_eq!(report.findings.iter().find_map(|one| one.cause()), Some("signed_block"));
    assert_eq!(prompt(&node, r#"{"extra": "SECRET"}"#).await, Err(Reason::InspectionFailed));
}

#[tokio::test(start_paused = true)]
async fn an_inspection_waits_for_its_memory() {
    let (node, body) = (masking(), json!({"input": "a".repeat(40_000)}).to_string());
    let pipeline = node.pipeline();
    let call =
        async |body: &str| admit_to(&pipeline, &node, body, async |_, call| call.handle().clone()).await;
    let reserve = async |commas: usize| {
        let (handle, json) = (call("{}").await, ",".repeat(commas));
        handle
            .inspection()
            .unwrap()
            .reserve(Place::Results, &json)
            .await
            .map(Option::unwrap)
            .map_err(|why| why.reason)
    };
    let largest = reserve(3_100_000).await.unwrap();
    assert_eq!(largest.amount(), 384 << 20);
    let fitting = (128 << 20) / 134;
    assert_eq!(reserve(fitting + 1).await.err(), Some(Reason::Overloaded));
    let rest = reserve(fitting).await.unwrap();
    assert_eq!(call(&body).await.inspection().unwrap().report().objections[0].reason, Reason::Overloaded);
    let (waited, ()) = tokio::join!(call(&body), async move { drop(rest) });
    assert!(waited.inspection().unwrap().report().objections.is_empty());
}
