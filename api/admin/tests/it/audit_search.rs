//! Tests that the trail's columns change which events a search reads, and never what it returns.

use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;

use only1mcp_domain::activity::CallOutcome;
use only1mcp_proto::admin as pb;
use parking_lot::Mutex;
use pb::self_service_client::SelfServiceClient;

use crate::audit_calls::{Journal, admitted, ended};
use crate::generated_trail::generate;
use crate::memory_indexes::SEGMENT_EVENTS;
use crate::privacy::export;
use crate::trail_columns::{Keys, maintain, serve_with, take_segments_read};
use crate::world::World;

/// Each matches some generated events. The encrypted texts read `diary`.
const CONDITIONS: [&str; 31] = [
    "principal=ann",
    "principal=node-1",
    "tool=a__read",
    "tool=b__*",
    "tool=diary",
    "tool=1*",
    "via=key:a",
    "via=!key:*",
    "outcome=failure",
    "reason=!success",
    "severity=warning|critical",
    "kind=AccessDenied",
    "action=call.*",
    "session_id=0a*",
    "impersonator=ann",
    "actor=bob|cem",
    "actor=n*",
    "actor=!ann",
    "item=dia*",
    "item=*00",
    "item=!diary",
    "resource_kind=call",
    "resource_kind=model",
    "agent=bot",
    "agent=!bot",
    "details.agent_session=diary",
    "details.finding 1=rule=*",
    "details.finding 1=!rule=*",
    "request_id=*7",
    "text=DIARY",
    "text=0000000000000",
];

fn filter(conditions: &[&str]) -> pb::AuditFilter {
    let mut filter = pb::AuditFilter { tenant: "acme".into(), ..Default::default() };
    for (name, value) in conditions.iter().map(|condition| condition.split_once('=').unwrap()) {
        let field = match name {
            "tenant" => &mut filter.tenant,
            "principal" => &mut filter.principal,
            "tool" => &mut filter.item,
            "outcome" => &mut filter.outcome,
            "text" => &mut filter.text,
            _ => filter.fields.entry(name.to_owned()).or_default(),
        };
        value.clone_into(field);
    }
    filter
}

async fn query(world: &World, filter: &pb::AuditFilter, oldest_first: bool) -> Vec<pb::AuditRecord> {
    let mut request = pb::QueryAuditRequest {
        filter: Some(filter.clone()),
        oldest_first,
        page_size: 37,
        ..Default::default()
    };
    let mut records = Vec::new();
    for _ in 0..100 {
        let page = world.audit(&world.root_key).query_audit(request.clone()).await.unwrap().into_inner();
        records.extend(page.records);
        if page.next_page_token.is_empty() {
            return records;
        }
        request.page_token = page.next_page_token;
    }
    panic!("the pages do not end");
}

/// Returns what `read` finds, which must be the same with all, half and none of the files.
async fn with_any_files<T: PartialEq + Debug>(
    world: &World,
    about: impl Debug,
    read: impl AsyncFn() -> T,
) -> T {
    let stored = &world.memory.totals.stored;
    let files = stored.lock().clone();
    let found = read().await;
    for kept in [files.clone().into_iter().step_by(2).collect(), Default::default()] {
        *stored.lock() = kept;
        assert_eq!(read().await, found, "{about:?}");
    }
    *stored.lock() = files;
    found
}

/// Returns a world with three closed segments of this size and some open events, its keys, and an API key of `ann`.
async fn generated(segment_events: u64) -> (World, Arc<Keys>, String) {
    let (mut world, keys) = (World::new().await, Arc::new(Keys(Mutex::new("diary"))));
    world.make_principal("acme", "ann").await;
    let key = world.make_key("acme", "ann").await;
    serve_with(&mut world, keys.clone()).await;
    world.memory.indexes.segment_events.store(segment_events, SeqCst);
    generate(&world, segment_events, 3 * segment_events + 20);
    maintain(&world, 3).await;
    (world, keys, key)
}

#[tokio::test]
async fn extended_queries_return_the_same_with_and_without_columns() {
    let (world, ..) = generated(130).await;
    for (number, condition) in CONDITIONS.into_iter().enumerate() {
        let second = CONDITIONS[number * 7 % 9];
        for (join_calls, tenant) in [(false, "tenant=acme"), (true, "tenant=*")] {
            let oldest_first = (number % 2 == 0) == join_calls;
            *world.memory.indexes.exists.lock() = |_| false;
            let one = pb::AuditFilter { join_calls, ..filter(&[tenant, condition]) };
            let found = with_any_files(&world, &one, async || query(&world, &one, oldest_first).await).await;
            assert!(!found.is_empty(), "{condition}");
            *world.memory.indexes.exists.lock() = |_| true;
            let two = pb::AuditFilter { join_calls, ..filter(&[tenant, condition, second]) };
            with_any_files(&world, &two, async || query(&world, &two, !oldest_first).await).await;
        }
    }
}

#[tokio::test]
async fn outcomes_match_by_the_key_and_agent_of_their_call() {
    let (world, ..) = generated(130).await;
    let calls = async |conditions: &[&str]| {
        let filter = filter(conditions);
        let records = with_any_files(&world, conditions, async || query(&world, &filter, true).await).await;
        let events = records.into_iter().filter_map(|record| record.event);
        events.filter(|event| !event.call().is_empty()).map(|event| event.call().to_vec()).collect::<Vec<_>>()
    };
    let failed = calls(&["outcome=failure", "action=call.complete"]).await;
    for condition in ["via=key:a", "agent=bot"] {
        let admitted = calls(&["kind=AccessGranted", condition]).await;
        let expected: Vec<_> = failed.iter().filter(|call| admitted.contains(call)).cloned().collect();
        assert!(!expected.is_empty() && expected.len() < failed.len(), "{condition}");
        assert_eq!(calls(&["outcome=failure", "action=call.complete", condition]).await, expected);
    }
}

#[tokio::test]
async fn extended_one_persons_records_are_the_same_with_and_without_columns() {
    let (world, _, key) = generated(700).await;
    for indexed in [(|_| true) as fn(u64) -> bool, |_| false] {
        *world.memory.indexes.exists.lock() = indexed;
        let events =
            with_any_files(&world, "export", async || export(&world, "ann").await.unwrap()["events"].take())
                .await;
        assert!(events.as_array().unwrap().iter().any(|event| event["called_item"] == "diary"));
        for refused_only in [false, true] {
            let request = pb::ListOwnCallsRequest { refused_only, page_size: 500, ..Default::default() };
            let list = async || {
                let mut client = SelfServiceClient::new(world.api(Some(key.as_str())));
                client.list_own_calls(request.clone()).await.unwrap().into_inner().calls
            };
            let calls = with_any_files(&world, refused_only, list).await;
            assert!(!calls.is_empty());
            assert_eq!(calls.iter().any(|call| call.outcome == "failure"), !refused_only);
        }
    }
}

#[tokio::test]
async fn segments_without_a_match_are_not_read_and_erased_text_is_not_found() {
    let (world, keys, _) = generated(SEGMENT_EVENTS).await;
    let erasable = ["item=diary", "details.agent_session=diary"];
    for condition in erasable {
        assert!(!query(&world, &filter(&[condition]), false).await.is_empty(), "{condition}");
    }
    *keys.0.lock() = "[erased]";
    for condition in ["via=key:b", "session_id=77", "tool=mail__*", "agent=other"].into_iter().chain(erasable)
    {
        take_segments_read(&world);
        assert_eq!(query(&world, &filter(&[condition]), false).await, [], "{condition}");
        assert_eq!(take_segments_read(&world), [3].into(), "{condition}");
    }
}

#[tokio::test]
async fn extended_the_search_for_an_admission_continues_after_skipped_events() {
    let world = World::new().await;
    world.memory.indexes.segment_events.store(7_000, SeqCst);
    *world.memory.indexes.exists.lock() = |_| false;
    let mut journal = Journal::open(&world);
    journal.post(vec![admitted(1, "developer", "files__read")]);
    journal.post_unrelated(20_500);
    journal.post(vec![ended(1, CallOutcome::ToolError)]);
    journal.post_unrelated(500);
    maintain(&world, 3).await;
    for oldest_first in [true, false] {
        assert_eq!(
            query(&world, &filter(&["principal=developer", "outcome=failure"]), oldest_first).await.len(),
            1
        );
    }
}
