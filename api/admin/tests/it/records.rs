//! Tests of the Records service: files of records are applied as one, judged as a whole, and marked with their source.

use std::path::Path;

use only1mcp_domain::limits::{
    APPLIED_RECORDS_MAX, DESCRIPTION_BYTES_MAX, ENTRY_BYTES_MAX, RECORDS_PER_TENANT_MAX, URL_BYTES_MAX,
};
use only1mcp_files::{Sources, read};
use only1mcp_proto::admin as pb;
use pb::record_difference::Action;
use tonic::{Code, Status};

use crate::world::{World, code};

pub struct Nothing;

impl Sources for Nothing {
    fn variable(&self, name: &str) -> Result<String, String> {
        Err(name.to_owned())
    }

    fn file(&self, path: &Path) -> Result<String, String> {
        Err(path.display().to_string())
    }
}

/// A request with the records of a text in YAML, for `acme`.
fn request(text: &str) -> pb::ApplyRequest {
    read("f.yaml", text, "acme", &Nothing).unwrap().request()
}

async fn apply(world: &World, key: &str, request: pb::ApplyRequest) -> Result<pb::ApplyResponse, Status> {
    world.records(world.key(key)).apply(request).await.map(tonic::Response::into_inner)
}

/// What a response says of each record, such as `+role/night`.
fn shown(response: &pb::ApplyResponse) -> Vec<String> {
    let show = |difference: &pb::RecordDifference| {
        let sign = match difference.action() {
            Action::Create => "+",
            Action::Change => "~",
            Action::Delete => "-",
            Action::Unspecified => "?",
        };
        let name = difference.name.clone().unwrap_or_default();
        format!("{sign}{}/{}", name.kind, name.name)
    };
    response.differences.iter().map(show).collect()
}

const NIGHT: &str = "source: repo
grants: [{principal: ada, role: night}]
roles:
  - {id: night, inherits_from: [evening], permissions: [ServerView]}
  - {id: evening, permissions: [ServerView]}
principals: [{id: ada, email: Ada@Example.com}]
";

#[tokio::test]
async fn file_is_applied_as_one_and_a_second_time_changes_nothing() {
    let world = World::new().await;
    let dry = pb::ApplyRequest { dry_run: true, ..request(NIGHT) };
    let before = world.memory.state();
    let answer = apply(&world, "acme/admin", dry).await.unwrap();
    // What others refer to comes first.
    let all = ["+principal/ada", "+role/evening", "+role/night", "+grant/ada/night"];
    assert_eq!((shown(&answer), &answer.result), (all.map(str::to_owned).to_vec(), &None));
    assert_eq!(before, world.memory.state());

    let applied = apply(&world, "acme/admin", request(NIGHT)).await.unwrap();
    assert_eq!((shown(&applied), applied.unchanged), (shown(&answer), 0));
    assert_eq!(world.memory.state().last_applied, before.last_applied + 1, "one entry of the log");
    let again = apply(&world, "acme/admin", request(NIGHT)).await.unwrap();
    assert_eq!((again.differences.len(), again.unchanged, again.result), (0, 4, None));

    let longer =
        NIGHT.replace("permissions: [ServerView]}\nprincipals", "permissions: [CostView]}\nprincipals");
    let changed = apply(&world, "acme/admin", request(&longer)).await.unwrap();
    assert_eq!((shown(&changed), changed.unchanged), (vec!["~role/evening".to_owned()], 3));
}

#[tokio::test]
async fn one_forbidden_or_wrong_record_refuses_all() {
    let world = World::new().await;
    let before = world.memory.state();
    // The administrator of a tenant may not change another tenant's records.
    let text = "roles:\n  - {id: fine, permissions: [ServerView]}\n  - {id: r, tenant: other}\n";
    let refused = apply(&world, "acme/admin", request(text)).await.unwrap_err();
    assert_eq!((refused.code(), code(&refused).as_str()), (Code::PermissionDenied, "CROSS_TENANT"));
    assert!(refused.message().contains("role \"r\""), "{refused}");
    // A reference that nothing fulfils is found by `apply` itself.
    let text =
        "roles:\n  - {id: fine, permissions: [ServerView]}\ngrants: [{principal: nobody, role: fine}]\n";
    let refused = apply(&world, "acme/admin", request(text)).await.unwrap_err();
    assert!(refused.message().contains("grant \"nobody/fine\""), "{refused}");
    assert_eq!(before, world.memory.state());
    let wrong = apply(&world, "acme/admin", request("roles: [{id: r}, {id: r}]")).await.unwrap_err();
    assert_eq!(wrong.code(), Code::InvalidArgument);
}

#[tokio::test]
async fn prune_deletes_only_what_its_source_made() {
    let world = World::new().await;
    apply(&world, "acme/admin", request(NIGHT)).await.unwrap();
    let by_hand = request("roles: [{id: by_hand, permissions: [ServerView]}]");
    apply(&world, "acme/admin", by_hand.clone()).await.unwrap();
    let less = |prune| pb::ApplyRequest {
        prune,
        ..request("source: repo\nroles: [{id: evening, permissions: [ServerView]}]")
    };
    assert_eq!(shown(&apply(&world, "acme/admin", less(false)).await.unwrap()), [""; 0]);
    let pruned = apply(&world, "acme/admin", less(true)).await.unwrap();
    assert_eq!(shown(&pruned), ["-grant/ada/night", "-role/night", "-principal/ada"]);

    // What another source made stays, unless it is taken over.
    let other = "source: other\nroles: [{id: evening, permissions: [CostView]}]";
    let refused = apply(&world, "acme/admin", request(other)).await.unwrap_err();
    assert_eq!(code(&refused), "OTHER_SOURCE", "{refused}");
    // A source of the same name in another tenant is another source.
    let theirs = "source: repo\ntenant: other\nroles: [{id: theirs, permissions: [ServerView]}]";
    apply(&world, "other/admin", request(theirs)).await.unwrap();
    assert_eq!(apply(&world, "acme/admin", less(true)).await.unwrap().differences.len(), 0);
    let taken = pb::ApplyRequest { take_over: true, ..request(other) };
    apply(&world, "acme/admin", taken).await.unwrap();
    let get = pb::GetRecordRequest {
        name: Some(pb::RecordName { kind: "role".into(), name: "evening".into(), ..Default::default() }),
        ..Default::default()
    };
    let found = world.records(world.key("acme/admin")).get_record(get).await.unwrap().into_inner();
    assert_eq!(found.record.unwrap().source, "other");

    let nobody = pb::ApplyRequest { prune: true, ..by_hand };
    assert_eq!(apply(&world, "acme/admin", nobody).await.unwrap_err().code(), Code::InvalidArgument);
}

#[tokio::test]
async fn person_is_found_by_mail_address() {
    let world = World::new().await;
    apply(&world, "acme/admin", request("principals: [{id: p1, email: Ann@Example.com}]")).await.unwrap();
    let rbac = "rbac: {assignments: [{user: ann@example.com, roles: [viewer]}]}";
    let answer = apply(&world, "acme/admin", request(rbac)).await.unwrap();
    assert_eq!(shown(&answer), ["+grant/p1/viewer"]);
    // Somebody who may not read principals does not learn whether one exists.
    for mail in ["ann@example.com", "nobody@example.com"] {
        let rbac = rbac.replace("ann@example.com", mail);
        let refused = apply(&world, "acme/viewer", request(&rbac)).await.unwrap_err();
        assert_eq!(code(&refused), "NO_PERMISSION");
    }
}

#[tokio::test]
async fn secrets_are_compared_and_shown_by_fingerprints() {
    let world = World::new().await;
    let text = |secret: &str| {
        format!(
            "upstreams: [{{id: files, transport: {{http: 'https://example.com'}}, headers: {{Authorization: {secret}}}}}]"
        )
    };
    apply(&world, "acme/admin", request(&text("hunter-one"))).await.unwrap();
    assert_eq!(apply(&world, "acme/admin", request(&text("hunter-one"))).await.unwrap().unchanged, 1);
    // A missing value keeps the stored one.
    assert_eq!(apply(&world, "acme/admin", request(&text("~"))).await.unwrap().unchanged, 1);
    let changed = apply(&world, "acme/admin", request(&text("hunter-two"))).await.unwrap();
    let header = |record: &Option<pb::Record>| match &record.as_ref().unwrap().kind {
        Some(pb::record::Kind::Upstream(upstream)) => upstream.headers[0].value.clone().unwrap(),
        other => panic!("{other:?}"),
    };
    let difference = &changed.differences[0];
    let (before, after) = (header(&difference.before), header(&difference.after));
    assert!(
        before.starts_with("secret:") && after.starts_with("secret:") && before != after,
        "{before} {after}"
    );
}

#[tokio::test]
async fn extended_what_is_larger_than_an_entry_goes_in_parts() {
    let world = World::new().await;
    let mut text = "notes:\n".to_owned();
    let (long, address) = ("x".repeat(DESCRIPTION_BYTES_MAX), "y".repeat(URL_BYTES_MAX));
    for n in 0..RECORDS_PER_TENANT_MAX {
        text += &format!("  - {{id: n{n}, title: t, description: {long}, link: {address}}}\n");
    }
    assert!(text.len() > ENTRY_BYTES_MAX);
    let refused = apply(&world, "acme/admin", request(&text)).await.unwrap_err();
    assert_eq!(code(&refused), "CHANGES_TOO_LARGE", "{refused}");
    let parts = pb::ApplyRequest { in_parts: true, ..request(&text) };
    let mut left = Vec::new();
    loop {
        let answer = apply(&world, "acme/admin", parts.clone()).await.unwrap();
        left.push(answer.left);
        if answer.left == 0 {
            break;
        }
    }
    assert!(left.len() >= 2 && left.is_sorted_by(|a, b| a > b), "{left:?}");
}

#[tokio::test]
async fn watch_sends_what_the_caller_may_read() {
    let world = World::new().await;
    let watch = |kinds: &[&str]| pb::WatchRecordsRequest {
        tenant: "acme".into(),
        kinds: kinds.iter().map(|kind| (*kind).to_owned()).collect(),
    };
    let mut all =
        world.records(world.key("acme/admin")).watch_records(watch(&[])).await.unwrap().into_inner();
    let mut servers =
        world.records(world.key("acme/viewer")).watch_records(watch(&[])).await.unwrap().into_inner();
    for changes in [&mut all, &mut servers] {
        assert!(changes.message().await.unwrap().unwrap().log_index > 0);
    }
    apply(&world, "acme/admin", request("roles: [{id: r, permissions: [ServerView]}]")).await.unwrap();
    let text = "upstreams: [{id: files, transport: {http: 'https://example.com'}}]";
    apply(&world, "acme/admin", request(text)).await.unwrap();
    let name = |message: pb::WatchRecordsResponse| message.changed[0].name.clone().unwrap().name;
    assert_eq!(name(all.message().await.unwrap().unwrap()), "r");
    assert_eq!(name(servers.message().await.unwrap().unwrap()), "files");
    let delete = pb::DeleteRecordRequest {
        name: Some(pb::RecordName { kind: "upstream".into(), name: "files".into(), ..Default::default() }),
        ..Default::default()
    };
    world.records(world.key("acme/admin")).delete_record(delete).await.unwrap();
    assert_eq!(servers.message().await.unwrap().unwrap().deleted[0].name, "files");
    let unknown = world.records(world.key("acme/admin")).watch_records(watch(&["rolle"])).await.unwrap_err();
    assert_eq!(unknown.code(), Code::InvalidArgument);
}

#[tokio::test]
async fn records_of_every_kind_are_listed_and_shown_as_the_caller_may_read_them() {
    let world = World::new().await;
    let kinds = only1mcp_domain::model::AnyRecord::kinds();
    assert!(kinds.len() >= 59);
    for kind in kinds {
        let list = |page_size| pb::ListRecordsRequest { kind: kind.into(), page_size, ..Default::default() };
        let found = world.records(world.key("acme/admin")).list_records(list(1)).await.unwrap().into_inner();
        for record in found.records {
            let get = pb::GetRecordRequest { name: record.name.clone(), ..Default::default() };
            let got = world.records(world.key("acme/admin")).get_record(get).await.unwrap().into_inner();
            assert_eq!(got.record.unwrap(), record);
        }
    }
}

#[tokio::test]
async fn patterns_that_match_no_known_tool_are_reported() {
    let world = World::new().await;
    let text = "upstreams:
  - {id: files, transport: {http: 'https://example.com'}}
  - {id: new, transport: {http: 'https://example.com'}}
restrictions:
  - {id: good, tools: '*__read', allowed_roles: [admin]}
  - {id: unseen, tools: 'new__*', allowed_roles: [admin]}
  - {id: misspelled, tools: '*__raed', allowed_roles: [admin]}
roles: [{id: r, permissions: [ToolExecute(file__*), ServerView]}]
";
    let answer = apply(&world, "acme/admin", request(text)).await.unwrap();
    assert_eq!(
        answer.warnings,
        [
            "role r: no known tool matches file__* (did you mean \"files__*\"?)",
            "restriction misspelled: no known tool matches *__raed"
        ]
    );
}

#[tokio::test]
async fn operator_creates_a_tenant_with_its_records() {
    let world = World::new().await;
    let text = "tenant: fresh\ntenants: [{id: fresh}]\nprincipals: [{id: ada}]\ngrants: [{principal: ada, role: admin}]\n";
    let refused = apply(&world, "acme/admin", request(text)).await.unwrap_err();
    assert_eq!(refused.code(), Code::PermissionDenied);
    let root = world.root_key.clone();
    let answer = world.records(&root).apply(request(text)).await.unwrap().into_inner();
    assert_eq!(shown(&answer), ["+tenant/fresh", "+principal/ada", "+grant/ada/admin"]);
    // Also with persons who are looked for by mail address.
    let text = "tenant: newer\ntenants: [{id: newer}]\nrbac: {assignments: [{user: a@example.com, roles: [admin]}]}\n";
    let answer = world.records(&root).apply(request(text)).await.unwrap().into_inner();
    let ids = shown(&answer);
    let person = ids[1].strip_prefix("+principal/").unwrap();
    assert_eq!([&ids[0], &ids[2]], ["+tenant/newer", &format!("+grant/{person}/admin")]);
}

#[tokio::test]
async fn differences_show_only_what_the_caller_may_read() {
    let world = World::new().await;
    let text = |permissions: &str| format!("roles: [{{id: assigner, permissions: [{permissions}]}}]");
    let more =
        "grants: [{principal: viewer, role: assigner}]\nprincipals: [{id: ann, email: ann@example.com}]\n";
    apply(&world, "acme/admin", request(&(text("UserModify") + "\n" + more))).await.unwrap();
    // Who may change persons, but not read them, does not see what is replaced.
    let changed =
        apply(&world, "acme/viewer", request("principals: [{id: ann, email: x@example.com}]")).await;
    let difference = changed.unwrap().differences.remove(0);
    assert!(
        difference.action() == Action::Change && difference.before.is_none() && difference.after.is_none()
    );
}

/// Tests both sides of `APPLIED_RECORDS_MAX`.
#[tokio::test]
async fn extended_applied_records_max() {
    let world = World::new().await;
    for (count, problem) in [(APPLIED_RECORDS_MAX, "has no kind"), (APPLIED_RECORDS_MAX + 1, "more than")] {
        let request = pb::ApplyRequest { records: vec![Default::default(); count], ..Default::default() };
        let refused = apply(&world, "acme/admin", request).await.unwrap_err();
        assert!(refused.message().contains(problem), "{refused}");
    }
}

#[tokio::test]
async fn record_that_was_swept_is_not_created_again() {
    let text = "principals: [{id: ada}]\ngrants: [{principal: ada, role: viewer, expires_at: 2001-01-01}]\n";
    let world = World::new().await;
    let applied = apply(&world, "acme/admin", request(text)).await.unwrap();
    assert_eq!((shown(&applied), applied.unchanged), (vec!["+principal/ada".to_owned()], 1));
}

#[tokio::test]
async fn apply_with_a_revision_refuses_to_overwrite_another_change() {
    let world = World::new().await;
    let at = |revision, request| pb::ApplyRequest {
        options: Some(pb::WriteOptions { if_revision: Some(revision), ..Default::default() }),
        ..request
    };
    let note = |title: &str| request(&format!("notes: [{{id: n, title: {title}}}]"));
    let name = pb::RecordName { kind: "note".into(), name: "n".into(), ..Default::default() };
    let deletion = || pb::ApplyRequest { delete: vec![name.clone()], ..Default::default() };
    let write = async |request| apply(&world, "acme/admin", request).await;
    let first = write(at(0, note("a"))).await.unwrap().result.unwrap().log_index;
    let second = write(at(first, note("b"))).await.unwrap().result.unwrap().log_index;
    let dry_run = pb::ApplyRequest { dry_run: true, ..note("c") };
    for stale in [at(0, note("b")), at(first, note("c")), at(first, dry_run), at(first, deletion())] {
        assert_eq!(code(&write(stale).await.unwrap_err()), "REVISION_MISMATCH");
    }
    let two = at(0, request("notes: [{id: a}, {id: b}]"));
    assert_eq!(code(&write(two).await.unwrap_err()), "INVALID");
    assert_eq!(shown(&write(at(second, deletion())).await.unwrap()), ["-note/n"]);
    assert_eq!(code(&write(at(second, deletion())).await.unwrap_err()), "NOT_FOUND");
}

#[tokio::test]
async fn apply_with_several_revisions_changes_all_or_nothing_and_only_once() {
    let world = World::new().await;
    let write = async |request| apply(&world, "acme/admin", request).await;
    let first = write(request("notes: [{id: a}, {id: b}]")).await.unwrap().result.unwrap().log_index;
    let change = |revisions: &[u64]| pb::ApplyRequest {
        options: Some(pb::WriteOptions { command_id: [7; 16].into_iter().collect(), ..Default::default() }),
        delete: vec![pb::RecordName { kind: "note".into(), name: "b".into(), ..Default::default() }],
        if_revisions: revisions.to_vec(),
        ..request("notes: [{id: a, title: t}, {id: c}]")
    };
    for stale in [[0, 0, first], [first, first, first], [first, 0, first + 1]] {
        assert_eq!(code(&write(change(&stale)).await.unwrap_err()), "REVISION_MISMATCH");
    }
    assert_eq!(code(&write(change(&[first, 0])).await.unwrap_err()), "INVALID");
    assert_eq!(write(change(&[first, 0, first])).await.unwrap().differences.len(), 3);
    assert!(write(change(&[first, 0, first])).await.unwrap().differences.is_empty());
    let dry_run = pb::ApplyRequest { dry_run: true, ..change(&[first, 0, first]) };
    assert_eq!(code(&write(dry_run).await.unwrap_err()), "COMMAND_ID_CONFLICT");
}

#[tokio::test]
async fn lists_are_searched_by_visible_text_and_paged() {
    let world = World::new().await;
    let text = "upstreams:
  - {id: a, description: Red fox, transport: {http: 'https://a.example'}, headers: {Token: hush}}
  - {id: b, description: Blue fox, transport: {http: 'https://b.example'}}
  - {id: c, description: Red hen, transport: {http: 'https://c.example'}}";
    apply(&world, "acme/admin", request(text)).await.unwrap();
    for (search, expected) in [("", "abc"), ("RED", "ac"), ("fox b.example", "b"), ("hush", "")] {
        let (mut found, mut page_token) = (String::new(), String::new());
        loop {
            let (kind, search) = ("upstream".into(), search.into());
            let list =
                pb::ListRecordsRequest { kind, search, page_size: 1, page_token, ..Default::default() };
            let page = world.records(world.key("acme/admin")).list_records(list).await.unwrap().into_inner();
            found.extend(page.records.into_iter().map(|record| record.name.unwrap().name));
            page_token = page.next_page_token;
            if page_token.is_empty() {
                break;
            }
        }
        assert_eq!(found, expected, "{search}");
    }
}

#[tokio::test]
async fn kinds_and_records_say_what_the_caller_may_do() {
    let world = World::new().await;
    let text = "upstreams: [{id: web, transport: {http: 'https://a.example'}}, {id: local, transport: {stdio: {command: /bin/true}}}]";
    world.records(&world.root_key).apply(request(text)).await.unwrap();
    let access = async |key: &str, tenant: &str, name: &str| {
        let list = pb::ListKindsRequest { tenant: tenant.into(), ..Default::default() };
        let kinds = world.records(world.key(key)).list_kinds(list).await.unwrap().into_inner().kinds;
        kinds
            .into_iter()
            .find(|kind| kind.name == name)
            .map(|kind| (kind.may_read, kind.may_create, kind.count))
    };
    assert_eq!(access("acme/admin", "", "upstream").await, Some((true, true, 2)));
    assert_eq!(access("acme/admin", "", "tenant").await, Some((true, false, 1)));
    assert_eq!(access("acme/viewer", "", "upstream").await, Some((true, false, 2)));
    assert_eq!(access("acme/viewer", "", "grant").await, Some((false, false, 0)));
    assert_eq!(access("other/admin", "acme", "upstream").await, Some((false, false, 0)));
    assert_eq!(access("acme/admin", "", "group").await, None, "its feature level is not reached");
    for (key, id, expected) in [
        ("acme/admin", "web", (true, true)),
        ("acme/admin", "local", (false, true)),
        ("acme/viewer", "web", (false, false)),
    ] {
        let name = Some(pb::RecordName { kind: "upstream".into(), name: id.into(), ..Default::default() });
        let got = world
            .records(world.key(key))
            .get_record(pb::GetRecordRequest { name, ..Default::default() })
            .await;
        let got = got.unwrap().into_inner();
        assert_eq!((got.may_change, got.may_delete), expected, "{key} {id}");
    }
    assert!(world.memory.refusals.lock().is_empty());
}
