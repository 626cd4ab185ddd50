//! The order of the steps, and what happens when one refuses, stalls or is dropped.

use std::sync::Arc;

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::{ActiveRule, Hints, Reason};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{MeteringId, RecordId};
use only1mcp_domain::model::{Glob, InspectionAction, InspectionRule, Mask, Place};
use only1mcp_domain::price::{Meter, Metering, UsageSource};
use only1mcp_pipeline::held::Held;
use only1mcp_pipeline::ports::ReportedUsage;
use only1mcp_pipeline::{Checks, NotReleased, Origin};
use only1mcp_pipeline_test_support::node::{ITEM, Node, SEAL_TIMEOUT, caller, tenant};
use tokio::time::{Duration, timeout};

use crate::protocol::Lines;

fn replying(reply: &'static str) -> Lines {
    Lines { request: r#"{"q":"SECRET"}"#, reply, takes: Duration::from_secs(1), ..Lines::default() }
}

fn refusing(step: &'static str, reason: Reason) -> Node {
    Node { refuses: Some((step, reason)), ..Node::default() }
}

fn stalling(step: &'static str) -> Node {
    Node { stalls: Some(step), ..Node::default() }
}

fn inspecting(action: InspectionAction, places: &[Place]) -> Node {
    let rule = InspectionRule {
        action,
        places: places.to_vec(),
        patterns: vec!["SECRET".to_owned()],
        ..InspectionRule::new(tenant(), RecordId::new("r").unwrap(), Glob::new("*").unwrap())
    };
    Node { rules: vec![Arc::new(ActiveRule::new(rule, 1))], ..Node::default() }
}

#[tokio::test(start_paused = true)]
async fn steps_run_in_order() {
    let node = inspecting(InspectionAction::Mask, &[Place::Arguments, Place::Progress, Place::Results]);
    let last = replying("PART {\"p\":\"SECRET\"}\nDONE {\"a\":\"SECRET\"}").serve(&node).await;
    assert_eq!(last, r#"DONE {"a":"[masked:pattern.1]"}"#);
    let expected = [
        "inspect",
        r#"decide on {"q":"[masked:pattern.1]"}"#,
        "hold",
        r#"record Arguments {"q":"[masked:pattern.1]"}"#,
        "dispatch",
        "pace",
        r#"upstream gets {"q":"[masked:pattern.1]"}"#,
        "seal",
        "inspect",
        r#"client gets {"p":"[masked:pattern.1]"}"#,
        "inspect",
        "seal",
        "expose",
        r#"record Result {"a":"[masked:pattern.1]"}"#,
        "settle",
    ];
    assert_eq!(node.steps(), expected);
    assert_eq!(node.only_completion().result_digest, Sha3::digest(r#"{"a":"SECRET"}"#));
}

#[tokio::test(start_paused = true)]
async fn recording_of_a_long_model_request_has_its_newest_turn() {
    let long = "x".repeat(2_000);
    let request = format!(r#"{{"messages":["{long}","newest"],"tools":["{long}"]}}"#).leak();
    let node = Node { is_model_provider: true, recorded_request_bytes_max: Some(500), ..Node::default() };
    Lines { request, ..replying("DONE {}") }.serve(&node).await;
    assert!(node.logged(r#""newest"]} of 4039, masked: false"#), "{:?}", node.steps());
}

#[tokio::test(start_paused = true)]
async fn call_that_is_not_admitted_is_recorded_and_not_sent() {
    for (node, lines, reason) in [
        (refusing("route", Reason::UpstreamUnknown), replying(""), "UpstreamUnknown"),
        (Node::default(), Lines { is_draining: true, ..replying("") }, "Draining"),
        (Node::default(), Lines { has_changed: true, ..replying("") }, "ToolChanged"),
        (stalling("hold"), Lines { gives_up: true, ..replying("") }, "Withdrawn"),
    ] {
        assert_eq!(lines.serve(&node).await, format!("REFUSED {reason}"));
        assert!(node.logged(&format!("record refusal {reason}")) && !node.logged("upstream gets"));
    }
}

#[tokio::test(start_paused = true)]
async fn approval_is_requested_for_the_inspected_arguments() {
    let refuses = Some(("hold", Reason::ApprovalRequired));
    let node = Node { refuses, ..inspecting(InspectionAction::Mask, &[Place::Arguments]) };
    assert_eq!(replying("DONE 1").serve(&node).await, "REFUSED ApprovalRequired");
    assert_eq!(node.steps()[2..], ["hold", r#"approve {"q":"[masked:pattern.1]"}"#]);
}

#[tokio::test(start_paused = true)]
async fn refusal_after_admission_withholds_everything() {
    for (step, reply) in [
        ("dispatch", "DONE 1"),
        ("seal", "DONE 1"),
        ("seal", "PART 1\nDONE 1"),
        ("seal", "ERROR 1"),
        ("seal", "invalid"),
        ("seal", ""),
        ("expose", "DONE 1"),
    ] {
        let node = refusing(step, Reason::RevokedInFlight);
        assert_eq!(replying(reply).serve(&node).await, "REFUSED RevokedInFlight", "{step} {reply}");
        assert!(!node.logged("client gets") && !node.logged("record Result"));
        let (completion, is_sent) = (node.only_completion(), step != "dispatch");
        assert_eq!(completion.outcome, CallOutcome::Withheld);
        assert_eq!(node.logged("upstream gets"), is_sent);
        assert_eq!(completion.used != ReportedUsage::nothing(), is_sent);
    }
}

#[tokio::test(start_paused = true)]
async fn answer_is_withheld_if_a_record_is_not_committed() {
    for node in [stalling("seal"), stalling("settle"), refusing("settle", Reason::AuditUnavailable)] {
        assert_eq!(replying("DONE 1").serve(&node).await, "REFUSED AuditUnavailable");
        node.only_completion();
    }
}

#[tokio::test(start_paused = true)]
async fn rule_withholds_a_matching_or_deferred_answer() {
    for reply in [r#"DONE {"a":"SECRET"}"#, r#"ERROR {"a":"SECRET"}"#, "LATER {}"] {
        let node = inspecting(InspectionAction::Refuse, &[Place::Results, Place::Errors]);
        assert_eq!(replying(reply).serve(&node).await, "FAILED withheld");
        assert_eq!(node.only_completion().outcome, CallOutcome::Withheld);
    }
}

#[tokio::test(start_paused = true)]
async fn masks_apply_to_every_message() {
    let mask = Mask {
        tenant: tenant(),
        id: RecordId::new("m").unwrap(),
        tools: Glob::new("*").unwrap(),
        roles: Vec::new(),
        except_roles: Vec::new(),
        remove: vec!["/*".to_owned()],
        mask: Vec::new(),
        rows: Vec::new(),
        rows_max: 0,
        bytes_max: 0,
        check_schema: false,
        description: String::new(),
    };
    let node = Node { masks: vec![Arc::new(mask)], ..Node::default() };
    assert_eq!(replying("PART 1\nDONE 1").serve(&node).await, "FAILED masked");
    assert!(!node.logged("client gets"));
    assert_eq!(node.only_completion().masked, [("all".to_owned(), 1)]);
}

#[tokio::test(start_paused = true)]
async fn usage_is_read_from_results_only() {
    let metering = Metering {
        id: MeteringId::new("m").unwrap(),
        tenant: tenant(),
        tools: Glob::new("*").unwrap(),
        provider: String::new(),
        model: String::new(),
        other_models: Vec::new(),
        model_pointer: None,
        tags: Default::default(),
        total_pointer: None,
        usage: vec![(Meter::Output, UsageSource::Pointer("/n".to_owned()))],
        bounds: Default::default(),
    };
    for (reply, tokens) in
        [(r#"DONE {"n":7}"#, Some(7)), (r#"ERROR {"n":7}"#, None), (r#"LATER {"n":7}"#, None), ("", None)]
    {
        let node = Node { metering: Some(metering.clone()), ..Node::default() };
        replying(reply).serve(&node).await;
        assert_eq!(node.only_completion().used.amounts.get(Meter::Output), tokens, "{reply}");
    }
}

#[tokio::test(start_paused = true)]
async fn dropped_call_is_settled_once() {
    let slow_upstream = (Node::default(), Lines { takes: SEAL_TIMEOUT, ..replying("DONE 1") });
    let stalled =
        ["dispatch", "pace", "seal", "expose", "settle"].map(|step| (stalling(step), replying("DONE 1")));
    for (node, lines) in stalled.into_iter().chain([slow_upstream]) {
        timeout(SEAL_TIMEOUT / 2, lines.serve(&node)).await.unwrap_err();
        let steps = node.steps();
        assert_eq!(steps.iter().filter(|step| step.starts_with("settle")).count(), 1, "{steps:?}");
    }
}

#[tokio::test]
async fn later_read_needs_the_right_and_the_current_checks() {
    let (node, caller) = (Node::default(), caller());
    let [origin, forbidden] = [ITEM, "up__other"].map(|item| Origin::of_tool(item, Checks::default()));
    let clearance = node.pipeline().release(&caller, &origin).await.unwrap();
    assert_eq!(clearance.open(Held::new("result")), "result");
    assert_eq!(node.steps(), ["check right", "expose", "check right"]);

    let node = inspecting(InspectionAction::Mask, &[Place::Results]);
    let pipeline = node.pipeline();
    assert!(matches!(pipeline.release(&caller, &origin).await, Err(NotReleased::NotChecked)));
    assert!(matches!(pipeline.release(&caller, &forbidden).await, Err(NotReleased::Refused(_))));
    assert!(pipeline.check_right(&caller, &forbidden).await.is_err());
    assert!(!node.logged("expose"));
}

#[test]
fn list_shows_only_permitted_items() {
    let pipeline = Node::default().pipeline();
    assert!(pipeline.may_list(&caller(), ITEM, Hints::READING).is_some());
    assert!(pipeline.may_list(&caller(), "up__other", Hints::READING).is_none());
}
