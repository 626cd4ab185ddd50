//! Approvals over gRPC: who learns what, under which circumstances, and writes whose answer is lost.

use std::sync::atomic::Ordering;

use only1mcp_admin::ports::ClusterPort as _;
use only1mcp_domain::command::{Actor, Changes, Command, Entry, RecordChange, RecordWrite, Via};
use only1mcp_domain::ids::{Digest, NodeId, PrincipalId, RecordId, RoleId, RuleId, TenantId};
use only1mcp_domain::model::*;
use only1mcp_domain::model::{AccessOffer, AnyRecord};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use pb::approvals_client::ApprovalsClient;
use pb::decide_approval_request::Verdict;
use tonic::Status;

use crate::memory::NOW_MS;
use crate::world::{Api, World, code, with_command_id};

const ARGUMENTS: &str = r#"{"table":"hush"}"#;

fn acme() -> TenantId {
    TenantId::new("acme").unwrap()
}

fn role(id: &str) -> RoleId {
    RoleId::new(id).unwrap()
}

pub fn apply(world: &World, (tenant, principal, via): (&str, &str, Via), command: Command) {
    let actor = Actor {
        tenant: TenantId::new(tenant).unwrap(),
        principal: PrincipalId::new(principal).unwrap(),
        key: None,
        via,
        ip: None,
        user_agent: String::new(),
        personal: None,
        request_id: String::new(),
        conditions_met: None,
    };
    let (request_digest, observed_at) = (Digest::default(), TimestampMs(NOW_MS));
    let entry = Entry {
        actor,
        command_id: None,
        request_digest,
        observed_at,
        command,
        signature: None,
        origin: None,
    };
    world.memory.apply(&entry).outcome.unwrap();
}

pub const ROOT: (&str, &str, Via) = ("system", "root", Via::ClientCertificate);

pub fn put(world: &World, record: impl Into<AnyRecord>) {
    let write = RecordWrite::Put { record: Box::new(record.into()), if_revision: None };
    let list = vec![RecordChange { write, signature: None }];
    apply(world, ROOT, Command::Change(Changes { source: None, take_over: false, list }));
}

fn put_lead(world: &World, constraints: Constraints) {
    let (name, description, created_by) = ("Lead".to_owned(), String::new(), String::new());
    let (permissions, inherits_from, created_at) = (Vec::new(), Vec::new(), TimestampMs(NOW_MS));
    put(
        world,
        Role {
            tenant: acme(),
            id: role("lead"),
            name,
            description,
            permissions,
            inherits_from,
            constraints,
            created_at,
            created_by,
        },
    );
}

fn park(world: &World, who: &str, id: &str) {
    let (item, rule) = ("db__drop".to_owned(), RuleId::new("careful").unwrap());
    let digest = Digest([id.bytes().last().unwrap(); 32]);
    let step = ApprovalStep::Park {
        item,
        digest,
        rule,
        secrets: Confidential::new(ARGUMENTS.to_owned()),
        agent: None,
    };
    let change =
        ApprovalChange { tenant: acme(), id: RecordId::new(id).unwrap(), encrypted_item: None, step };
    apply(world, ("acme", who, Via::Node(NodeId(1))), Command::Approval(Box::new(change)));
}

/// The developer's call `a1` waits for `boss`, who is a `lead`. Leads may break the glass, and everybody may ask.
async fn parked() -> World {
    let mut world = World::new().await;
    put_lead(&world, Constraints::default());
    world.make_principal("acme", "boss").await;
    world.grant("acme", "boss", "lead").await;
    let key = world.make_key("acme", "boss").await;
    world.keys.insert("acme/boss".to_owned(), key);
    let approvers = Approvers { roles: vec![role("lead")], ..Default::default() };
    let rule = ToolRestriction {
        tenant: acme(),
        id: RuleId::new("careful").unwrap(),
        tools: Glob::new("db__*").unwrap(),
        when: None,
        allowed_roles: Vec::new(),
        everyone: true,
        rate_limit: None,
        require_approval: true,
        approvers: approvers.clone(),
        approval_ms: 0,
        observe: false,
        description: String::new(),
    };
    put(&world, rule);
    let offer = AccessOffer {
        tenant: acme(),
        id: RecordId::new("more").unwrap(),
        askers: Vec::new(),
        roles: vec![role("admin")],
        tools: Vec::new(),
        approvers,
        for_ms_max: 1_800_000,
        break_glass: false,
        description: String::new(),
        issued_by: None,
    };
    let id = RecordId::new("glass").unwrap();
    put(&world, AccessOffer { id, askers: vec![role("lead")], break_glass: true, ..offer.clone() });
    put(&world, offer);
    park(&world, "developer", "a1");
    world
}

fn client(world: &World, who: &str) -> ApprovalsClient<Api> {
    ApprovalsClient::new(world.api(Some(world.keys.get(who).map_or(who, String::as_str))))
}

async fn get(world: &World, who: &str, id: &str) -> Result<pb::GetApprovalResponse, Status> {
    let request = pb::GetApprovalRequest { consistency: None, tenant: "acme".into(), id: id.into() };
    client(world, who).get_approval(request).await.map(tonic::Response::into_inner)
}

fn approval() -> pb::DecideApprovalRequest {
    pb::DecideApprovalRequest { id: "a1".into(), verdict: Verdict::Approve.into(), ..Default::default() }
}

fn glass() -> pb::BreakGlassRequest {
    pb::BreakGlassRequest { role: "admin".into(), reason: "fire".into(), ..Default::default() }
}

#[tokio::test]
async fn arguments_are_for_asker_and_approvers_and_strangers_learn_nothing() {
    let world = parked().await;
    let run_as = pb::RunAsRequest {
        principal: "boss".into(),
        reason: "why".into(),
        ttl_ms: 60_000,
        ..Default::default()
    };
    let run_as = world.principals(world.key("acme/admin")).run_as(run_as).await.unwrap().into_inner().key;
    for (who, shown) in [
        ("acme/developer", (ARGUMENTS, "open", false)),
        ("acme/boss", (ARGUMENTS, "open", true)),
        ("acme/admin", ("", "withheld", false)),
        (&world.root_key, ("", "withheld", false)),
        (&run_as, ("", "withheld", false)),
    ] {
        let answer = get(&world, who, "a1").await.unwrap();
        assert!(!format!("{answer:?}").contains("hush"));
        assert_eq!(
            (&*answer.arguments, &*answer.arguments_status, answer.approval.unwrap().may_decide),
            shown
        );
    }
    for who in ["acme/viewer", "other/admin"] {
        let (hidden, missing) =
            (get(&world, who, "a1").await.unwrap_err(), get(&world, who, "a2").await.unwrap_err());
        assert_eq!((hidden.code(), code(&hidden)), (missing.code(), code(&missing)));
    }
    let records = pb::ListRecordsRequest { kind: "approval".into(), ..Default::default() };
    let records = world.records(world.key("acme/admin")).list_records(records).await.unwrap().into_inner();
    assert_eq!(records.records.len(), 1);
    assert!(!String::from_utf8_lossy(&prost::Message::encode_to_vec(&records)).contains("hush"));

    for (who, request, refusal) in [
        ("acme/viewer", approval(), "NOT_FOUND"),
        ("acme/admin", approval(), "NOT_APPROVER"),
        ("acme/developer", approval(), "NOT_APPROVER"),
        (
            "acme/boss",
            pb::DecideApprovalRequest { on_behalf_of: "boss".into(), ..approval() },
            "NOT_APPROVER",
        ),
    ] {
        assert_eq!(code(&client(&world, who).decide_approval(request).await.unwrap_err()), refusal, "{who}");
        assert_eq!(world.memory.refusals.lock().pop().unwrap().method, "Approvals/DecideApproval");
    }
    assert_eq!(code(&client(&world, &run_as).decide_approval(approval()).await.unwrap_err()), "FORBIDDEN");
    let unsaid = pb::DecideApprovalRequest { verdict: 0, ..approval() };
    assert_eq!(code(&client(&world, "acme/boss").decide_approval(unsaid).await.unwrap_err()), "INVALID");
}

#[tokio::test]
async fn conditions_of_the_role_hold_for_approving_and_for_the_glass() {
    let world = parked().await;
    let from = |network: &str| Constraints {
        ip_allowlist: Some(vec![network.parse().unwrap()]),
        ..Default::default()
    };
    for unmet in [from("192.0.2.0/24"), Constraints { mfa_required: true, ..Default::default() }] {
        put_lead(&world, unmet);
        assert_eq!(code(&get(&world, "acme/boss", "a1").await.unwrap_err()), "NOT_FOUND");
        assert_eq!(
            code(&client(&world, "acme/boss").decide_approval(approval()).await.unwrap_err()),
            "NOT_FOUND"
        );
        assert_eq!(code(&client(&world, "acme/boss").break_glass(glass()).await.unwrap_err()), "NOT_OFFERED");
    }
    put_lead(&world, from("127.0.0.0/8"));
    let answer = client(&world, "acme/boss").decide_approval(approval()).await.unwrap().into_inner();
    assert_eq!(answer.approval.unwrap().status, "approved");
    let too_long = pb::BreakGlassRequest { for_ms: 1_800_001, ..glass() };
    assert_eq!(code(&client(&world, "acme/boss").break_glass(too_long).await.unwrap_err()), "INVALID");
    let taken =
        client(&world, "acme/boss").break_glass(glass()).await.unwrap().into_inner().approval.unwrap();
    assert_eq!((&*taken.status, taken.for_ms), ("granted", 1_800_000));
}

#[tokio::test]
async fn an_open_offer_does_not_lead_to_the_approvers_of_a_closed_one() {
    let world = parked().await;
    let open =
        world.memory.view().state.plain.access_offers[&(acme(), RecordId::new("more").unwrap())].clone();
    put(
        &world,
        AccessOffer { id: RecordId::new("first").unwrap(), askers: vec![role("lead")], ..open.value },
    );
    let wanted = Some(pb::ask_for_access_request::Wanted::Role("admin".into()));
    let asked = pb::AskForAccessRequest { wanted, reason: "a repair".into(), ..Default::default() };
    put_lead(&world, Constraints { mfa_required: true, ..Default::default() });
    let made = client(&world, "acme/boss").ask_for_access(asked.clone()).await.unwrap().into_inner();
    assert_eq!(made.approval.unwrap().rule, "more");
    let end = pb::EndApprovalRequest { id: made.id, ..Default::default() };
    client(&world, "acme/boss").end_approval(end).await.unwrap();
    put_lead(&world, Constraints::default());
    let made = client(&world, "acme/boss").ask_for_access(asked).await.unwrap().into_inner();
    assert_eq!(made.approval.unwrap().rule, "first");
}

#[tokio::test]
async fn pages_and_their_tokens_hold_only_what_the_caller_may_know() {
    let world = parked().await;
    park(&world, "viewer", "a2");
    park(&world, "developer", "a3");
    for (who, to_decide, known) in [
        ("acme/developer", false, vec!["a1", "a3"]),
        ("acme/boss", true, vec!["a1", "a2", "a3"]),
        ("acme/admin", false, vec!["a1", "a2", "a3"]),
        ("acme/admin", true, vec![]),
        ("other/admin", false, vec![]),
    ] {
        let mut request = pb::ListApprovalsRequest { page_size: 1, to_decide, ..Default::default() };
        let mut ids = Vec::new();
        loop {
            let page = client(&world, who).list_approvals(request.clone()).await.unwrap().into_inner();
            ids.extend(page.approvals.into_iter().map(|approval| approval.id));
            request.page_token = page.next_page_token;
            if request.page_token.is_empty() {
                break;
            }
            // The key stands in hexadecimal before the 32 characters that authenticate the token.
            let last: String = ids.last().unwrap().bytes().map(|byte| format!("{byte:02x}")).collect();
            assert!(request.page_token[..request.page_token.len() - 32].ends_with(&last));
        }
        assert_eq!(ids, known, "{who}");
    }
}

#[tokio::test]
async fn writes_whose_answer_is_lost_are_repeated_and_count_once() {
    let world = parked().await;
    macro_rules! twice {
        ($who:literal, $method:ident, $request:expr) => {{
            world.memory.lose_answer.store(true, Ordering::SeqCst);
            assert_eq!(code(&client(&world, $who).$method($request).await.unwrap_err()), "OUTCOME_UNKNOWN");
            world.memory.lose_answer.store(false, Ordering::SeqCst);
            let events = world.memory.events().len();
            let answer = client(&world, $who).$method($request).await.unwrap().into_inner();
            assert_eq!(world.memory.events().len(), events);
            answer
        }};
    }
    let wanted = Some(pb::ask_for_access_request::Wanted::Role("admin".into()));
    let ask = pb::AskForAccessRequest {
        options: with_command_id(1),
        wanted,
        reason: "why".into(),
        ..Default::default()
    };
    let asked = twice!("acme/viewer", ask_for_access, ask.clone());
    assert_eq!(asked.approval.unwrap().id, asked.id);
    let decide =
        pb::DecideApprovalRequest { options: with_command_id(2), id: asked.id.clone(), ..approval() };
    assert_eq!(twice!("acme/boss", decide_approval, decide.clone()).approval.unwrap().status, "granted");
    let end = pb::EndApprovalRequest { options: with_command_id(3), tenant: String::new(), id: asked.id };
    twice!("acme/viewer", end_approval, end.clone());
    assert!(
        client(&world, "acme/boss").decide_approval(decide).await.unwrap().into_inner().approval.is_none()
    );
    let taken =
        twice!("acme/boss", break_glass, pb::BreakGlassRequest { options: with_command_id(4), ..glass() });
    assert_eq!(taken.approval.unwrap().grant, format!("approved:{}", taken.id));
}

#[tokio::test]
async fn an_approver_without_permissions_learns_the_requester_and_the_role() {
    let world = parked().await;
    let wanted = Some(pb::ask_for_access_request::Wanted::Role("admin".into()));
    let ask = pb::AskForAccessRequest { wanted, reason: "why".into(), ..Default::default() };
    let id = client(&world, "acme/viewer").ask_for_access(ask).await.unwrap().into_inner().id;
    let shown = get(&world, "acme/boss", &id).await.unwrap();
    assert_eq!(shown.role.unwrap().permissions, ["GlobalAdmin"]);
    assert_eq!(shown.approval.unwrap().names["viewer"], "viewer");

    let (verdict, reason) = (Verdict::Refuse.into(), "no".to_owned());
    let refuse = pb::DecideApprovalRequest { id: id.clone(), verdict, reason, ..Default::default() };
    client(&world, "acme/boss").decide_approval(refuse).await.unwrap();
    for (who, may_end) in [("acme/boss", true), ("acme/viewer", false), ("acme/admin", false)] {
        let request = pb::ListApprovalsRequest { decided: true, newest_first: true, ..Default::default() };
        let list = client(&world, who).list_approvals(request).await.unwrap().into_inner();
        assert_eq!(
            (list.total, &list.approvals[0].id, list.approvals[0].may_end),
            (1, &id, may_end),
            "{who}"
        );
        assert!(list.approvals[0].names.contains_key("boss"));
    }
}
