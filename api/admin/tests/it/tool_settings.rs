//! Tests of `SurveyTools` and `PlanToolChange`. The gateway lists `files__list`, `files__read` and `files__write`.

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use only1mcp_proto::admin as pb;
use pb::grantee::Kind;
use pb::plan_tool_change_request::Change;
use pb::tools_client::ToolsClient;
use tonic::{Code, Status};

use crate::records::Nothing;
use crate::retention::set_level;
use crate::world::{Api, World};

const GROUPS: &str = "
roles: [{id: staff, permissions: ['ToolExecute(files__list)']}]
providers: [{id: sso, issuer: 'https://idp.example', client_id: c, address: 'https://gw.example', roles: {a: staff, b: staff}}]";

pub async fn world(records: &str) -> World {
    let world = World::new().await;
    set_level(&world, FEATURE_LEVEL_MAX);
    let text =
        format!("upstreams: [{{id: files, transport: {{http: 'https://files.example/mcp'}}}}]\n{records}");
    let request = only1mcp_files::read("f.yaml", &text, "acme", &Nothing).unwrap().request();
    world.records(&world.root_key).apply(request).await.unwrap();
    world
}

fn tools(world: &World, key: &str) -> ToolsClient<Api> {
    ToolsClient::new(world.api(Some(world.key(key))))
}

async fn rows(world: &World, key: &str) -> Vec<pb::ToolSettings> {
    tools(world, key).survey_tools(pb::SurveyToolsRequest::default()).await.unwrap().into_inner().tools
}

/// Returns the groups that can call each tool.
async fn groups(world: &World) -> Vec<String> {
    let name = |caller: &pb::ToolCaller| match caller.grantee.clone()?.kind? {
        Kind::Group(group) => Some(group.name),
        _ => None,
    };
    rows(world, "acme/admin").await.iter().map(|row| row.callers.iter().filter_map(name).collect()).collect()
}

fn group(name: &str) -> pb::Grantee {
    pb::Grantee { kind: Some(Kind::Group(pb::ProviderGroup { name: name.to_owned(), ..Default::default() })) }
}

/// Plans a change and applies it.
pub async fn change(
    world: &World,
    names: &str,
    change: Change,
) -> Result<pb::PlanToolChangeResponse, Status> {
    change_as(world, "acme/admin", names, change).await
}

async fn change_as(
    world: &World,
    key: &str,
    names: &str,
    change: Change,
) -> Result<pb::PlanToolChangeResponse, Status> {
    plan_and_apply(
        world,
        key,
        names.split_whitespace().map(|name| format!("files__{name}")).collect(),
        change,
    )
    .await
}

async fn plan_and_apply(
    world: &World,
    key: &str,
    names: Vec<String>,
    change: Change,
) -> Result<pb::PlanToolChangeResponse, Status> {
    let request = pb::PlanToolChangeRequest { tools: names, change: Some(change), ..Default::default() };
    let plan = tools(world, key).plan_tool_change(request).await?.into_inner();
    let mut request = pb::ApplyRequest::default();
    for write in plan.writes.clone() {
        match write.record {
            None => request.delete.extend(write.name),
            Some(record) => request.records.push(only1mcp_files::omissions::whole_record(record)),
        }
    }
    world.records(world.key(key)).apply(request).await.unwrap();
    Ok(plan)
}

#[tokio::test]
async fn lead_gives_access_within_their_own_limits() {
    let world = world(
        "principals: [{id: noor}]
roles: [{id: lead, permissions: [RoleAssign, GlobalRead, 'ToolExecute(files__*)'], constraints: {max_requests_per_hour: 70}}]
grants: [{principal: viewer, role: lead}]",
    )
    .await;
    let noor = pb::Grantee { kind: Some(Kind::Principal("noor".into())) };
    change_as(&world, "acme/viewer", "read", Change::GiveAccess(noor)).await.unwrap();
    let state = world.memory.state();
    let given = state.grants.values().find(|grant| grant.value.principal.as_str() == "noor").unwrap();
    let role = &state.roles[&(given.value.tenant.clone(), given.value.role.clone())].value;
    assert_eq!(role.constraints.max_requests_per_hour, Some(70));
}

#[tokio::test]
async fn a_group_gains_and_loses_tools_alone() {
    let world = world(GROUPS).await;
    change(&world, "read", Change::GiveAccess(group("a"))).await.unwrap();
    assert_eq!(groups(&world).await, ["ab", "a", ""]);
    let again = change(&world, "write", Change::GiveAccess(group("a"))).await.unwrap();
    assert_eq!((again.writes.len(), again.notes.concat()), (1, "It applies at once.".to_owned()));
    // A role that the provider maps is not the group's own.
    let shared = change(&world, "list", Change::RemoveAccess(group("b"))).await.unwrap();
    assert!(shared.writes.is_empty() && shared.obstacles["files__list"].contains("role staff"), "{shared:?}");
    change(&world, "read", Change::RemoveAccess(group("a"))).await.unwrap();
    change(&world, "read", Change::GiveAccess(group("b"))).await.unwrap();
    assert_eq!(groups(&world).await, ["ab", "b", "a"]);
}

#[tokio::test]
async fn rules_decide_the_status_and_obstruct_changes() {
    let rules = "denies: [{id: no-list, tools: files__list, subject: everyone}]
restrictions:
  - {id: admins, tools: files__write, allowed_roles: [admin], require_approval: true}
  - {id: paths, tools: 'files__r*', everyone: true, require_approval: true, when: {arguments: [{pointer: /p, prefix: /etc}]}}";
    let world = world(&format!("{GROUPS}\n{rules}")).await;
    let found = rows(&world, "acme/admin").await;
    let summary = |row: &pb::ToolSettings| {
        format!("{} {}/{}", row.status, row.approval_rules.concat(), row.conditional_approval_rules.concat())
    };
    assert_eq!(Vec::from_iter(found.iter().map(summary)), ["blocked /", "enabled /paths", "enabled admins/"]);

    let given = change(&world, "list write * gone", Change::GiveAccess(group("a"))).await.unwrap();
    assert_eq!((given.writes.len(), given.obstacles.len()), (0, 4));
    let dropped = change(&world, "read write", Change::DropApproval(true)).await.unwrap();
    assert_eq!(Vec::from_iter(dropped.obstacles.keys()), ["files__read"]);
    let write = &rows(&world, "acme/admin").await[2];
    assert_eq!(
        (write.approval_rules.len(), write.limited_by[0].name.as_str(), write.caller_count),
        (0, "admins", 1)
    );
}

#[tokio::test]
async fn approvers_must_exist() {
    let world = world("roles: [{id: nobody}]").await;
    let refused = change(&world, "read", Change::RequireApproval("nobody".into())).await.unwrap_err();
    assert_eq!(refused.code(), Code::InvalidArgument);
    for writes in [1, 0] {
        assert_eq!(
            change(&world, "read", Change::RequireApproval(String::new())).await.unwrap().writes.len(),
            writes
        );
    }
}

#[tokio::test]
async fn a_price_adds_an_entry_and_keeps_other_meters() {
    let world = world("prices: [{id: all, tools: 'files__*', lines: [{meter: byte, price: '1'}, {meter: call, price: '2'}]}]").await;
    change(&world, "read", Change::SetPrice("0.05".into())).await.unwrap();
    let summary = |row: pb::ToolSettings| {
        let price = row.price.unwrap();
        format!("{} {} {}", price.id, price.lines[0].price, price.lines[1].price)
    };
    assert_eq!(
        Vec::from_iter(rows(&world, "acme/admin").await.into_iter().map(summary)),
        ["all 1 2", "files-read 1 0.05", "all 1 2"]
    );

    let request = pb::SurveyToolsRequest { order_by: "price".into(), names_only: true, ..Default::default() };
    let names = tools(&world, "acme/admin").survey_tools(request.clone()).await.unwrap().into_inner().names;
    assert_eq!(names, ["files__read", "files__list", "files__write"]);
    // The order would reveal prices too.
    assert_eq!(
        tools(&world, "acme/viewer").survey_tools(request).await.unwrap_err().code(),
        Code::PermissionDenied
    );
    assert!(rows(&world, "acme/viewer").await.iter().all(|row| row.price.is_none() && row.caller_count == 0));
}

#[tokio::test]
async fn planned_names_max() {
    let world = world("").await;
    for (count, fits) in [(1_000, true), (1_001, false)] {
        assert_eq!(change(&world, &"read ".repeat(count), Change::DropApproval(true)).await.is_ok(), fits);
    }
}

#[tokio::test]
async fn added_tools_keep_the_second_factor_or_warn() {
    let people = "login_policies: [{mfa_roles: [staff]}]
principals: [{id: ann}]
grants: [{principal: ann, role: staff}, {id: g, principal: ann, role: viewer, conditions: {max_requests_per_hour: 5}}]";
    let world = world(&format!("{GROUPS}\n{people}")).await;
    let kept = change(&world, "read", Change::GiveAccess(group("a"))).await.unwrap();
    assert_eq!(kept.warnings, [""; 0]);
    assert!(rows(&world, "acme/admin").await[1].callers[0].conditions.concat().contains("second factor"));
    let ann = pb::Grantee { kind: Some(Kind::Principal("ann".into())) };
    assert_eq!(
        change(&world, "read", Change::GiveAccess(ann)).await.unwrap().warnings,
        [
            "The conditions and limits of the grant g do not apply to the added tools.",
            "The role staff requires a second factor, but the added tools do not."
        ]
    );
}

#[tokio::test]
async fn a_limit_below_the_price_is_a_condition() {
    let world = world("roles: [{id: low, permissions: [ToolAll], constraints: {cost_limit_daily: 100}}, {id: high, permissions: [ToolAll], constraints: {cost_limit_daily: 150}}]
prices: [{id: p, tools: 'files__*', valid_from: 2001-01-01, lines: [{meter: call, price: 150}]}]").await;
    let callers = rows(&world, "acme/admin").await.remove(0).callers;
    let of = |role: &str| callers.iter().find(|one| one.role == role).unwrap().conditions.concat();
    assert_eq!(of("low"), "always refused: one call exceeds the daily cost limit of role low");
    assert!(!of("high").contains("refused"));
}

#[tokio::test]
async fn a_tiny_quota_is_reported() {
    let world = world("").await;
    for (tokens, is_tiny) in [(7, true), (8, false)] {
        let found = world.tenants(world.key("acme/admin")).get_tenant(pb::GetTenantRequest::default()).await;
        let mut tenant = found.unwrap().into_inner().record.unwrap().tenant.unwrap();
        tenant.quotas.as_mut().unwrap().max_context_size = Some(tokens);
        let update = pb::UpdateTenantRequest { options: None, tenant: Some(tenant) };
        let answer = world.tenants(&world.root_key).update_tenant(update).await.unwrap();
        assert_eq!(format!("{answer:?}").contains("refused with context_exceeded"), is_tiny);
        assert_eq!(rows(&world, "acme/admin").await[0].status_detail.contains("max_context_size"), is_tiny);
    }
}

#[tokio::test]
async fn tools_are_found_by_the_name_of_their_server() {
    let world = world("").await;
    let text =
        "upstreams: [{id: files, description: 日本語, transport: {http: 'https://files.example/mcp'}}]";
    let request = only1mcp_files::read("f.yaml", text, "acme", &Nothing).unwrap().request();
    world.records(&world.root_key).apply(request).await.unwrap();
    let request = pb::SurveyToolsRequest { query: "日本".to_owned(), ..Default::default() };
    let found = tools(&world, "acme/admin").survey_tools(request).await.unwrap().into_inner();
    assert_eq!((found.total, found.upstream_descriptions["files"].as_str()), (3, "日本語"));
}

#[tokio::test]
async fn a_failing_checker_blocks_its_tools() {
    for (id, fail_open, status) in
        [("failing", false, "blocked"), ("failing", true, "enabled"), ("working", false, "enabled")]
    {
        let records = format!(
            "checkers: [{{id: {id}, type: webhook, url: 'https://check.example', fail_open: {fail_open}}}]
inspection_rules: [{{id: w, tools: files__list, checker: {id}, action: refuse}}]"
        );
        let rows = rows(&world(&records).await, "acme/admin").await;
        assert_eq!([rows[0].status.as_str(), rows[1].status.as_str()], [status, "enabled"]);
        assert_eq!(rows[0].status_detail.contains("inspection_failed"), status == "blocked");
    }
}

const MODELS: &str = "upstreams: [{id: llm, models: {preset: openai, models: [{name: large}]}}]";

async fn plan_for_model(world: &World, change: Change) {
    let tools = vec!["llm__large".to_owned()];
    let plan = plan_and_apply(world, "acme/admin", tools, change).await.unwrap();
    assert_eq!(plan.obstacles, Default::default());
}

#[tokio::test]
async fn a_model_gets_access_approval_and_prices_as_a_tool_does() {
    let world = world(GROUPS).await;
    let lines = "[{meter: output, price: 0.000002}, {meter: reasoning, price: 0.000002}]";
    let price = format!(
        "{{id: p, model: {{provider: openai, model: large}}, valid_from: 2001-01-01, lines: {lines}}}"
    );
    let text = format!("{MODELS}\nprices: [{price}]");
    let request = only1mcp_files::read("f.yaml", &text, "acme", &Nothing).unwrap().request();
    world.records(&world.root_key).apply(request).await.unwrap();
    plan_for_model(&world, Change::GiveAccess(group("a"))).await;
    plan_for_model(&world, Change::RequireApproval(String::new())).await;
    let prices =
        pb::TokenPrices { input: "2.5".to_owned(), output: "10".to_owned(), cached_input: "0.25".to_owned() };
    plan_for_model(&world, Change::SetTokenPrices(prices)).await;

    let request = pb::SurveyToolsRequest { kind: "model".to_owned(), ..Default::default() };
    let found = tools(&world, "acme/admin").survey_tools(request).await.unwrap().into_inner().tools;
    let [row] = found.as_slice() else { panic!("{found:?}") };
    assert!(row.callers.iter().any(|caller| caller.role == "group-a"), "{row:?}");
    assert_eq!(row.approval_rules.len(), 1);
    let lines = &row.price.as_ref().unwrap().lines;
    let rates = lines.iter().map(|line| format!("{} {}/{}", line.meter, line.price, line.unit));
    assert_eq!(
        Vec::from_iter(rates),
        ["uncached_input 2.5/1000000", "output 10/1000000", "cache_read 0.25/1000000"]
    );
    // A request without a kind gets tools only.
    assert!(rows(&world, "acme/admin").await.iter().all(|row| row.model.is_none()));
}

#[tokio::test]
async fn an_added_member_has_the_tools_and_the_budget_of_the_group() {
    let records = "principals: [{id: bot, kind: service}]
budgets: [{id: b, scope: {group: a}, measure: calls, period: month, amount: 5}]";
    let world = world(&format!("{GROUPS}\n{records}")).await;
    let group = Some(pb::ProviderGroup { name: "a".to_owned(), ..Default::default() });
    let edit = pb::GroupEdit { group, ..Default::default() };
    let groups_of_bot =
        || world.memory.state().groups_of(&TenantId::new("acme").unwrap(), &PrincipalId::new("bot").unwrap());
    let (add_tools, members) = (vec!["files__read".to_owned()], vec!["bot".to_owned()]);

    let added = pb::GroupEdit { add_tools, add_members: members.clone(), ..edit.clone() };
    change(&world, "", Change::EditGroup(added)).await.unwrap();
    assert_eq!(groups(&world).await, ["ab", "a", ""]);
    assert_eq!(groups_of_bot(), ["a"]);

    change(&world, "", Change::EditGroup(pb::GroupEdit { remove_members: members, ..edit })).await.unwrap();
    assert_eq!(groups_of_bot(), [""; 0]);
    assert_eq!(groups(&world).await, ["ab", "a", ""]);
}

#[tokio::test]
async fn approvers_can_be_changed() {
    let world =
        world("principals: [{id: ann}]\nroles: [{id: lead}]\ngrants: [{principal: ann, role: lead}]").await;
    for approvers in ["", "lead"] {
        change(&world, "read", Change::RequireApproval(approvers.to_owned())).await.unwrap();
    }
    let state = world.memory.state();
    let rules: Vec<_> = state.restrictions.values().map(|rule| format!("{:?}", rule.value)).collect();
    assert!(matches!(rules.as_slice(), [rule] if rule.contains("roles: [lead]")), "{rules:?}");
}
