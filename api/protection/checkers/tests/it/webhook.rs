//! The webhook's request, and the effect of each decision under each action.

use only1mcp_checkers::{CheckError, Checked};
use only1mcp_domain::limits::{BODY_BYTES_MAX, JSON_DEPTH_MAX};
use only1mcp_domain::model::InspectionAction::{Mask, Observe, Refuse, RequireApproval};
use only1mcp_domain::model::{CheckerType, InspectionAction};
use serde_json::json;

use crate::{check, checker};

fn answered(action: InspectionAction, response: &str) -> Result<(Checked, Vec<String>), CheckError> {
    check(&checker(CheckerType::Webhook), action, r#"{"a": 1}"#, |_| response.to_owned())
}

#[test]
fn request_names_the_call() {
    for (arguments, content) in [(r#"{"a": 1}"#, json!({"a": 1})), ("", json!({}))] {
        let expected = json!({
            "version": 1, "tenant": "acme", "principal": "ann", "tool": "crm__find", "rule": "r", "place": "arguments",
            "content": content,
        });
        let checked = check(&checker(CheckerType::Webhook), Refuse, arguments, |request| {
            assert_eq!(request, expected);
            r#"{"decision": "pass", "unknown": true}"#.to_owned()
        });
        assert_eq!(checked, Ok((Checked::Unchanged, Vec::new())));
    }
}

#[test]
fn decisions_follow_the_action_of_the_rule() {
    let refuse = r#"{"decision": "refuse", "kind": "trade secret"}"#;
    let change = "{\"decision\": \"change\", \"content\": {\r\n\"a\": 2.50}}";
    let replaced = || Checked::Replaced(r#"{"a": 2.50}"#.to_owned());
    for (action, response, checked, finding) in [
        (Observe, refuse, Checked::Unchanged, "observe webhook.trade_secret"),
        (Mask, refuse, Checked::Unchanged, "refuse webhook.trade_secret"),
        (RequireApproval, refuse, Checked::Unchanged, "require_approval webhook.trade_secret"),
        (Refuse, r#"{"decision": "refuse"}"#, Checked::Unchanged, "refuse webhook.refused"),
        (Observe, change, Checked::Unchanged, "observe webhook.changed"),
        (Mask, change, replaced(), "mask webhook.changed"),
        (Refuse, change, replaced(), "mask webhook.changed"),
    ] {
        assert_eq!(answered(action, response), Ok((checked, vec![format!("{finding}  1")])));
    }
}

#[test]
fn invalid_responses_are_errors() {
    for response in [
        "",
        "{}",
        r#"{"decision": "allow"}"#,
        r#"{"decision": "refuse", "decision": "pass"}"#,
        r#"{"decision": "change"}"#,
        r#"{"decision": "change", "content": [1]}"#,
    ] {
        assert!(matches!(answered(Refuse, response), Err(CheckError::InvalidResponse(_))), "{response}");
    }
}

#[test]
fn changed_arguments_have_the_bounds_of_a_request() {
    let accepts = |value: String| {
        answered(Mask, &format!(r#"{{"decision": "change", "content": {{"a":{value}}}}}"#)).is_ok()
    };
    let of_size = |bytes: usize| format!("\"{}\"", "x".repeat(bytes - r#"{"a":""}"#.len()));
    let of_depth = |depth: usize| format!("{}1{}", "[".repeat(depth - 1), "]".repeat(depth - 1));
    assert_eq!([BODY_BYTES_MAX, BODY_BYTES_MAX + 1].map(of_size).map(accepts), [true, false]);
    assert_eq!([JSON_DEPTH_MAX, JSON_DEPTH_MAX + 1].map(of_depth).map(accepts), [true, false]);
}
