//! A blank, a missing tenant or an ambiguous value is refused, and an omission keeps the stored stops and limits.

use only1mcp_files::omissions::Mentions;
use only1mcp_files::{read, tenant_of};

use crate::world::{Known, document, faults, records};

#[test]
fn blanks_that_would_widen_a_record_are_refused() {
    for template in [
        "budgets: [{id: b, scope: {group: VALUE}}]",
        "budgets: [{id: b, scope: VALUE}]",
        "budgets: [{id: b, per: VALUE}]",
        "grants: [{principal: a, role: r, expires_at: VALUE}]",
        "grants: [{principal: a, role: r, projects: VALUE}]",
        "grants: [{principal: a, role: r, projects: [VALUE]}]",
        "roles: [{id: r, constraints: {ip_allowlist: VALUE}}]",
        "roles: [{id: r, constraints: {ip_allowlist: [VALUE]}}]",
        "roles: [{id: r, constraints: {calls: {arguments: [{pointer: /a, prefix: VALUE}]}}}]",
        "roles: [{id: r, constraints: {calls: {arguments: [VALUE]}}}]",
        "roles: [{id: r, tenant: VALUE}]",
        "tenant: VALUE",
        "source: VALUE",
        "tenants: [{id: t, quotas: {max_users: VALUE}}]",
        "tenants: [{id: t, network_config: {ip_allowlist: VALUE}}]",
        "principals: [{id: p, enabled: VALUE}]",
        "virtual_servers: [{id: v, items: VALUE}]",
        "masks: [{id: m, tools: t, remove: VALUE}]",
        "inspection_exemptions: [{id: e, tools: VALUE}]",
        "authentication: {mfa: {required_for_roles: VALUE}}",
        "rbac: {assignments: [{user: a, roles: [r], expires_at: VALUE}]}",
    ] {
        for blank in ["~", "null", "''", "' '", "'${EMPTY}'", "'${EMPTY:-}'", "'${UNSET}'"] {
            assert!(faults(&template.replace("VALUE", blank)).starts_with("f.yaml:1:"));
        }
    }
    let found = faults("budgets:\n  - id: b\n    scope:\n      group:\n");
    assert_eq!(found, "f.yaml:4:7: group is blank: give it a value, or remove the line");
}

#[test]
fn harmless_blanks_are_read() {
    let blank = "roles:\n  - id: r\n    description:\n    inherits_from:\nupstreams:\n  - id: u\n    headers:\n    oauth:\n";
    assert_eq!(records(blank), records("roles: [{id: r}]\nupstreams: [{id: u}]"));
    document("denies: [{id: d, when: {arguments: [{pointer: /a, equals: ''}]}}]");
}

#[test]
fn empty_variable_counts_as_unset() {
    assert!(faults("roles: [{id: r, permissions: ['ToolExecute(${EMPTY}*)']}]").contains("EMPTY is empty"));
    assert_eq!(records("roles: [{id: '${EMPTY:-r}${EMPTY:-}'}]"), records("roles: [{id: r}]"));
}

#[test]
fn ambiguous_values_are_refused() {
    for (text, problem) in [
        ("denies: [{id: d, expires_at: 2027}]", "ambiguous"),
        ("denies: [{id: d, expires_at: 20270630}]", "ambiguous"),
        ("grants: [{starts_at: 99999999999}]", "ambiguous"),
        ("denies: [{id: d, tools: !secret name}]", "YAML tag"),
        (
            "upstreams: [{id: u, transport: {http: {url: a, headers: {}}}}]",
            "\"headers\" is not a known field",
        ),
        ("source: a\n---\nsource: b", "an earlier document"),
        (
            "rbac: {assignments: [{user: a, roles: [r], conditions: {require_mfa: true, mfa_required: false}}]}",
            "twice",
        ),
    ] {
        assert!(faults(text).contains(problem), "{}", faults(text));
    }
    document("grants: [{starts_at: 100000000000}]");
    let named = "budgets: [{id: b, scope: {group: unlimited}}]";
    assert_ne!(records(named), records("budgets: [{id: b, scope: {}}]"), "a group may have that name");
    let merged = "x-base: &base {id: a, name: n}\nroles: [{<<: *base, id: b}]";
    assert_eq!(records(merged), records("roles: [{id: b, name: n}]"));
}

#[test]
fn later_documents_belong_to_the_tenant_of_earlier_ones() {
    let tenants = |text: &str, given: &str| {
        let read = read("f.yaml", text, given, &Known).map_err(|faults| faults[0].to_string())?;
        Ok::<_, String>(Vec::from_iter(read.records.iter().map(|one| tenant_of(&one.record).unwrap().1)))
    };
    let text = "tenant: acme\n---\nroles: [{id: a}, {id: b, tenant: other}]";
    assert_eq!(tenants(text, "").unwrap(), ["acme", "other"]);
    assert_eq!(tenants(text, "acme").unwrap(), ["acme", "other"]);
    assert!(tenants(text, "globex").unwrap_err().starts_with("f.yaml:3:9: names no tenant"));
    assert!(tenants(&format!("tenant: globex\n---\n{text}"), "").is_err());
}

#[test]
fn blank_group_cannot_be_pruned_by() {
    for text in ["notes: []\ndenies:\n", "rbac:\n  roles:\n"] {
        let fault = document(text).check_for_prune().unwrap_err().to_string();
        assert!(fault.starts_with("f.yaml:2:") && fault.contains("PRUNE_EMPTY"), "{fault}");
    }
}

/// Asserts what a record becomes if it replaces another. All three are the fields of a record in a file.
#[track_caller]
fn assert_replaced(group: &str, stored: &str, given: &str, expected: &str) {
    let one = |fields: &str| document(&format!("{group}: [{{id: a, {fields}}}]")).records.remove(0);
    let mut given = one(given);
    let mentions = Mentions::new(group, &given.clear, &given.keep).unwrap();
    mentions.keep_omitted(&mut given.record, &one(stored).record);
    assert_eq!(given.record, one(expected).record);
}

#[test]
fn omission_keeps_and_an_explicit_value_removes() {
    for (group, stored, removal) in [
        ("principals", "enabled: false", "enabled: true"),
        ("upstreams", "disabled_tools: [wipe]", "disabled_tools: []"),
        ("webhooks", "disabled: true", "disabled: false"),
        ("login_policies", "runs_disabled: true", "runs_disabled: false"),
        ("login_policies", "device_login_disabled: true", "device_login_disabled: false"),
        ("grants", "expires_at: 2030-01-01", "expires_at: unlimited"),
        ("grants", "projects: [alpha]", "projects: unlimited"),
        ("roles", "constraints: {ip_allowlist: [], mfa_required: true}", "constraints: unlimited"),
        ("restrictions", "rate_limit: 1/day", "rate_limit: unlimited"),
        ("budgets", "scope: {group: interns}", "scope: unlimited"),
        ("budgets", "scope: {key: k1}", "scope: unlimited"),
        ("catalogues", "pin_tools: true", "pin_tools: unlimited"),
        ("masks", "rows_max: 5", "rows_max: 0"),
        ("network_rules", "refuse_above: 5/second", "refuse_above: unlimited"),
        ("inspection_exemptions", "tools: crm__read", "tools: '*'"),
    ] {
        assert_replaced(group, stored, "", stored);
        assert_replaced(group, stored, removal, "");
    }
}

#[test]
fn conditions_are_kept_one_by_one_but_approvers_as_a_whole() {
    let role = |constraints: &str| format!("constraints: {{{constraints}}}");
    assert_replaced(
        "roles",
        &role("mfa_required: true, ip_allowlist: [10.0.0.0/8], calls: {read_only: true}"),
        &role("ip_allowlist: unlimited, calls: {agents: [a]}"),
        &role("mfa_required: true, calls: {read_only: true, agents: [a]}"),
    );
    let stored = "require_approval: true, approvers: {roles: [lead]}";
    let given = "require_approval: true, approvers: {principals: [ann]}";
    assert_replaced("restrictions", stored, given, given);
    assert_replaced("restrictions", stored, "require_approval: false", "");
}
