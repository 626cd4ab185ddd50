//! The steps around a stream: seal, exposure, bandwidth, masks, data subjects, recording and settlement.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use only1mcp_domain::State;
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::command::Secret32;
use only1mcp_domain::data_access::DeclaredData;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{Digest, NodeId, RecordId};
use only1mcp_domain::model::{
    CallPart, ClusterSettings, DataClass, DataDeclaration, Glob, InspectionAction, Mask, SealMode,
};
use only1mcp_domain::state::{Cluster, Versioned};
use only1mcp_models::content::{EventFormat, WholeFormat, WholeMessage, check_masks};
use only1mcp_pipeline::held::Held;
use only1mcp_pipeline_test_support::node::{ITEM, Node, tenant};
use serde_json::json;

use super::calls::*;

#[tokio::test(start_paused = true)]
async fn without_rules_chunks_pass_uncopied_after_the_seal() {
    let node = Node { recorded_bytes_max: Some(5), ..Node::default() };
    let (mut stream, chunk) = (open(&node).await.unwrap(), Bytes::from("aé"));
    for _ in 0..3 {
        assert_eq!(stream.pass(Held::new(chunk.clone())).await.unwrap().as_ptr(), chunk.as_ptr());
        tokio::time::advance(Duration::from_millis(200)).await;
    }
    assert!(stream.end(CallOutcome::Cancelled, used()).await.unwrap().is_empty());
    assert_eq!(
        node.steps()[3..],
        ["seal", "pace", "expose", "pace", "pace", "expose", "record aéa of 9, masked: false", "settle"]
    );
    let ending = node.only_completion();
    assert_eq!(
        (ending.outcome, ending.result_digest, ending.used),
        (CallOutcome::Cancelled, Sha3::digest("aéaéaé"), used())
    );
}

#[tokio::test(start_paused = true)]
async fn without_its_seal_or_exposure_a_stream_is_withheld_and_charged() {
    let refusing = |step| Node { refuses: Some((step, Reason::RevokedInFlight)), ..Node::default() };
    let nodes = [refusing("seal"), Node { stalls: Some("seal"), ..Node::default() }, refusing("expose")];
    assert_eq!(open(&nodes[0]).await.err().unwrap().reason, Reason::RevokedInFlight);
    assert_eq!(open(&nodes[1]).await.err().unwrap().reason, Reason::AuditUnavailable);
    assert_eq!(stream(&nodes[2], DONE, 3).await, (String::new(), Some(Reason::RevokedInFlight)));
    for ending in nodes.iter().map(Node::only_completion) {
        assert_eq!((ending.outcome, ending.used), (CallOutcome::Withheld, used()));
        assert!(ending.masked.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn in_completion_mode_the_last_event_waits_for_its_record() {
    let node = |stalls| Node { seal_mode: Some(SealMode::Completion), stalls, ..Node::default() };
    for sent in POINTERS.map(|pointer| events(pointer, "hello", &[2])) {
        let before_last = sent[..sent.trim_end().rfind("\n\n").unwrap() + 2].to_owned();
        assert_eq!(
            stream(&node(Some("settle")), &sent, 99).await,
            (before_last, Some(Reason::AuditUnavailable))
        );
        assert_eq!(stream(&node(None), &sent, 99).await, (sent.clone(), None));
    }
}

#[tokio::test]
async fn a_masked_stream_keeps_no_request_and_is_recorded_as_released() {
    let node = Node { recorded_bytes_max: Some(9_999), ..masking() };
    admit(&node, r#"{"input": "SECRET"}"#, async |call, admitted| {
        let stream = admitted.open_stream(EventFormat::default(), async { used() }).await.unwrap();
        assert!(call.arguments_after(stream.handle().inspection()).0.is_empty());
    })
    .await;
    assert!(node.logged("settle as cancelled"));
    let (received, _) = stream(&node, &events(CONTENT, "SECRET", &[9]), 99).await;
    assert!(
        node.logged(&format!("record {received} of {}, masked: true", received.len()))
            && !node.logged("SECRET")
    );
}

#[tokio::test]
async fn an_error_that_is_not_json_is_inspected_as_text() {
    async fn error(node: Node, body: &'static [u8]) -> Result<Bytes, Reason> {
        let held = Held::new(WholeMessage { body: body.into(), is_error: true });
        let released = admit(&node, "{}", async move |_, call| {
            call.release_metered(&WholeFormat, held, Duration::ZERO, used()).await
        })
        .await;
        released.map(|released| released.answer.into_bytes()).map_err(reason)
    }
    for body in ["", "Too Many Requests", "503", "\"busy\"", "<p id=\"a\">\nSECRET</p>", "{\"cut\": \"SECRET"]
    {
        assert_eq!(error(masking(), body.as_bytes()).await.unwrap(), body.replace("SECRET", MASKED));
    }
    assert_eq!(error(Node::default(), b"occup\xe9").await.unwrap(), "occup\u{fffd}");
    assert_eq!(error(with_checker(), b"ask Ann").await.unwrap(), "ask X");
    let refusing = with_rule(|rule| rule.action = InspectionAction::Refuse);
    assert_eq!(error(refusing, b"SECRET").await, Err(Reason::ContentNotAllowed));
    assert_eq!(whole(&masking(), "not an error").await, Err(Reason::InspectionFailed));
}

#[tokio::test]
async fn masks_limit_the_size_or_fail_closed() {
    let node = |rows_max, bytes_max| {
        let mask = Mask {
            tenant: tenant(),
            id: RecordId::new("m").unwrap(),
            tools: Glob::new("*").unwrap(),
            roles: Vec::new(),
            except_roles: Vec::new(),
            remove: Vec::new(),
            mask: Vec::new(),
            rows: Vec::new(),
            rows_max,
            bytes_max,
            check_schema: true,
            description: String::new(),
        };
        Node { masks: vec![Arc::new(mask)], ..Node::default() }
    };
    assert!(admit(&node(1, 0), "{}", async |_, call| check_masks(call.handle()).is_err()).await);
    for (node, expected) in [
        (node(0, 2), None),
        (node(0, 1), Some(Reason::ContentNotAllowed)),
        (node(1, 0), Some(Reason::InspectionFailed)),
    ] {
        assert_eq!([whole(&node, "{}").await.err(), stream(&node, "{}", 1).await.1], [expected; 2]);
    }
}

#[tokio::test]
async fn data_subjects_are_found_in_generated_texts() {
    let cluster = Cluster {
        id: Digest::default(),
        settings: Versioned { revision: 1, value: ClusterSettings::new("test") },
        key_hash_key: Secret32([0; 32]),
        session_key: Secret32([0; 32]),
        next_node: NodeId(2),
        former_nodes: Default::default(),
        archive_keys: Default::default(),
        default_tier: None,
        epoch: 1,
    };
    let (mut state, id) = (State::default(), RecordId::new("d").unwrap());
    let mut value = DataDeclaration::new(tenant(), id.clone(), Glob::new("*").unwrap(), DataClass::Health);
    value.subject_results = vec!["/patients/*".to_owned()];
    state.plain.data_declarations.insert((tenant(), id), Versioned { revision: 1, value });
    state.cluster = Some(cluster);
    let finder = DeclaredData::of(&state, &tenant(), ITEM).unwrap().finder(CallPart::Result).map(Arc::new);
    let node = Node { finder, ..Node::default() };
    whole(&node, &json!({"content": [{"type": "tool_use", "input": {"patients": ["p1"]}}]}).to_string())
        .await
        .unwrap();
    assert!(node.logged("record 1 subjects"));
    let (mut stream, sent) =
        (open(&node).await.unwrap(), events(ARGUMENTS, r#"{"patients":["p1","p2"]}"#, &[1]));
    assert_eq!(pass(&mut stream, &sent).await.unwrap() + DONE, sent);
    assert!(stream.end(CallOutcome::Cancelled, used()).await.unwrap().is_empty());
    assert!(node.logged("record 2 subjects"));
}
