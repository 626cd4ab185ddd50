//! Tests of the Policy service: cases, rehearsals on a trail that the tests write, and warnings.

use std::time::Duration;

use only1mcp_domain::activity::{Record, Refusal};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{RuleId, TenantId};
use only1mcp_domain::limits::CHANGES_MAX;
use only1mcp_files::{Document, read};
use only1mcp_proto::admin as pb;
use pb::policy_client::PolicyClient;
use pb::rehearse_policy_response::Part;
use tonic::{Code, Request, Status};

use crate::audit_calls::{Journal, admitted};
use crate::memory::NOW_MS;
use crate::records::Nothing;
use crate::world::{Api, World, code};

const BASE: &str = "
upstreams: [{id: files, transport: {http: 'http://127.0.0.1:1'}}]
principals: [{id: ann, projects: [web]}, {id: bob}]
roles:
  - {id: reader, permissions: [ToolExecute(files__read)]}
  - id: writer
    permissions: [ToolExecute(files__write)]
    constraints: {calls: {arguments: [{tools: files__write, pointer: /size, max: 100}]}}
grants: [{principal: ann, role: reader}, {principal: bob, role: writer}]
";

fn file(text: &str) -> Document {
    read("f.yaml", text, "acme", &Nothing).unwrap()
}

async fn apply(world: &World, text: &str) -> Vec<String> {
    world.records(&world.root_key).apply(file(text).request()).await.unwrap().into_inner().warnings
}

async fn world() -> World {
    let world = World::new().await;
    assert_eq!(apply(&world, BASE).await, [""; 0]);
    world
}

fn client(world: &World, key: &str) -> PolicyClient<Api> {
    PolicyClient::new(world.api(Some(key)))
}

/// Returns the problem of each case of a text, with the text's records as the change.
async fn problems(world: &World, text: &str) -> Result<Vec<String>, Status> {
    let document = file(text);
    let cases = document.cases.iter().map(|one| one.case.clone()).collect();
    let request = pb::TestPolicyRequest { tenant: String::new(), change: Some(document.request()), cases };
    let mut request = Request::new(request);
    // The largest change can exceed the default deadline on a busy machine.
    request.set_timeout(Duration::from_secs(120));
    let results = client(world, world.key("acme/admin")).test_policy(request).await?.into_inner().results;
    assert!(results.iter().all(|result| result.passed == result.problem.is_empty()));
    Ok(results.into_iter().map(|result| result.problem).collect())
}

#[tokio::test]
async fn cases_are_decided_by_the_changed_copy() {
    let world = world().await;
    let before = world.memory.state();
    let text = "
denies: [{id: safe, tools: files__read, subject: everyone, when: {read_only: false}}]
restrictions: [{id: big, tools: files__write, everyone: true, require_approval: true, when: {arguments: [{pointer: /size, min: 50}]}}]
tests:
  - {principal: bob, tool: files__write, arguments: {size: 49}, expect: allow}
  - {principal: bob, tool: files__write, arguments: {size: 100}, expect: approval, rule: big}
  - {principal: bob, tool: files__write, arguments: {size: 100.5}, expect: deny, reason: argument_not_allowed}
  - {principal: bob, tool: files__write, arguments: {size: '1'}, expect: deny, reason: argument_missing}
  - {principal: bob, view: files__write, expect: allow}
  - {principal: ann, tool: files__read, annotations: {read_only: true}, expect: allow}
  - {principal: ann, tool: files__read, annotations: {}, expect: deny, rule: safe}
  - {principal: admin, permission: RoleAssign, expect: allow}
  - {principal: nobody, tool: files__read, expect: deny, reason: principal_unknown}
";
    assert_eq!(problems(&world, text).await.unwrap(), [""; 9]);
    assert_eq!(before, world.memory.state());
}

#[tokio::test]
async fn case_that_does_not_pass_says_why() {
    let world = world().await;
    for (case, why) in [
        ("principal: ann, tool: files__read, expect: deny", "expected deny, got allow (role reader)"),
        ("principal: ann, tool: files__write, expect: allow", "expected allow, got deny (no_permission)"),
        ("principal: bob, tool: files__write, arguments: {size: 101}, expect: allow", "/size is at most 100"),
        ("principal: ann, tool: files__write, expect: deny, rule: r", "expected deny (rule r), got deny"),
        ("principal: anne, tool: files__write, expect: deny", "refused as principal_unknown"),
        ("principal: ann, tool: file__write, expect: deny", "refused as upstream_unknown"),
        ("principal: ann, tool: write, expect: deny", "UPSTREAM__NAME"),
        ("principal: ann, tool: files__write, expect: deny, reason: no", "not a refusal code"),
        ("principal: ann, permission: RoleAsign, expect: deny", "the nearest is RoleAssign"),
        ("principal: developer, tool: files__read, expect: allow", "give `annotations`"),
        ("principal: developer, tool: files__read, expect: deny", "give `annotations`"),
    ] {
        let deny = "{id: d, tools: '*', subject: {principal: developer}, when: {destructive: true}}";
        let found = problems(&world, &format!("denies: [{deny}]\ntests: [{{{case}}}]")).await.unwrap();
        assert!(found[0].contains(why), "{case}: {found:?}");
    }
}

#[tokio::test]
async fn cases_and_changes_stay_in_the_callers_tenant_and_bounds() {
    let world = world().await;
    let case = "principal: admin, permission: RoleAssign, expect: allow";
    for text in [
        format!("tests: [{{{case}}}, {{tenant: other, {case}}}]"),
        format!("tests: [{{tenant: unknown, {case}}}]"),
        format!("roles: [{{id: r, tenant: other}}]\ntests: [{{{case}}}]"),
    ] {
        assert_eq!(code(&problems(&world, &text).await.unwrap_err()), "CROSS_TENANT", "{text}");
    }
    let one = file(&format!("tests: [{{{case}}}]")).cases.remove(0).case;
    for (count, is_taken) in [(10_000, true), (10_001, false)] {
        let request = pb::TestPolicyRequest { cases: vec![one.clone(); count], ..Default::default() };
        assert_eq!(client(&world, &world.root_key).test_policy(request).await.is_ok(), is_taken);
    }
}

#[tokio::test]
async fn extended_cases_see_all_parts_of_a_large_change() {
    let world = world().await;
    let roles: Vec<String> = (0..CHANGES_MAX).map(|number| format!("{{id: r{number}}}")).collect();
    let text = format!(
        "roles: [{}]\ndenies: [{{id: last, tools: '*', subject: everyone}}]
tests: [{{principal: ann, tool: files__read, expect: deny, rule: last}}]",
        roles.join(",")
    );
    assert_eq!(problems(&world, &text).await.unwrap(), [""]);
}

fn call(principal: &str, item: &str, change: impl Fn(&mut only1mcp_domain::activity::Admission)) -> Record {
    let Record::Admission(mut admission) = admitted(1, principal, item) else { panic!() };
    change(&mut admission);
    Record::Admission(admission)
}

fn refused(principal: &str, item: &str, reason: Reason, count: u32) -> Record {
    let Record::Admission(one) = admitted(1, principal, item) else { panic!() };
    Record::Refusal(Box::new(Refusal {
        decision: one.decision,
        caller: one.caller,
        tenant: one.tenant,
        kind: one.kind,
        item: one.item,
        reason,
        limit: None,
        revision: one.revision,
        count,
        first_at: one.observed_at,
        last_at: one.observed_at,
        findings: Vec::new(),
    }))
}

fn period(from_ms: u64, to_ms: u64) -> Option<pb::TrailPeriod> {
    Some(pb::TrailPeriod { tenant: "acme".into(), from_ms, to_ms, spare_leader: true })
}

/// Returns each decision, oldest first, as `principal item count lacking`, and the summary.
async fn rehearse_in(
    world: &World,
    key: &str,
    period: Option<pb::TrailPeriod>,
    text: &str,
) -> Result<(Vec<String>, pb::RehearsalSummary), Status> {
    let request =
        pb::RehearsePolicyRequest { period, change: Some(file(text).request()), duration_ms_max: 0 };
    let mut stream = client(world, key).rehearse_policy(request).await?.into_inner();
    let mut lines = Vec::new();
    loop {
        match stream.message().await?.unwrap().part.unwrap() {
            Part::Decision(one) => {
                let line = format!("{} {} {} {}", one.principal, one.item, one.count, one.lacking.join("+"));
                lines.insert(0, line.trim_end().to_owned());
            }
            Part::Summary(summary) => return Ok((lines, summary)),
            Part::Reader(_) | Part::Progress(_) => {}
        }
    }
}

#[tokio::test]
async fn rehearsal_covers_prices_and_limits() {
    let world = world().await;
    Journal::open(&world).post((0..3).map(|_| call("ann", "files__read", |_| {})).collect());
    let budget = |more: &str| format!("budgets: [{{id: b, period: total, {more}}}]");
    let price =
        "\nprices: [{id: p, tools: files__read, valid_from: 2001-01-01, lines: [{meter: call, price: 2}]}]";
    for (text, refused) in [
        (budget("measure: cost, amount: 100"), 3),
        (budget("measure: cost, amount: 100, soft: true"), 0),
        (budget("measure: cost, amount: 6") + price, 0),
        (budget("measure: cost, amount: 5") + price, 1),
        (budget("measure: calls, amount: 1"), 2),
    ] {
        let (lines, _) = rehearse_in(&world, &world.root_key, period(0, 0), &text).await.unwrap();
        assert_eq!(lines, vec!["ann files__read 1"; refused], "{text}");
    }
}

#[tokio::test]
async fn rehearsal_reports_only_decisions_that_the_change_alters() {
    let world = world().await;
    Journal::open(&world).post(vec![
        call("ann", "files__read", |one| one.caller.ip = Some([10, 0, 0, 7].into())),
        call("developer", "files__read", |_| {}),
        call("bob", "files__write", |_| {}),
        // Today's policy refuses it already.
        call("viewer", "files__read", |_| {}),
        refused("ann", "files__write", Reason::NoPermission, 1),
        refused("ann", "files__read", Reason::BudgetExceeded, 1),
        call("ann", "files__read", |one| {
            one.tenant = TenantId::new("other").unwrap();
            one.caller.tenant = one.tenant.clone();
        }),
    ]);
    let before = world.memory.state();
    let reader = |constraints: &str| {
        format!(
            "roles: [{{id: reader, permissions: [ToolExecute(files__read)], constraints: {constraints}}}]"
        )
    };
    let rule = |more: &str| format!("denies: [{{id: d, subject: everyone, {more}}}]");
    let of_developer = |conditions: &str| {
        format!("grants: [{{principal: developer, role: developer, conditions: {conditions}}}]")
    };
    let developer =
        before.grants.values().find(|grant| grant.value.principal.as_str() == "developer").unwrap();
    let of_developer =
        |conditions| of_developer(conditions).replace("[{", &format!("[{{id: {}, ", developer.value.id));
    let cases: [(String, &[&str]); 17] = [
        (BASE.into(), &[]),
        (rule("tools: files__read"), &["ann files__read 1", "developer files__read 1"]),
        (rule("tools: files__read, observe: true"), &[]),
        (rule("tools: files__write"), &["bob files__write 1"]),
        ("grants: [{principal: ann, role: developer}]".into(), &["ann files__write 1"]),
        ("grants: [{principal: ann, role: writer}]".into(), &["ann files__write 1 arguments"]),
        // Both policies leave the call open, but not in the same way.
        (BASE.replace("max: 100", "max: 50"), &["bob files__write 1 arguments"]),
        (BASE.replace("[ToolExecute(files__write)]", "[ToolExecute(files__write), CostView]"), &[]),
        ("grants: [{principal: bob, role: reader}]".into(), &[]),
        ("denies: [{id: d, tools: files__write, subject: {role: viewer}}]".into(), &[]),
        (reader("{ip_allowlist: [10.0.0.0/8]}"), &[]),
        (reader("{ip_allowlist: [10.1.0.0/16]}"), &["ann files__read 1"]),
        (reader("{calls: {read_only: true}}"), &["ann files__read 1 annotations"]),
        (reader("{calls: {servers: [docs]}}"), &["ann files__read 1 server"]),
        (reader("{mfa_required: true}"), &["ann files__read 1 second_factor"]),
        (of_developer("{ip_allowlist: [10.0.0.0/8]}"), &["developer files__read 1 address"]),
        ("masks: [{id: m, tools: '*', roles: [reader], remove: [/a]}]".into(), &["ann files__read 1"]),
    ];
    for (change, expected) in &cases {
        let (lines, summary) =
            rehearse_in(&world, world.key("acme/admin"), period(0, 0), change).await.unwrap();
        assert_eq!(lines, *expected, "{change}");
        let reported = summary.altered + summary.undecidable;
        assert_eq!(
            (summary.decisions, reported, summary.unchanged),
            (5, lines.len() as u64, 5 - reported),
            "{change}"
        );
    }
    assert_eq!(before, world.memory.state());
    let reads = world.memory.audit_reads.lock();
    assert_eq!((reads.len(), reads[0].asked.as_str()), (cases.len(), "policy rehearse from_ms=0"));
}

#[tokio::test]
async fn rehearsal_cannot_decide_calls_whose_inspection_changes() {
    let world = world().await;
    let rule = |more: &str| format!("inspection_rules: [{{id: r, tools: files__read, {more}}}]");
    apply(&world, &rule("patterns: [first], action: refuse")).await;
    Journal::open(&world).post(vec![
        call("ann", "files__read", |_| {}),
        call("developer", "files__write", |_| {}),
        refused("bob", "files__read", Reason::NoPermission, 1),
    ]);
    let cases: [(String, &[&str]); 5] = [
        (rule("patterns: [second], action: refuse"), &["ann files__read 1 content"]),
        (rule("patterns: [first], action: observe"), &["ann files__read 1 content"]),
        (rule("patterns: [first], action: refuse, except_roles: [reader]"), &["ann files__read 1 content"]),
        (rule("patterns: [first], action: refuse, description: reworded"), &[]),
        ("inspection_rules: [{id: s, tools: '*', patterns: [second], action: observe}]".into(), &[]),
    ];
    for (change, expected) in &cases {
        let (lines, _) = rehearse_in(&world, world.key("acme/admin"), period(0, 0), change).await.unwrap();
        assert_eq!(lines, *expected, "{change}");
    }
}

#[tokio::test]
async fn rehearsal_says_when_it_ran_out_of_time() {
    let world = world().await;
    let (mut journal, calls) = (Journal::open(&world), 1_500);
    for _ in 0..calls / 100 {
        journal.post(vec![refused("ann", "files__write", Reason::NoPermission, 1); 100]);
    }
    for (duration_ms_max, is_complete) in [(1, false), (3_600_000, true)] {
        let request = pb::RehearsePolicyRequest {
            period: period(0, 0),
            change: Some(file(BASE).request()),
            duration_ms_max,
        };
        let mut stream = client(&world, &world.root_key).rehearse_policy(request).await.unwrap().into_inner();
        let summary = loop {
            if let Some(Part::Summary(summary)) = stream.message().await.unwrap().unwrap().part {
                break summary;
            }
        };
        assert_eq!((summary.stopped_at_ms.is_none(), summary.decisions == calls), (is_complete, is_complete));
    }
}

#[tokio::test]
async fn rehearsal_reads_its_period_and_counts_folded_refusals() {
    let world = world().await;
    let mut journal = Journal::open(&world);
    journal.post(vec![refused("ann", "files__write", Reason::NoPermission, 40)]);
    journal.post_unrelated(1_100);
    journal.post(vec![refused("viewer", "files__write", Reason::NoPermission, 7)]);
    let (key, change) = (world.key("acme/admin"), "grants: [{principal: ann, role: developer}]");
    let (lines, summary) = rehearse_in(&world, key, period(NOW_MS, NOW_MS + 1), change).await.unwrap();
    assert_eq!(lines, ["ann  39 item", "ann files__write 1"]);
    assert_eq!((summary.decisions, summary.altered, summary.undecidable, summary.unchanged), (47, 1, 39, 7));
    let segments_read = world.memory.indexes.segments_read.lock().len();
    assert!(segments_read <= 3, "{segments_read} segments were read for two refusals");
    for outside in [period(NOW_MS + 1, 0), period(0, NOW_MS)] {
        assert_eq!(rehearse_in(&world, key, outside, change).await.unwrap().1.decisions, 0);
    }
    let backwards = rehearse_in(&world, key, period(2, 1), change).await.unwrap_err();
    assert_eq!(backwards.code(), Code::InvalidArgument);
}

#[tokio::test]
async fn rehearsal_needs_the_trail_and_the_records_and_is_never_unrecorded() {
    let world = world().await;
    apply(
        &world,
        "roles: [{id: a, permissions: [AuditView, RoleAssign]}]\ngrants: [{principal: ann, role: a}]",
    )
    .await;
    let key = world.make_key("acme", "ann").await;
    let refused = rehearse_in(&world, &key, period(0, 0), "roles: [{id: r}]").await.unwrap_err();
    assert!(refused.message().contains("needs GlobalRead"), "{refused}");
    world.memory.records_full.store(true, std::sync::atomic::Ordering::SeqCst);
    let refused = rehearse_in(&world, &world.root_key, period(0, 0), BASE).await.unwrap_err();
    assert_eq!(code(&refused), "OVERLOADED");
}

#[tokio::test]
async fn observed_calls_are_summed_up_by_rule() {
    let world = world().await;
    let rule = |id: &str| format!("{{id: {id}, tools: '*', subject: everyone, observe: true}}");
    apply(&world, &format!("denies: [{}, {}]", rule("a"), rule("idle"))).await;
    let by = |principal, ids: &'static [&str]| {
        call(principal, "files__read", |one| {
            one.rules.observed = ids.iter().map(|id| RuleId::new(id).unwrap()).collect()
        })
    };
    Journal::open(&world).post(vec![
        by("ann", &["a", "gone"]),
        by("bob", &["a"]),
        by("ann", &["a"]),
        by("ann", &[]),
    ]);
    let request = pb::SumObservedRequest { period: period(0, 0) };
    let mut stream =
        client(&world, world.key("acme/admin")).sum_observed(request).await.unwrap().into_inner();
    let summary = loop {
        if let Some(pb::sum_observed_response::Part::Summary(summary)) =
            stream.message().await.unwrap().unwrap().part
        {
            break summary;
        }
    };
    let rules: Vec<_> =
        summary.rules.iter().map(|rule| (rule.rule.as_str(), rule.observes, rule.calls)).collect();
    assert_eq!((rules, summary.calls), (vec![("a", true, 3), ("gone", false, 1), ("idle", true, 0)], 4));
    assert_eq!(summary.rules[0].principals, [("ann".to_owned(), 2), ("bob".to_owned(), 1)].into());
}

async fn lint(world: &World, text: &str) -> Vec<String> {
    let request = pb::LintPolicyRequest { tenant: String::new(), change: Some(file(text).request()) };
    let answer = client(world, world.key("acme/admin")).lint_policy(request).await;
    let warnings = answer.unwrap_or_else(|error| panic!("{text}: {error}")).into_inner().warnings;
    warnings
        .into_iter()
        .map(|one| format!("{} {}: {}", one.code, one.record.unwrap().name, one.text))
        .collect()
}

#[tokio::test]
async fn schema_that_cannot_be_checked_is_reported() {
    let world = world().await;
    let mask = |tools: &str| format!("masks: [{{id: m, tools: {tools}, check_schema: true}}]");
    let found = lint(&world, &mask("files__read")).await;
    assert!(found[0].starts_with("not_checked m: not checked in full: files__read ("), "{found:?}");
    assert_eq!(lint(&world, &mask("files__write")).await, [""; 0]);
}

/// Each pair of conditions contradicts itself along inheritance, and no longer with the third in place of the second.
#[tokio::test]
async fn contradictions_are_found_and_near_ones_are_not() {
    let world = world().await;
    let field = |tests: &str| format!("calls: {{arguments: [{{pointer: /a, {tests}}}]}}");
    let fields = [
        ["min: 10", "max: 9.5", "max: 10"],
        ["equals: x", "one_of: [y, z]", "one_of: [x, z]"],
        ["equals: 1", "equals: 2", "equals: 1.0"],
        ["one_of: [ab, c]", "pattern: 'b.'", "pattern: 'a.'"],
        ["prefix: a-", "prefix: b", "prefix: a"],
        ["prefix: a-b", "prefix: a, not: true", "prefix: a-b-c, not: true"],
        ["prefix: abc", "length_max: 2", "length_max: 3"],
        ["equals: x", "one_of: [x, y], not: true", "one_of: [x, y], length_min: 2, not: true"],
        ["min: 1", "prefix: '1'", "equals: 1"],
        ["tools: '*__read', min: 2", "tools: files__read, max: 1", "tools: files__write, max: 1"],
    ];
    let others = [
        ["ip_allowlist: [10.0.0.0/16]", "ip_allowlist: [10.1.0.0/16]", "ip_allowlist: [10.0.0.0/8]"],
        ["allowed_projects: [a]", "allowed_projects: [b]", "allowed_projects: [b, a]"],
        [
            "time_window: UTC Mon 22:00-06:00",
            "time_window: UTC Tue 06:00-22:00",
            "time_window: UTC Tue 05:59-22:00",
        ],
        ["calls: {read_only: true}", "calls: {read_only: false}", "calls: {destructive: false}"],
        [
            "calls: {environments: [staging]}",
            "calls: {environments: [production]}",
            "calls: {upstreams: [files]}",
        ],
    ];
    let all =
        fields.map(|three| three.map(field)).into_iter().chain(others.map(|three| three.map(str::to_owned)));
    for [first, excluding, fitting] in all {
        let roles = |second: &str| {
            format!(
                "roles: [{{id: low, constraints: {{{first}}}}}, {{id: mid, inherits_from: [low]}},
  {{id: top, inherits_from: [mid], constraints: {{{second}}}}}]"
            )
        };
        let found = lint(&world, &roles(&excluding)).await;
        let start =
            "contradiction top: its conditions can never hold together with those of role mid > low: ";
        assert!(found.len() == 1 && found[0].starts_with(start), "{first}, {excluding}: {found:?}");
        assert_eq!(lint(&world, &roles(&fitting)).await, [""; 0], "{first}, {fitting}");
    }
}

#[tokio::test]
async fn prefix_on_a_path_is_warned_of_and_optional_fields_do_not_contradict() {
    let world = world().await;
    let role = |one: &str| format!("roles: [{{id: r, constraints: {{calls: {{arguments: [{{{one}}}]}}}}}}]");
    let found = lint(&world, &role("pointer: /file, prefix: /srv/")).await;
    assert!(
        found.len() == 1 && found[0].starts_with("unsafe_prefix r: ") && found[0].contains("`within`"),
        "{found:?}"
    );
    for sound in [
        "pointer: /file, prefix: /srv/, within: /srv",
        "pointer: /n, min: 2, max: 1, if_absent: match",
        "pointer: /n/*, min: 2, max: 1",
    ] {
        assert_eq!(lint(&world, &role(sound)).await, [""; 0], "{sound}");
    }
}

#[tokio::test]
async fn rules_without_effect_and_unknown_names_are_warned_of() {
    let world = world().await;
    let deny = |id: &str, more: &str| {
        format!("{{id: {id}, tools: files__read, subject: {{principal: bob}}, {more}}}")
    };
    let denies = |one: &str, other: &str| format!("denies: [{}, {}]", deny("a", one), deny("b", other));
    let restriction =
        |more: &str| format!("restrictions: [{{id: r, tools: files__read, {more}}}]\nroles: [{{id: new}}]");
    let cases: [(String, &[&str]); 17] = [
        (denies("", ""), &["unreachable b: it changes nothing: deny a "]),
        (denies("when: {read_only: true}", ""), &["unreachable a: it changes nothing: deny b "]),
        (denies("when: {read_only: true}", "observe: true"), &[]),
        (denies("when: {read_only: true}", "expires_at: 2999-01-01"), &[]),
        (format!("denies: [{}]", deny("a", "expires_at: 2027-01-14")), &["unreachable a: it has expired"]),
        (
            format!("denies: [{}]", deny("a", "when: {upstreams: [filez], servers: [docs]}")),
            &["contradiction a: its `when`", "unmatched a: there is no upstream filez", "unmatched a: there is no virtual"],
        ),
        (
            restriction("allowed_roles: [reader]") + "\ndenies: [{id: d, tools: '*__r*', subject: everyone}]",
            &["contradiction reader: ToolExecute(files__read) allows nothing: deny d", "unreachable r: it changes"],
        ),
        (restriction("allowed_roles: [new]"), &["unreachable r: nobody can pass it"]),
        (restriction("allowed_roles: [new, reader]"), &[]),
        (restriction("allowed_roles: []"), &[]),
        (restriction("require_approval: true"), &["unreachable r: nobody is ever asked"]),
        (restriction("everyone: true, require_approval: true, approvers: {roles: [new]}"), &["unreachable r: nobody can ap"]),
        (restriction("everyone: true, require_approval: true, approvers: {roles: [writer]}"), &[]),
        ("grants: [{id: g, principal: ann, role: viewer, projects: [app]}]".into(), &["contradiction g: it applies only"]),
        ("grants: [{id: g, principal: ann, role: viewer, projects: [web]}]".into(), &[]),
        (
            "grants: [{id: g, principal: ann, role: writer, conditions: {calls: {arguments: [{pointer: /size, min: 101}]}}}]".into(),
            &["contradiction g: its conditions can never hold together with those of role writer: no value of /size"],
        ),
        (
            "masks: [{id: m, tools: files__raed, remove: [/a]}]\nroles: [{id: r, permissions: ['ToolView(files__file:*)']}]".into(),
            &["unmatched m: no known tool matches files__raed"],
        ),
    ];
    for (text, expected) in cases {
        let found = lint(&world, &text).await;
        let fits = found.len() == expected.len()
            && found.iter().zip(expected).all(|(one, start)| one.starts_with(start));
        assert!(fits, "{text}: {found:#?}");
    }
}

#[tokio::test]
async fn apply_warns_of_what_its_change_spoils_and_only_those_who_may_know() {
    let world = world().await;
    let warnings = apply(&world, "denies: [{id: hidden, tools: files__read, subject: everyone}]").await;
    assert_eq!(
        warnings,
        ["role reader: ToolExecute(files__read) allows nothing: deny hidden covers all of it"]
    );
    let giver =
        "roles: [{id: giver, permissions: [RoleAssign, ToolAll]}]\ngrants: [{principal: bob, role: giver}]";
    assert_eq!(apply(&world, giver).await, [""; 0], "old warnings are not repeated");
    let request = pb::ApplyRequest {
        dry_run: true,
        ..file("roles: [{id: r, permissions: [ToolExecute(files__read)]}]").request()
    };
    for (key, count) in [(world.make_key("acme", "bob").await, 0), (world.root_key.clone(), 1)] {
        assert_eq!(
            world.records(&key).apply(request.clone()).await.unwrap().into_inner().warnings.len(),
            count
        );
    }
}

#[test]
fn faulty_cases_are_refused_with_their_places() {
    for (case, fault) in [
        (
            "{principal: a, tool: t, expect: alow}",
            "f.yaml:2:37: \"alow\" is not one of allow, deny, approval (did you mean",
        ),
        (
            "{principal: a, tol: t, expect: allow}",
            "f.yaml:2:20: \"tol\" is not a known field (did you mean \"tool\"?)",
        ),
        ("{principal: a, tool: t}", "f.yaml:2:5: the case lacks `expect`"),
        ("{principal: a, tool: t, view: t, expect: deny}", "f.yaml:2:5: a case must have exactly one of"),
        (
            "{principal: a, tool: t, ip: 10.1, expect: deny}",
            "f.yaml:2:33: \"10.1\" is not a valid IP address",
        ),
        (
            "{principal: a, tool: t, arguments: [1], expect: deny}",
            "f.yaml:2:40: is a list; arguments must be a mapping",
        ),
    ] {
        let faults = read("f.yaml", &format!("tests:\n  - {case}"), "", &Nothing).unwrap_err();
        assert!(faults[0].to_string().starts_with(fault), "{faults:?}");
    }
    let typed = "tests: [{principal: a, tool: t, expect: deny, arguments: {a: 1.10, b: '1', c: [true, ~, no, 007, '${X}']}}]";
    let document = file(typed);
    assert_eq!(document.cases[0].case.arguments, r#"{"a":1.10,"b":"1","c":[true,null,"no","007","${X}"]}"#);
    assert!(document.request().records.is_empty());
}
