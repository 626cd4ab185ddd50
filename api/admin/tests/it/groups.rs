//! Groups in files, and their edits by `PlanToolChange`.

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_proto::{admin as pb, model as m};
use pb::plan_tool_change_request::Change;
use tonic::Status;

use crate::records::Nothing;
use crate::tool_settings::{change, world};
use crate::world::World;

const BASE: &str = "principals: [{id: sam}, {id: kim}]
providers: [{id: sso, issuer: 'https://idp.example', client_id: c, address: 'https://gw.example', roles: {builders: developer}}]";
const FINANCE: &str =
    "groups: [{id: finance, provider: sso, tools: [files__read], roles: [viewer], members: [sam, kim]}]";

/// Applies a file with pruning, and returns the number of changes.
async fn apply(world: &World, text: &str) -> Result<usize, Status> {
    let request = only1mcp_files::read("f.yaml", text, "acme", &Nothing).unwrap().request();
    let request = pb::ApplyRequest { source: "repo".into(), prune: true, ..request };
    Ok(world.records(world.key("acme/admin")).apply(request).await?.into_inner().differences.len())
}

async fn show(world: &World, id: &str) -> m::Group {
    let name = Some(pb::RecordName { kind: "group".into(), tenant: "acme".into(), name: id.into() });
    let found =
        world.records(&world.root_key).get_record(pb::GetRecordRequest { name, ..Default::default() }).await;
    match found.unwrap().into_inner().record.unwrap().record.unwrap().kind.unwrap() {
        pb::record::Kind::Plain(m::PlainRecord { kind: Some(m::plain_record::Kind::Group(group)) }) => group,
        other => panic!("{other:?}"),
    }
}

/// Returns the tools, roles and members.
async fn parts(world: &World, id: &str) -> [String; 3] {
    let group = show(world, id).await;
    [group.tools, group.roles, group.members].map(|list| list.unwrap().items.join(" "))
}

fn groups_of(world: &World, id: &str) -> Vec<String> {
    let state = world.memory.state();
    let ids = state.group_ids_of(&TenantId::new("acme").unwrap(), &PrincipalId::new(id).unwrap());
    ids.into_iter().map(ToString::to_string).collect()
}

async fn edit(world: &World, name: &str, edit: pb::GroupEdit) -> Result<pb::PlanToolChangeResponse, Status> {
    let group = Some(pb::ProviderGroup { name: name.into(), ..Default::default() });
    change(world, "", Change::EditGroup(pb::GroupEdit { group, ..edit })).await
}

#[tokio::test]
async fn file_describes_a_group_and_keeps_what_it_omits() {
    let world = world(BASE).await;
    assert_eq!([apply(&world, FINANCE).await.unwrap(), apply(&world, FINANCE).await.unwrap()], [4, 0]);
    assert_eq!(parts(&world, "finance").await, ["files__read", "viewer", "kim sam"]);

    apply(&world, "groups: [{id: finance, name: Money, members: [kim]}]").await.unwrap();
    assert_eq!(parts(&world, "finance").await, ["files__read", "viewer", "kim"]);
    let group = show(&world, "finance").await;
    assert_eq!((group.provider.as_deref(), group.reported_as), (Some("sso"), vec!["finance".to_owned()]));
    assert_eq!([groups_of(&world, "kim").len(), groups_of(&world, "sam").len()], [1, 0]);

    let twice = apply(&world, &format!("{FINANCE}\nroles: [{{id: group-finance}}]")).await.unwrap_err();
    assert!(twice.message().contains("described twice"), "{twice}");
    apply(&world, "notes: [{id: n, title: Empty}]").await.unwrap();
    let state = world.memory.state();
    assert!(
        groups_of(&world, "kim").is_empty()
            && state.roles.keys().all(|(_, id)| id.as_str() != "group-finance")
    );
}

#[tokio::test]
async fn edits_stay_in_one_role_and_survive_the_file_of_the_provider() {
    let world = world(BASE).await;
    let tool = |name: &str| pb::GroupEdit { add_tools: vec![name.into()], ..Default::default() };
    edit(&world, "builders", pb::GroupEdit { add_members: vec!["sam".into()], ..tool("files__read") })
        .await
        .unwrap();
    let offer = "access_offers: [{id: o, roles: [group-builders], approvers: {roles: [admin]}, for_max: 8h}]";
    apply(&world, &format!("{}\n{offer}", BASE.replace("client_id: c", "client_id: d"))).await.unwrap();
    edit(&world, "builders", pb::GroupEdit { rename: "Makers".into(), ..tool("files__write") })
        .await
        .unwrap();
    assert_eq!(parts(&world, "builders").await, ["files__read files__write", "developer", "sam"]);

    let removal = pb::GroupEdit { remove_members: vec!["sam".into()], ..Default::default() };
    edit(&world, "Makers", removal.clone()).await.unwrap();
    assert!(groups_of(&world, "sam").is_empty());
    apply(&world, "groups: [{id: builders, members: [sam]}]").await.unwrap();
    assert!(groups_of(&world, "sam").is_empty(), "a file does not undo the removal");
    assert_eq!(edit(&world, "Makres", removal).await.unwrap_err().code(), tonic::Code::NotFound);
    let again = edit(&world, "Makers", pb::GroupEdit { create: true, ..Default::default() }).await;
    assert!(again.unwrap_err().message().contains("already exists"));
}

#[tokio::test]
async fn member_with_an_earlier_role_is_not_reported_as_unchanged() {
    let earlier = "roles: [{id: group-a}, {id: group-a-2, inherits_from: [group-a]}]
grants: [{id: old, principal: sam, role: group-a}]";
    let world = world(&format!("{}\n{earlier}", BASE.replace("builders: developer", "a: group-a-2"))).await;
    let removal = pb::GroupEdit { remove_members: vec!["sam".into()], ..Default::default() };
    let refused = edit(&world, "a", removal).await.unwrap_err();
    assert!(refused.message().contains("ctl grant revoke old"), "{refused}");
}

#[tokio::test]
async fn budget_can_be_changed_under_any_name_of_its_group() {
    let world = world(BASE).await;
    let file = |name: &str, group: &str, amount: u32| {
        format!(
            "groups: [{{id: finance, name: {name}, members: []}}]
budgets: [{{id: b, scope: {{group: {group}}}, measure: calls, period: month, amount: {amount}}}]"
        )
    };
    apply(&world, &file("Finance", "Finance", 5)).await.unwrap();
    apply(&world, &file("Money", "Finance", 5)).await.unwrap();
    for (group, amount) in [("Money", 6), ("finance", 7)] {
        assert_eq!(apply(&world, &file("Money", group, amount)).await.unwrap(), 1);
    }
    let other = apply(&world, &file("Money", "builders", 7)).await.unwrap_err();
    assert!(other.message().contains("cannot change its scope"), "{other}");
}

#[tokio::test]
async fn id_wins_over_a_namesake_and_a_timed_member_is_shown() {
    let more = "groups: [{id: makers, name: builders, members: [kim]}]
grants: [{principal: sam, role: group-makers, expires_at: 2099-01-01T00:00:00Z}]";
    let world = world(BASE).await;
    apply(&world, more).await.unwrap();
    let request = pb::ListGroupsRequest { id: "makers".into(), count_members: true, ..Default::default() };
    let listed = world.principals(world.key("acme/admin")).list_groups(request).await.unwrap().into_inner();
    assert_eq!(listed.groups[0].member_count, Some(2));
    assert_eq!(Vec::from_iter(listed.groups[0].added_until.keys()), ["sam"]);

    let add_sam = pb::GroupEdit { add_members: vec!["sam".into()], ..Default::default() };
    let plan = edit(&world, "makers", add_sam.clone()).await.unwrap();
    assert!(plan.warnings.concat().contains("becomes a permanent one"), "{plan:?}");
    let plan = edit(&world, "builders", add_sam).await.unwrap();
    assert!(plan.warnings.concat().contains("and not makers"), "{plan:?}");
    assert_eq!(groups_of(&world, "sam"), ["builders", "makers"]);
}
