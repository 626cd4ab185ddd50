//! Tests that queries find the outcomes of calls by principal and item, although the outcome's event names neither.

use std::time::Duration;

use only1mcp_domain::activity::*;
use only1mcp_domain::command::{Actor, Command, Entry, Via};
use only1mcp_domain::ids::*;
use only1mcp_domain::model::SealMode;
use only1mcp_domain::outcome::Outcome;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use tokio::time::timeout;

use crate::memory::NOW_MS;
use crate::world::World;

/// Events that one page reads backwards in search of an admission.
const READ_BACK_MAX: usize = 20_000;

/// Posts batches of activity as node 1.
pub struct Journal<'w> {
    world: &'w World,
    incarnation: Incarnation,
    sequence: u64,
    /// The node's clock.
    pub now_ms: u64,
}

impl<'w> Journal<'w> {
    pub fn open(world: &'w World) -> Self {
        let mut journal = Self { world, incarnation: Incarnation(0), sequence: 0, now_ms: NOW_MS };
        match journal.apply(Command::OpenIncarnation { node: NodeId(1) }) {
            Outcome::IncarnationOpened { incarnation, .. } => journal.incarnation = incarnation,
            other => panic!("{other:?}"),
        }
        journal
    }

    fn apply(&mut self, command: Command) -> Outcome {
        let actor = Actor {
            tenant: TenantId::system(),
            principal: PrincipalId::new("node-1").unwrap(),
            key: None,
            via: Via::Node(NodeId(1)),
            ip: None,
            user_agent: String::new(),
            personal: None,
            request_id: String::new(),
            conditions_met: None,
        };
        let entry = Entry {
            actor,
            command_id: None,
            request_digest: Digest::default(),
            observed_at: TimestampMs(self.now_ms),
            command,
            signature: None,
            origin: None,
        };
        self.world.memory.apply(&entry).outcome.unwrap()
    }

    pub fn post(&mut self, records: Vec<Record>) {
        self.sequence += 1;
        let digest = Digest([self.sequence as u8; 32]);
        let (incarnation, sequence) = (self.incarnation, self.sequence);
        self.apply(Command::Activity(Batch { node: NodeId(1), incarnation, sequence, digest, records }));
    }

    /// Adds events that do not concern calls.
    pub fn post_unrelated(&mut self, count: usize) {
        let notice = Record::NodeNotice { kind: NoticeKind::Startup, detail: "more".to_owned() };
        let mut left = count;
        while left > 0 {
            let now = left.min(1_000);
            self.post(vec![notice.clone(); now]);
            left -= now;
        }
    }
}

pub fn admitted(call: u8, principal: &str, item: &str) -> Record {
    let tenant = TenantId::new("acme").unwrap();
    let caller = Caller::new(tenant.clone(), PrincipalId::new(principal).unwrap());
    Record::Admission(Box::new(Admission {
        call: CallId([call; 16]),
        caller,
        tenant,
        kind: ItemKind::Tool,
        item: item.to_owned(),
        upstream: UpstreamId::new("files").unwrap(),
        argument_digest: Digest::default(),
        decision: DecisionId([call; 16]),
        grant: GrantId::new("g").unwrap(),
        role_path: vec![RoleId::new("developer").unwrap()],
        revision: Revision(u64::MAX),
        mode: SealMode::Sealed,
        observed_at: TimestampMs(NOW_MS),
        holds: Vec::new(),
        quote: None,
        counts: Vec::new(),
        tags: Default::default(),
        owner: None,
        rules: Default::default(),
    }))
}

pub fn ended(call: u8, outcome: CallOutcome) -> Record {
    Record::Completion(Completion {
        call: CallId([call; 16]),
        tenant: TenantId::new("acme").unwrap(),
        outcome,
        result_digest: Digest::default(),
        result_bytes: 0,
        duration_ms: 1,
        observed_at: TimestampMs(NOW_MS),
        charges: Vec::new(),
        cost: None,
        taken_out: Vec::new(),
        tokens: None,
        findings: Vec::new(),
        data: None,
        model: None,
    })
}

fn filter(principal: &str, item: &str, outcome: &str) -> pb::AuditFilter {
    let text = str::to_owned;
    pb::AuditFilter {
        principal: text(principal),
        item: text(item),
        outcome: text(outcome),
        ..Default::default()
    }
}

/// Queries all pages. Returns the calls whose events were found, and the number of pages.
async fn query_calls(
    world: &World,
    filter: &pb::AuditFilter,
    oldest_first: bool,
    page_size: u32,
) -> (Vec<u8>, usize) {
    let (mut calls, mut pages, mut page_token) = (Vec::new(), 0, String::new());
    loop {
        let filter = Some(filter.clone());
        let request =
            pb::QueryAuditRequest { filter, oldest_first, page_size, page_token, ..Default::default() };
        let page = world.audit(world.key("acme/admin")).query_audit(request).await.unwrap().into_inner();
        calls.extend(page.records.iter().map(|record| record.event.as_ref().unwrap().call()[0]));
        pages += 1;
        page_token = page.next_page_token;
        if page_token.is_empty() {
            return (calls, pages);
        }
    }
}

#[tokio::test]
async fn failed_calls_are_found_by_principal_and_item() {
    let world = World::new().await;
    let mut journal = Journal::open(&world);
    journal.post(vec![
        admitted(1, "developer", "files__read"),
        admitted(2, "viewer", "files__read"),
        admitted(3, "developer", "files__write"),
        ended(2, CallOutcome::ToolError),
        admitted(4, "developer", "mail__send"),
        ended(1, CallOutcome::Success),
    ]);
    // There are more events between a call and its end than are read at one time.
    journal.post_unrelated(1_200);
    journal.post(vec![ended(4, CallOutcome::TimedOut), ended(3, CallOutcome::Cancelled)]);
    for (principal, item, expected) in [
        ("", "", &[2, 4, 3][..]),
        ("developer", "", &[4, 3]),
        ("viewer", "", &[2]),
        ("", "files__*", &[2, 3]),
        ("developer", "files__*", &[3]),
        ("developer", "mail__send", &[4]),
        ("viewer", "mail__send", &[]),
        ("nobody", "", &[]),
    ] {
        let filter = filter(principal, item, "failure");
        for page_size in [1, 50] {
            assert_eq!(query_calls(&world, &filter, true, page_size).await.0, expected, "{filter:?}");
            let (mut newest_first, _) = query_calls(&world, &filter, false, page_size).await;
            newest_first.reverse();
            assert_eq!(newest_first, expected, "{filter:?}");
        }
    }
    for (field, pattern, expected) in [
        ("actor", "developer", &[4, 3][..]),
        ("actor", "!dev*", &[2]),
        ("actor", "node-1", &[2, 4, 3]),
        ("item", "files__*", &[2, 3]),
    ] {
        let fields =
            [(field, pattern), ("outcome", "failure")].map(|(name, text)| (name.into(), text.into()));
        let filter = pb::AuditFilter { fields: fields.into(), ..Default::default() };
        assert_eq!(query_calls(&world, &filter, true, 1).await.0, expected, "{filter:?}");
    }
    let by_kind = pb::AuditFilter { kind: "DataAccess".into(), ..filter("developer", "", "") };
    assert_eq!(query_calls(&world, &by_kind, true, 50).await.0, [1, 4, 3]);
    // Without a kind or an outcome in the filter each call is listed once.
    assert_eq!(query_calls(&world, &filter("developer", "files__*", ""), true, 50).await.0, [1, 3]);
}

#[tokio::test]
async fn joined_results_name_their_caller_and_item() {
    let world = World::new().await;
    let mut journal = Journal::open(&world);
    journal.post(vec![admitted(1, "developer", "files__read"), admitted(2, "viewer", "mail__send")]);
    journal.post_unrelated(1_200);
    journal.post(vec![ended(1, CallOutcome::TimedOut), ended(2, CallOutcome::Success)]);
    let joined = |principal| pb::AuditFilter { join_calls: true, ..filter(principal, "", "") };
    assert_eq!(query_calls(&world, &joined("viewer"), true, 50).await.0, [2, 2]);
    let request = pb::QueryAuditRequest { filter: Some(joined("")), page_size: 3, ..Default::default() };
    let page = world.audit(world.key("acme/admin")).query_audit(request).await.unwrap().into_inner();
    let origins = page.records.iter().map(|record| record.origin.as_ref());
    let origins: Vec<_> = origins.map(|origin| origin.map(|of| (&*of.principal, &*of.item))).collect();
    assert_eq!(origins, [Some(("viewer", "mail__send")), Some(("developer", "files__read")), None]);
}

#[tokio::test]
async fn timed_search_is_bounded_and_says_how_far_it_got() {
    let world = World::new().await;
    Journal::open(&world).post(vec![admitted(1, "developer", "a__b"), admitted(2, "developer", "a__b")]);
    let mut client = world.audit(world.key("acme/admin"));
    let request = |search_ms| pb::QueryAuditRequest { page_size: 1, search_ms, ..Default::default() };
    let page = client.query_audit(request(5_000)).await.unwrap().into_inner();
    assert_eq!(page.reached_ms, page.records[0].event.as_ref().unwrap().log_time_ms);
    assert_eq!(client.query_audit(request(5_001)).await.unwrap_err().code(), tonic::Code::InvalidArgument);
}

#[tokio::test]
async fn query_for_an_export_is_authorized_and_recorded_as_one() {
    let world = World::new().await;
    let request = pb::QueryAuditRequest { export: true, ..Default::default() };
    let role = only1mcp_proto::model::Role {
        tenant: "acme".into(),
        id: "reader".into(),
        name: "Reader".into(),
        permissions: vec!["AuditView".into()],
        ..Default::default()
    };
    let put = pb::PutRoleRequest { role: Some(role), ..Default::default() };
    world.roles(world.key("acme/admin")).put_role(put).await.unwrap();
    world.grant("acme", "viewer", "reader").await;
    let mut reader = world.audit(world.key("acme/viewer"));
    reader.query_audit(pb::QueryAuditRequest::default()).await.unwrap();
    assert_eq!(reader.query_audit(request.clone()).await.unwrap_err().code(), tonic::Code::PermissionDenied);
    world.audit(world.key("acme/admin")).query_audit(request).await.unwrap();
    assert_eq!(world.memory.audit_reads.lock().last().unwrap().kind, AuditReadKind::Export);
}

#[tokio::test]
async fn extended_read_back_max() {
    let world = World::new().await;
    *world.memory.indexes.exists.lock() = |_| false;
    let mut journal = Journal::open(&world);
    journal.post(vec![admitted(2, "developer", "files__read"), admitted(1, "developer", "files__read")]);
    journal.post_unrelated(READ_BACK_MAX - 1);
    journal.post(vec![ended(1, CallOutcome::ToolError)]);
    let last = |world: &World| {
        let index = world.memory.state().chain.index.0;
        pb::AuditFilter { from_index: index, to_index: index, ..filter("developer", "", "failure") }
    };
    assert_eq!(query_calls(&world, &last(&world), false, 50).await, (vec![1], 1));
    journal.post(vec![ended(2, CallOutcome::ToolError)]);
    for oldest_first in [true, false] {
        assert_eq!(
            query_calls(&world, &last(&world), oldest_first, 50).await,
            (vec![2], 2),
            "the next page continues the search"
        );
    }
}

#[tokio::test]
async fn watch_with_outcome_filter_sends_only_failed_calls() {
    let world = World::new().await;
    let mut journal = Journal::open(&world);
    journal.post(vec![admitted(1, "developer", "files__read"), admitted(2, "viewer", "files__read")]);
    let admin = world.key("acme/admin").to_owned();
    let mut indexed = filter("developer", "", "failure");
    let request = |filter: &pb::AuditFilter| pb::WatchAuditRequest {
        filter: Some(filter.clone()),
        ..Default::default()
    };
    let mut events = world.audit(&admin).watch_audit(request(&indexed)).await.unwrap().into_inner();
    journal.post_unrelated(1);
    journal.post(vec![ended(2, CallOutcome::ToolError), ended(1, CallOutcome::ToolError)]);
    let response = timeout(Duration::from_secs(30), events.message()).await.unwrap().unwrap().unwrap();
    assert_eq!(response.record.unwrap().event.unwrap().call()[0], 1);
    let asked = world.memory.audit_reads.lock().last().unwrap().asked.clone();
    assert!(asked.ends_with("on principal=developer outcome=failure"), "{asked}");
    indexed.to_index = 5;
    assert!(world.audit(&admin).watch_audit(request(&indexed)).await.is_err());
}
