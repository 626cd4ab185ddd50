//! Tests of the warnings that writes return.

use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use only1mcp_files::read;
use only1mcp_proto::{admin as pb, model as m};

use crate::records::Nothing;
use crate::retention::set_level;
use crate::world::World;

const BASE: &str = "
upstreams: [{id: files, transport: {http: 'http://127.0.0.1:1'}}]
principals: [{id: ann, projects: [web]}, {id: bob}]
roles: [{id: reader, permissions: [ToolExecute(files__read)]}, {id: lead}]
grants: [{principal: ann, role: reader}, {id: leading, principal: bob, role: lead}]
attributions: [{id: principal/ann, cost_center: sales}]
";
const BUDGET: &str = "budgets: [{id: b, measure: cost, period: total, amount: 10}]\n";
const PRICE: &str =
    "prices: [{id: p, tools: 'files__*', valid_from: 2001-01-01, lines: [{meter: call, price: 2}]}]\n";

fn request(text: &str) -> pb::ApplyRequest {
    read("f.yaml", text, "acme", &Nothing).unwrap().request()
}

async fn dry_run(world: &World, key: &str, text: &str) -> pb::ApplyResponse {
    let answer = world.records(key).apply(pb::ApplyRequest { dry_run: true, ..request(text) }).await;
    answer.unwrap_or_else(|error| panic!("{text}: {error}")).into_inner()
}

/// Returns a world with `BASE` and `more`, neither of which may warn.
async fn world(more: &str) -> World {
    let world = World::new().await;
    for text in [BASE, more].into_iter().filter(|text| !text.is_empty()) {
        let answer = world.records(&world.root_key).apply(request(text)).await.unwrap().into_inner();
        assert_eq!(answer.warnings, [""; 0], "{text}");
    }
    world
}

/// Each change must get one warning, which contains the text, or none if the text is empty.
async fn check(world: &World, cases: &[(&str, &str)]) {
    let mut failed = Vec::new();
    for (text, expected) in cases {
        let found = dry_run(world, &world.root_key, text).await.warnings;
        if found.len() != usize::from(!expected.is_empty()) || !found.concat().contains(expected) {
            failed.push((text, found));
        }
    }
    assert!(failed.is_empty(), "{failed:#?}");
}

async fn delete(world: &World, kind: &str, name: &str) -> Vec<String> {
    let name = Some(pb::RecordName { kind: kind.into(), tenant: "acme".into(), name: name.into() });
    let answer =
        world.records(&world.root_key).delete_record(pb::DeleteRecordRequest { options: None, name }).await;
    answer.unwrap().into_inner().result.unwrap().warnings
}

#[tokio::test]
async fn first_budget_names_the_unpriced_tools_on_every_path() {
    let world = world("").await;
    let key = world.key("acme/admin");
    let planned = dry_run(&world, key, BUDGET).await;
    let expected = "budget b: calls to 2 tools (files__read, files__write) will be refused with no_price. A hard budget \
                    needs a price for every call. Set the missing prices, which can be free, or make the budget soft";
    assert_eq!(planned.warnings, [expected]);
    assert_eq!(planned.outages[0].items, ["files__read", "files__write"]);
    assert_eq!(planned.outages[0].unpriced_tools, ["files__*"]);
    let partly = dry_run(&world, key, &(PRICE.replace("files__*", "*__read") + BUDGET)).await;
    assert_eq!(partly.outages[0].unpriced_tools, ["files__write"], "a pattern would override the price");

    let Some(pb::record::Kind::Budget(budget)) = request(BUDGET).records.remove(0).record.unwrap().kind
    else {
        panic!()
    };
    let put =
        world.budgets(key).put_budget(pb::PutBudgetRequest { options: None, budget: Some(budget) }).await;
    assert_eq!(put.unwrap().into_inner().result.unwrap().warnings, [expected]);
    assert_eq!(
        dry_run(&world, key, &BUDGET.replace("10", "20")).await.warnings,
        [""; 0],
        "nothing new stops"
    );
}

#[tokio::test]
async fn budget_of_a_group_without_members_names_the_unpriced_tools() {
    let provider = "providers: [{id: sso, issuer: 'https://idp.example', client_id: c, address: 'https://gw.example', roles: {sales: reader}}]";
    let world = world(provider).await;
    set_level(&world, FEATURE_LEVEL_MAX);
    let budget = BUDGET.replace("amount", "scope: {group: sales}, amount");
    check(&world, &[(&budget, "2 tools (files__read, files__write)")]).await;
}

#[tokio::test]
async fn changes_that_stop_calls_name_them() {
    let world = world(&[BUDGET, PRICE].concat()).await;
    check(&world, &[
        ("budgets: [{id: b, measure: cost, period: total, amount: 2}]", ""),
        ("budgets: [{id: b, measure: cost, period: total, amount: 1.99}]", "The budget of 1.99 USD is too low"),
        ("budgets: [{id: c, measure: cost, period: total, amount: 1, soft: true}]", ""),
        ("budgets: [{id: c, measure: cost, period: total, amount: 1, scope: {principal: ann}}]", "for some callers"),
        ("budgets: [{id: c, measure: cost, period: total, amount: 1, scope: {cost_center: sales}}]", "for some callers"),
        ("prices: [{id: q, tools: files__read, lines: [{meter: call, price: 11}]}]", "1 tool (files__read) will"),
        ("prices: [{id: p, tools: files__read, valid_from: 2001-01-01, free: [call]}]", "with no_price"),
        ("prices: [{id: q, tools: files__read, lines: [{meter: second, price: 1}]}]", "with no_bound"),
        ("upstreams: [{id: new, transport: {http: 'http://127.0.0.1:1'}}]", "tools of 1 upstream (new) will"),
        ("upstreams: [{id: llm, transport: {http: 'http://127.0.0.1:1'}, models: {preset: openai, models: [{name: large}]}}]", "1 model (llm__large)"),
        ("roles: [{id: reader, permissions: [ToolExecute(files__read)], constraints: {cost_limit_daily: 1}}]", "role reader: calls to 1 tool"),
        ("restrictions: [{id: r, tools: 'files__*', require_approval: true}]", "nobody can call 2 tools"),
        ("restrictions: [{id: r, tools: files__read, allowed_roles: [lead]}]", "with tool_restricted"),
        ("restrictions: [{id: r, tools: files__read, allowed_roles: [reader], rate_limit: 5/hour}]", ""),
        ("restrictions: [{id: r, tools: files__read, everyone: true, require_approval: true}]", ""),
        ("denies: [{id: d, tools: files__write, subject: everyone}]", ""),
        ("{tool_labels: [{id: l, tools: [files__write], labels: [outward]}], denies: [{id: d, tools: '*', subject: everyone, when: {labels: [outward]}}]}", "deny d: calls to 1 tool (files__write)"),
    ]).await;
    assert!(
        delete(&world, "price", "p").await[0].contains("2 tools (files__read, files__write) will be refused")
    );
}

#[tokio::test]
async fn unknown_names_and_oversights_are_reported() {
    let world = world("").await;
    for (scope, expected) in [
        ("upstream: files, cost_center: sales, principal: ann, tools: files__read", ""),
        ("upstream: fiels", "there is no upstream fiels (did you mean \"files\"?)"),
        ("cost_center: Sales", "there is no cost center Sales (did you mean \"sales\"?)"),
        ("project: web", ""),
        ("principal: anne", "account anne (did you mean \"ann\"?)"),
        ("principal: nina@acme.example", "as a permanent ID"),
        ("model: large", "there is no model large"),
        ("tools: read", "(did you mean \"files__read\"?)"),
        ("tools: files__raed", "(did you mean \"files__read\"?)"),
    ] {
        let text =
            format!("budgets: [{{id: c, measure: calls, period: total, amount: 5, scope: {{{scope}}}}}]");
        check(&world, &[(text.as_str(), expected)]).await;
    }
    check(
        &world,
        &[
            ("alerts: [{id: a}]", "it is enabled, but notifies nobody"),
            ("alerts: [{id: a, enabled: false}]", ""),
            ("attributions: [{id: project/app, team: search}]", "there is no project app"),
            (
                "tool_labels: [{id: l, tools: ['*'], except_tools: [files__x], labels: [outward]}]",
                "matches files__x",
            ),
        ],
    )
    .await;
}

#[tokio::test]
async fn deletion_reports_what_it_leaves_behind() {
    let world = world("restrictions: [{id: r, tools: '*', everyone: true, require_approval: true, approvers: {roles: [lead]}}]").await;
    assert!(delete(&world, "grant", "leading").await[0].starts_with("restriction r: nobody can approve"));
    assert_eq!(delete(&world, "upstream", "files").await, ["role reader: no known tool matches files__read"]);
}

#[tokio::test]
async fn upstream_without_enabled_is_reported_once() {
    let world = world("").await;
    let text = "upstreams: [{id: files, transport: {http: 'http://127.0.0.1:1'}}]";
    let Some(pb::record::Kind::Upstream(upstream)) = request(text).records.remove(0).record.unwrap().kind
    else {
        panic!()
    };
    let put =
        pb::PutUpstreamRequest { options: None, upstream: Some(m::Upstream { enabled: false, ..upstream }) };
    let expected = "upstream files: it is disabled, so all calls to it will be refused. To use it, set `enabled` to true";
    for expected in [expected, ""] {
        let answer = world.upstreams(&world.root_key).put_upstream(put.clone()).await.unwrap();
        assert_eq!(answer.into_inner().result.unwrap().warnings.concat(), expected);
    }
}

#[tokio::test]
async fn warnings_name_only_what_the_writer_may_read() {
    let world = world("roles: [{id: lead, permissions: [CostBudgetSet]}]").await;
    let key = world.make_key("acme", "bob").await;
    let answer = dry_run(&world, &key, BUDGET).await;
    assert!(answer.warnings[0].contains("calls to some tools or models will be refused"), "{answer:?}");
    assert!(!format!("{answer:?}").contains("files"), "{answer:?}");
    let text = "budgets: [{id: c, measure: calls, period: total, amount: 5, scope: {principal: anne, upstream: file}}]";
    assert_eq!(dry_run(&world, &key, text).await.warnings, ["budget c: there is no upstream file"]);
}

#[tokio::test]
async fn too_many_warnings_are_cut_with_a_notice() {
    let world = world("").await;
    for (count, is_cut) in [(100, false), (101, true)] {
        let tools: Vec<String> =
            (0..count).map(|n| format!("{{id: r{n}, permissions: [ToolExecute(x__y)]}}")).collect();
        let found =
            dry_run(&world, &world.root_key, &format!("roles: [{}]", tools.join(", "))).await.warnings;
        assert_eq!((found.len(), found[0].contains("could not be checked in full")), (100, is_cut));
    }
}

const PROVIDER: &str = "providers: [{id: sso, issuer: 'https://idp.example', client_id: c, address: 'https://gw.example', roles: {a: reader}}]\n";

#[tokio::test]
async fn a_gained_role_brings_its_deny_rules() {
    let world = world(PROVIDER).await;
    let deny = request("denies: [{id: d, tools: files__read, subject: {role: lead}}]");
    world.records(&world.root_key).apply(deny).await.unwrap();
    for (text, count) in [
        ("grants: [{principal: ann, role: lead}]", 1),
        ("roles: [{id: reader, permissions: [ToolExecute(files__read)], inherits_from: [lead]}]", 1),
        (PROVIDER.replace("a: reader", "a: reader, '*': lead").as_str(), 1),
        (PROVIDER.replace("a: reader", "a: reader, b: lead").as_str(), 0),
        ("grants: [{principal: bob, role: reader}]", 0),
    ] {
        let found = dry_run(&world, &world.root_key, text).await.warnings;
        assert_eq!(found.concat().matches("now get the role lead").count(), count, "{text}: {found:?}");
    }
}

#[tokio::test]
async fn a_required_second_factor_must_be_obtainable() {
    let grant = "principals: [{id: eve, kind: person}]\ngrants: [{principal: eve, role: auditor}]\n";
    let with_method = format!("{grant}login_policies: [{{mfa_methods: [totp]}}]");
    check(&world(PROVIDER).await, &[(grant, "cannot set one up here"), (&with_method, "")]).await;
}

#[tokio::test]
async fn depending_on_an_unverified_checker_is_reported() {
    let checker = "checkers: [{id: w, type: webhook, url: 'https://check.example'}]\n";
    let rule = "inspection_rules: [{id: w, tools: files__read, checker: w, action: refuse}]";
    let (world, expected) = (world(checker).await, "will be refused with inspection_failed");
    let (observing, open) =
        (rule.replace("refuse", "observe"), checker.replace("id: w", "id: w, fail_open: true") + rule);
    check(&world, &[(rule, expected), (&observing, ""), (&open, "")]).await;
    world.records(&world.root_key).apply(request(rule)).await.unwrap();
    check(&world, &[(checker.replace("check.", "other.").as_str(), expected)]).await;
}

#[tokio::test]
async fn filters_name_existing_rules() {
    let world =
        world("restrictions: [{id: r, tools: files__read, everyone: true, require_approval: true}]").await;
    for (rule, expected) in
        [("r", ""), ("nope", "there is no rule nope"), ("inspection:r", "there is no rule")]
    {
        let text =
            format!("alerts: [{{id: a, enabled: false, watch: approval, filter: {{rule: '{rule}'}}}}]");
        check(&world, &[(text.as_str(), expected)]).await;
    }
}

#[tokio::test]
async fn checker_warnings_follow_its_health() {
    for (id, expected) in [("working", ""), ("failing", "failed its last check")] {
        let world =
            world(&format!("checkers: [{{id: {id}, type: webhook, url: 'https://check.example'}}]")).await;
        let rule =
            format!("inspection_rules: [{{id: w, tools: files__read, checker: {id}, action: refuse}}]");
        check(&world, &[(rule.as_str(), expected)]).await;
    }
}

#[tokio::test]
async fn a_later_price_that_stops_calls_is_reported() {
    let world = world(&format!("{PRICE}{BUDGET}")).await;
    let fitting = PRICE.replace("id: p", "id: later").replace("2001", "2090");
    let too_high = fitting.replace("price: 2", "price: 11");
    check(&world, &[(fitting.as_str(), ""), (too_high.as_str(), "takes effect, budget b: calls to")]).await;
}

#[tokio::test]
async fn change_of_roles_that_lifts_a_mask_warns() {
    let world = world(
        "roles: [{id: base}]
grants: [{id: masked, principal: ann, role: base}]
masks: [{id: m, tools: 'files__*', roles: [base], except_roles: [lead], mask: [/ssn]}]",
    )
    .await;
    check(
        &world,
        &[
            ("grants: [{principal: ann, role: lead}]", "those who get the exempt role lead"),
            ("grants: [{principal: bob, role: reader}]", ""),
        ],
    )
    .await;
    let found = delete(&world, "grant", "masked").await.concat();
    assert!(found.contains("mask m: it no longer applies to those who lose the role base"), "{found}");
}

#[tokio::test]
async fn overridden_price_warns_the_operator_and_the_tenant() {
    let world = world(&PRICE.replace("files__*", "files__read")).await;
    let shared = read("f.yaml", PRICE, "system", &Nothing).unwrap().request();
    let found = world.records(&world.root_key).apply(shared).await.unwrap().into_inner().warnings.concat();
    assert!(found.contains("in tenant acme, price p: the tenant's own prices override it"), "{found}");
    check(&world, &[(PRICE, "it overrides the operators' price")]).await;
}

#[tokio::test]
async fn new_callers_outside_the_rules_of_a_tool_are_reported() {
    let rule = "inspection_rules: [{id: cards, tools: 'files__*', roles: [reader], places: [results, errors, progress], detectors: [payment_card], action: mask}]";
    let world = world(&[PROVIDER, rule].concat()).await;
    let role = "roles: [{id: new, permissions: [ToolExecute(files__read)]}]\n";
    let expected = "inspection rule cards: it covers present callers of 1 tool (files__read), but not";
    for (text, expected) in [
        (role.replace("new", "lead"), expected),
        (PROVIDER.replace("a: reader", "a: reader, b: new") + role, expected),
        (format!("{role}grants: [{{principal: bob, role: new}}]"), expected),
        (format!("{role}grants: [{{principal: ann, role: new}}]"), ""),
        (role.replace("new", "lead").replace("__read", "__write"), ""),
    ] {
        check(&world, &[(text.as_str(), expected)]).await;
    }
}

#[tokio::test]
async fn a_repeated_budget_is_reported_by_name() {
    let first = "budgets: [{id: b, description: 開発予算, measure: calls, period: total, amount: 5}]";
    let (world, second) = (world(first).await, first.replace("id: b", "id: c"));
    for (text, expected) in [
        (second.replace('5', "6"), "budget \"開発予算\" (c): the budget b has the same name and scope"),
        (second.replace("開発予算", "other"), "the same limit and scope"),
        (second.replace('5', "5, scope: {upstream: files}"), ""),
        (first.replace('5', "6"), ""),
    ] {
        check(&world, &[(text.as_str(), expected)]).await;
    }
}

#[tokio::test]
async fn writing_back_a_redacted_process_names_the_cause() {
    let text =
        "upstreams: [{id: p, transport: {stdio: {command: x, args: ['[redacted]'], env: [{name: K}]}}}]";
    let world = world("").await;
    let error = world.records(world.key("acme/admin")).apply(request(text)).await.unwrap_err();
    assert!(error.message().contains("only operators may change a local process"), "{error}");
}
